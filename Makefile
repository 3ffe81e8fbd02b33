# One target per job. `make` alone lists them.
PYTHON ?= python3
VENV := .venv
BIN := $(VENV)/bin
STAMP := $(VENV)/.ready
PXD := $(wildcard src/squall/*.pxd src/squall/*/*.pxd)
HOT := src/squall/_native.py src/squall/record/counters.py src/squall/statistics/buckets.py $(PXD) $(wildcard $(PXD:.pxd=.py))

LOCK = uv pip compile -q --universal --generate-hashes --no-header --no-annotate $(UPGRADE)

# The tests start hundreds of processes; without cached bytecode each of them would compile all of squall.
unexport PYTHONDONTWRITEBYTECODE

.DEFAULT_GOAL := help
.PHONY: help setup demo test suite controls check bench lock clean

help:  ## list the targets
	@grep -hE '^[a-z]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 10

setup: $(STAMP)  ## make .venv with squall and everything to develop it

$(STAMP): requirements/dev.txt pyproject.toml setup.py $(HOT) scripts/setup
	@PYTHON="$(PYTHON)" scripts/setup $(VENV)
	@touch $@

demo: setup  ## ramp to 10,000 connections against the bundled service
	@scripts/demo $(BIN)

test: setup  ## the whole test suite
	@$(BIN)/python -m pytest -q -n 4 --dist worksteal

suite: setup  ## the load tests in suites/: SCALE=smoke, standard or full
	@$(BIN)/python -m pytest -q suites --squall-scale $(or $(SCALE),smoke)

controls: setup  ## squall's counts compared with an oracle's: every service bug and pair of bugs; a day-long record
	@SQUALL_PURE=1 $(BIN)/python -m pytest -q -n 4 --dist worksteal -m "" tests/controls/matrix_of_bugs.py
	@$(BIN)/python -m pytest -q -n 4 --dist worksteal -m "" tests/controls tests/integration/runner/test_long_run.py
	@$(BIN)/python -m pytest -q -n 4 --dist worksteal -m "" tests/integration/cluster/test_state_controls.py

check: setup  ## format, lint, types, import layers, tidy
	@scripts/check $(BIN)

bench: setup  ## speed and memory, as ratios to a bare C client
	@$(BIN)/python -m benchmarks

lock:  ## regenerate requirements/*.txt with uv; keeps the pinned versions, unless UPGRADE=--upgrade
	@$(LOCK) -o requirements/run.txt pyproject.toml
	@$(LOCK) -o requirements/dev.txt -c requirements/run.txt pyproject.toml requirements/dev.in

clean:  ## remove generated files
	rm -rf $(VENV) build dist src/*.egg-info .mypy_cache .ruff_cache .pytest_cache .hypothesis runs
	find src tests benchmarks \( -name __pycache__ -o -name '*.so' \) -prune -exec rm -rf {} +
	rm -f src/squall/_built.py
