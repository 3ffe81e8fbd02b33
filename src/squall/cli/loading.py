"""From the arguments of a command to its scenario, and what `squall plan` shows of it.

Flags override the environment, and that overrides the file. Paths in flags are relative to the working directory, those
in a file to the file. squall uses no proxy; a warning says so if other programs would use one.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal
from urllib.parse import urlsplit

from squall.cli.flags import flag_values
from squall.cli.secrecy import public_argument
from squall.cli.state import State
from squall.errors import ScenarioError
from squall.flags import Flag
from squall.host.machine import this_machine
from squall.host.preflight import check, warnings
from squall.runner.masking import masker
from squall.runner.plan import make_plan
from squall.runner.plan_lines import plan_lines, setting_lines
from squall.scenario.draft import Override
from squall.scenario.loader import Loaded, load_scenario
from squall.verdict.unmeasured import unmeasured

Settings = Mapping[str, tuple[Any, str]]
"""Settings of the command itself, by path, with the name of their source in a plan."""

_PATHS = (
    "target.tls.ca_file",
    "target.tls.cert_file",
    "target.tls.key_file",
    "target.tls.key_passphrase_file",
    "data.file",
    "outputs.out",
    "outputs.junit",
)


def load_arguments(
    state: State, file: str | None, flags: Mapping[str, Any], *, fixed: Settings, instead: Settings
) -> Loaded:
    """Load the scenario of a command; its secrets are masked from now on.

    `fixed` has settings of the command itself, which only flags override; `instead` has its defaults, which the
    environment overrides, too.

    Raises: ScenarioError: with every mistake. UserCodeError: a Python file raised an exception.
        typer.BadParameter: the value of a flag is invalid.
    """
    left = {path: setting for path, setting in instead.items() if not _is_in_environment(path, state)}
    overrides = {path: Override(value, source) for path, (value, source) in {**left, **fixed}.items()}
    for flag, value in flag_values(flags):
        own = Override(_value(state, flag, value, fixed), flag.source)
        overrides[flag.setting] = (
            _combined(overrides[flag.setting], own) if flag.setting in overrides else own
        )
    _check_there_is_a_target(state, file, overrides)
    given: Any = {} if file is None else state.cwd / file
    loaded = load_scenario(given, overrides=overrides, environment=state.settings)
    state.masks.append(masker(loaded.scenario))
    if "/" in (folder := str(loaded.scenario.outputs.out)):  # a name alone cannot be told from a secret
        state.paths.append(folder)
    for doubt in (*loaded.doubts, ignored_proxies(state.environment, loaded.scenario.target.url)):
        if doubt:
            state.tell(f"warning: {doubt}")
    return loaded


def _is_in_environment(path: str, state: State) -> bool:
    """Whether a variable sets this setting, or a group that contains it."""
    parts = path.upper().split(".")
    names = ("SQUALL_" + "__".join(parts[:length]) for length in range(1, len(parts) + 1))
    return any(state.settings.get(name) for name in names)


def _value(state: State, flag: Flag, value: Any, fixed: Settings) -> Any:
    if flag.setting in _PATHS:
        return str(state.cwd / value)
    if flag.setting == "target.url" and flag.setting in fixed:
        return [*fixed[flag.setting][0], *value]  # further entry points in addition to the URL
    return value


def _combined(before: Override, own: Override) -> Override:
    """Combine the lists of two flags for one setting; else use the later value."""
    if isinstance(before.value, list) and isinstance(own.value, list) and before.source.startswith("flag "):
        return Override([*before.value, *own.value], f"{before.source} and {own.source}")
    return own


def _check_there_is_a_target(state: State, file: str | None, overrides: Mapping[str, Override]) -> None:
    if file is None:
        is_set = any(
            name == "SQUALL_TARGET" or name.startswith("SQUALL_TARGET__URL") for name in state.settings
        )
        if "target.url" not in overrides and not is_set:
            raise ScenarioError(
                "no target is given", hint="squall run scenario.yaml, or squall run --target ws://host/path"
            )
    elif "://" in file:
        raise ScenarioError(
            f"{public_argument(file)} is a URL, not a scenario file", hint="give it with --target"
        )


# --- proxies in the environment ---

_VARIABLES: Final = {"ws": ("http_proxy", "all_proxy"), "wss": ("https_proxy", "all_proxy")}


def proxy_variables(environment: Mapping[str, str], schemes: Sequence[str] = ("ws", "wss")) -> list[str]:
    """The variables that set a proxy for these schemes. Their values may contain a password."""
    wanted = {name for scheme in schemes for name in _VARIABLES[scheme]}
    return sorted(name for name, value in environment.items() if name.lower() in wanted and value.strip())


def ignored_proxies(environment: Mapping[str, str], urls: Sequence[str]) -> str:
    """The message if other programs would use a proxy for one of these entry points; "" if none would."""
    proxied = [parts for parts in map(urlsplit, urls) if _is_for_proxy(parts.hostname or "", environment)]
    names = proxy_variables(environment, [parts.scheme.lower() for parts in proxied])
    if not names:
        return ""
    return f"{' and '.join(names)}: squall uses no proxy, and connects to {proxied[0].hostname} directly"


def _is_for_proxy(host: str, environment: Mapping[str, str]) -> bool:
    """Whether a host is neither this machine nor listed in NO_PROXY."""
    if host in ("localhost", "::1") or host.startswith("127."):
        return False
    exempt = ",".join(value for name, value in environment.items() if name.lower() == "no_proxy")
    if not exempt:
        return True
    from urllib.request import proxy_bypass  # slow to load, and rarely needed

    return not proxy_bypass(host, {"no": exempt.replace(" ", ",")})


# --- squall plan, squall schema ---


def show_plan(state: State, file: str | None, flags: Mapping[str, Any]) -> None:
    """Print what a run would do, and where each setting comes from.

    Raises:
        ScenarioError: with every mistake.
        PlanError: the settings contradict each other.
        PreflightError: this machine cannot carry it; the plan is printed first.
    """
    loaded = load_arguments(state, file, flags, fixed={}, instead={})
    machine = this_machine(loaded.scenario.target.source_addresses)
    plan = make_plan(loaded.scenario, machine)
    for line in plan_lines(plan):
        state.say(line)
    state.say("\nsettings:")
    for line in setting_lines(loaded):
        state.say(f"  {line}")
    state.say()
    for warning in (*unmeasured(loaded.scenario), *warnings(plan.demand, machine)):
        state.say(f"warning: {warning}")
    check(plan.demand, machine)
    state.say("this machine is large enough")


def show_schema(state: State, what: Literal["scenario", "summary", "progress"]) -> None:
    """Print the schema of a scenario file, of summary.json, or of a line of `--progress json`."""
    if what == "scenario":
        from squall.scenario.schema import json_schema

        schema = json_schema()
    elif what == "summary":
        from squall.metrics.summary_document import summary_schema

        schema = summary_schema()
    else:
        from squall.live.json_document import progress_schema

        schema = progress_schema()
    state.say(json.dumps(schema, indent=2, ensure_ascii=False))
