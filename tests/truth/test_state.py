"""The session and partition tests on a cluster of the user's own, compared with what that cluster did."""

from __future__ import annotations

import asyncio
import json
import re
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from oracle.shop import Shop
from squall import LoadTester
from squall.consistency.history import parse
from squall.errors import ExitCode
from squall.fleet.inline import InlineFleet

MESSAGES = {
    "kind": "state",
    "write": {"n": "{id}", "put": "{key}", "body": "{value_json}"},
    "read": '{"n": "{id}", "get": "{key}"}',
    "id_field": "re",
    "value_field": "body",
    "node_field": "host",
    "correct": {"field": "status", "equals": 200},
    "refused": {"field": "status", "equals": 503},
    "stale": {"field": "cached", "equals": True},
}
HOW_TO = Path(__file__).parents[2] / "docs" / "how-to" / "test-state-of-your-service.md"


def partition(shop: Shop, exchange: dict[str, Any] = MESSAGES, **settings: Any) -> Any:
    async def run() -> Any:
        async with shop.running() as found:
            return await LoadTester.execute_network_partition_test(
                scenario={**found, "exchange": exchange},
                partition_scenarios=[{"scenario": "a", "partition": {"group1": ["a"], "group2": ["b", "c"]}}],
                test_load={
                    "connections": 12,
                    "write_operations_per_second": 15,
                    "read_operations_per_second": 90,
                },
                baseline=0.5,
                out=shop.folder / "out",
                fleet=InlineFleet,
                **{"duration": 3, "healing": 3, **settings},
            )

    return asyncio.run(run()).scenario_results[0]


def test_each_spoiled_session_is_counted_and_no_token_is_stored(tmp_path: Path) -> None:
    shop = Shop(tmp_path, is_careless=True)

    async def run() -> Any:
        async with shop.running() as found:
            return await LoadTester.execute_session_state_failover_test(
                scenario={**found, "exchange": MESSAGES, "load": {"reconnect": {"backoff": 0.1}}},
                connections=45,
                baseline=1,
                duration=5,
                out=tmp_path / "out",
                engine={"workers": 2},
            )

    result = asyncio.run(run())
    fates = sum((Counter(each.sessions) for each in result.results_by_session_type), Counter())
    assert fates == {"forgotten": 1, "mixed_up": 2, "incomplete": 3, "preserved": shop.reads - 6}
    assert result.exit_code == ExitCode.FAILED
    assert result.not_possible.keys() == {"node_restart", "network_partition"}
    tokens = [json.loads(each)["auth_token"][-16:] for each in shop.written if "auth_token" in each]
    stored = b"".join(file.read_bytes() for file in (tmp_path / "out").rglob("*") if file.is_file())
    assert len(tokens) >= 15
    assert [token for token in tokens if token.encode() in stored] == []


@pytest.mark.parametrize(
    ("statement", "code"),
    [
        ("raise ValueError(value)", ExitCode.USER_CODE),
        (
            "history = Path(self.scenario.outputs.out, 'history.jsonl'); history.unlink(); history.symlink_to('no/disk')",
            ExitCode.ENVIRONMENT,
        ),
    ],
)
def test_an_error_ends_the_run_and_quotes_no_token(tmp_path: Path, statement: str, code: ExitCode) -> None:
    script = tmp_path / "broken.py"
    script.write_text(
        "from pathlib import Path\nfrom squall import User\nclass Broken(User):\n"
        f"  async def read(self, key): pass\n  async def write(self, key, value): {statement}\n"
    )

    async def run() -> Any:
        async with Shop(tmp_path).running() as found:
            return await LoadTester.execute_session_state_failover_test(
                scenario=script, connections=3, out=tmp_path / "out", **found
            )

    result = asyncio.run(run())
    assert (result.exit_code, result.outcome) == (code, "warning")
    stored = b"".join(file.read_bytes() for file in (tmp_path / "out").rglob("*") if file.is_file())
    assert (b"': '***'" in stored) == (code == ExitCode.USER_CODE)
    assert not re.search(rb"-[0-9a-f]{24}", stored)


def test_the_script_of_the_how_to_records_what_the_service_did(tmp_path: Path) -> None:
    script, shop = tmp_path / "cart.py", Shop(tmp_path)
    script.write_text(re.findall(r"```python\n(.*?)```", HOW_TO.read_text(), re.DOTALL)[0])
    result = partition(shop, {"kind": "user", "script": str(script)})
    assert result.outcome == "passed", result.reasons
    history = parse(
        (tmp_path / "out" / result.folder / "history.jsonl").read_bytes().splitlines(keepends=True)
    )
    assert Counter((each.op, each.outcome) for each in history.operations) == {
        ("write", "ok"): len(shop.written),
        ("write", "failed"): shop.refusals,
        ("read", "ok"): shop.reads,
    }
    assert [each.sides for each in history.partitions] == [(("a",), ("b", "c"))]


@pytest.mark.parametrize(
    ("settings", "code", "reason"),
    [
        (
            {"cluster.commands.partition": "true {node}", "cluster.timeout": 1},
            ExitCode.ENVIRONMENT,
            "did not begin",
        ),
        (
            {"cluster.commands.partition": "true {node}", "cluster.peer_check": None},
            ExitCode.UNKNOWN,
            "not verified",
        ),
        ({"exchange.node_field": "status"}, ExitCode.UNKNOWN, "'200', which is not in cluster.nodes"),
    ],
)
def test_without_a_proven_partition_there_is_no_verdict(
    tmp_path: Path, settings: dict[str, Any], code: ExitCode, reason: str
) -> None:
    result = partition(Shop(tmp_path), healing=0.1, **settings)
    assert (result.exit_code, result.split_brain_prevented) == (code, None), result.reasons
    assert reason in " ".join(result.reasons)
