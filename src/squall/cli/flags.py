"""The flags for settings of a scenario: one table for every command that makes or plans a run.

A flag only names its setting; the scenario checks the value, so that a mistake is reported like one in a file. Other
arguments (a scenario's file, a URL) are not here.
"""

from __future__ import annotations

import functools
import inspect
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import pairwise
from typing import Annotated, Any, Final

import typer

from squall.errors import ScenarioError
from squall.flags import Flag, flags_in


def _headers(flag: Flag, values: list[str]) -> dict[str, str]:
    """Headers by name. No message quotes one, because values may be secret."""
    headers: dict[str, str] = {}
    for text in values:
        name, colon, value = text.partition(":")
        if not colon or not name.strip():
            raise typer.BadParameter("a header is written 'Name: value'", param_hint=flag.name)
        if name.strip() in headers:
            raise typer.BadParameter(f"{name.strip()} is given twice", param_hint=flag.name)
        headers[name.strip()] = value.strip()
    return headers


def _types(_: Flag, values: list[str]) -> list[dict[str, str]]:
    pairs = [text.partition(":") for text in values]
    return [{"name": name.strip(), "weight": weight.strip() or "1"} for name, _, weight in pairs]


def _faults(flag: Flag, values: list[str]) -> list[dict[str, Any]]:
    """Faults in their short form; the scenario checks their settings."""
    from squall.faults.network import fault_settings

    try:
        return [fault_settings(text) for text in values]
    except ScenarioError as error:
        raise typer.BadParameter(f"{error.message} ({error.hint})", param_hint=flag.name) from None


def _thresholds(flag: Flag, values: list[str]) -> list[dict[str, str]]:
    from squall.scenario.draft import threshold_from

    thresholds = []
    for text in values:
        threshold = threshold_from(text)
        if threshold is None:
            raise typer.BadParameter(
                f"{text!r}: a threshold is written 'metric: bound', as in 'ws_response_time: p(95)<200'",
                param_hint=flag.name,
            )
        thresholds.append(threshold)
    return thresholds


_READERS: Final[dict[str, Callable[[Flag, list[str]], Any]]] = {
    "target.headers": _headers,
    "traffic.types": _types,
    "faults": _faults,
    "thresholds": _thresholds,
    "watch.target": lambda flag, values: [{flag.name.removeprefix("--watch-"): text} for text in values],
}
"""By setting, how the values of a flag are read that are more than a list of texts."""

FLAGS: Final = flags_in("""
The target
    --target, -t URL + | target.url | | the service, ws:// or wss://
    --policy NAME | target.policy | round_robin | \
which URL a connection takes: first, round_robin, random, fail_over or fail_over_and_stay
    --header, -H 'NAME: VALUE' + | target.headers | | HTTP header to send
    --subprotocol NAME + | target.subprotocols | | sub-protocol to offer
    --ca-file FILE | target.tls.ca_file | | certificates to trust (PEM)
    --cert-file FILE | target.tls.cert_file | | client certificate (PEM)
    --key-file FILE | target.tls.key_file | | key of the client certificate (PEM)
    --key-passphrase-file FILE | target.tls.key_passphrase_file | | file that has the passphrase of the key
    --key-passphrase-env NAME | target.tls.key_passphrase_env | | environment variable that has it
    --server-name NAME | target.tls.server_name | | name that the certificate must have, instead of the URL's
    --insecure | target.tls.verify=no | | accept any certificate
    --connect-timeout DURATION | target.connect_timeout | 10s | time limit for DNS, TCP and TLS, each
    --handshake-timeout DURATION | target.handshake_timeout | 10s | time limit for the upgrade to WebSocket
    --source-address IP + | target.source_addresses | | local address to connect from
The load
    --connections, -c COUNT | load.connections | 100 | connections held at once, as in 10k
    --ramp SHAPE | load.ramp_up.kind | exponential | \
shape of the ramp up: constant, linear, exponential, stepped or adaptive
    --ramp-start COUNT | load.ramp_up.start | | connections at the beginning of the ramp up
    --ramp-up DURATION | load.ramp_up.duration | 30s | length of the ramp up
    --hold, -d, --duration DURATION | load.hold | 30s | how long all connections are held
    --ramp-down DURATION | load.ramp_down.duration | 5s | length of the ramp down
    --connect-rate RATE | load.connect_rate_max | | most new connections per second, as in 500/s
    --arrivals RATE | load.arrivals | | new sessions per second, as in 50/s, instead of --connections
    --session-length DURATION | sessions.length.mean | | how long a session stays
    --think-time DURATION | sessions.think_time.mean | 0s | pause before a session comes back
    --reconnect/--no-reconnect | load.reconnect.after_drop | no | connect again after a drop
    --reconnect-rate RATE | load.reconnect.rate_max | | most reconnects per second, as in 100/s
    --silence TIME | load.reconnect.silence | | \
drop a connection on which nothing arrives for so long, pings included, as in 2s
    --keep-trying/--no-keep-trying | load.keep_trying | no | \
keep trying if no connection succeeds, for a service that is starting
The traffic
    --exchange NAME | exchange.kind | echo | \
echo, idle, push, ack, acked_push, room or relay; request, steps, state and user need a file
    --data FILE | data.file | | CSV file with a row for each session: {column} in URL and headers, self.data of a user
    --on-error NAME | exchange.on_error | stop | when the code of a user raises: stop the run, or count it
    --rate RATE | traffic.rate | 1/s | messages per second and connection
    --arrival NAME | traffic.arrival | uniform | spacing of the messages: uniform or poisson
    --payload SIZES | traffic.payload | 128 | message sizes, as in 100,1KiB
    --format NAME | traffic.format | binary | binary or text messages
    --type NAME:WEIGHT + | traffic.types | | message type and its weight, as in chat:3
    --messages COUNT | traffic.messages_per_session | | \
messages per session; without it, they go on as long as the load
    --ping-interval DURATION | traffic.ping_interval | | time between pings
The faults
    --fault FAULT + | faults | | network fault to inject, as in drop:0.01
What is judged
    --threshold 'METRIC: BOUND' + | thresholds | | \
threshold, as in 'ws_response_time: p(95)<200'; replaces those of the file
    --thresholds SET + | threshold_sets | | named set of bounds: readiness or delivery
    --promise NAME | delivery.promise | exactly-once | \
delivery semantics of the service: at-most-once, at-least-once or exactly-once
    --drain-timeout DURATION | delivery.drain_timeout | 10s | how long to wait before a message counts as lost
What is watched
    --watch-pid PID + | watch.target | | process of the service to measure
    --watch-port PORT + | watch.target | | port of this machine whose process to measure
    --watch-prometheus URL + | watch.target | | Prometheus endpoint to read
    --watch-command COMMAND + | watch.target | | command that prints figures as JSON lines
    --watch-interval DURATION | watch.interval | 5s | time between two measurements
The load generator
    --workers COUNT | engine.workers | | processes that make the load; by default as many as it needs
    --pacing-window DURATION | engine.pacing_window | 1ms | messages due within it are sent together
    --keep-awake/--no-keep-awake | engine.keep_awake | yes | keep the CPUs out of deep idle states, if allowed
    --seed NUMBER | seed | 1 | seed of all random choices
Results
    --name NAME | name | run | name of the run in reports
    --environment LABEL | test_environment | | label to keep with the results
    --out DIR | outputs.out | | folder for the results; by default a new one in runs/
    --junit FILE | outputs.junit | | write the verdict as JUnit XML, too
    --progress KIND | outputs.progress | auto | how to show progress: auto, live, plain, json or none
    --web [HOST:]PORT | outputs.web | | serve a live web page of the run; without a value on a free port
    --prometheus [HOST:]PORT | outputs.prometheus | | serve the run's figures as /metrics
    --linger DURATION | outputs.linger | 0s | how long to go on serving them after the run
    --csv/--no-csv | outputs.csv | yes | write the time series
    --markdown/--no-markdown | outputs.markdown | yes | write the summary
    --html/--no-html | outputs.html | yes | write the report
""")
"""In the order in which `--help` shows them."""

_ALONE: Final = {"--web": "0"}
"""The value of a flag if none follows; such a value is an address."""
_ADDRESS: Final = re.compile(r"(?:[\w.-]*:|\[[0-9A-Fa-f:.]+\]:)?\d{1,5}")
"""Text after such a flag belongs to it only if it looks like an address."""


def with_values(arguments: Sequence[str]) -> list[str]:
    """The arguments, with a value added to each flag with an optional one: the parser does not support those."""
    return [
        f"{argument}={_ALONE[argument]}"
        if argument in _ALONE and not _ADDRESS.fullmatch(following)
        else argument
        for argument, following in pairwise([*arguments, ""])
    ]


def flag_values(given: Mapping[str, Any]) -> list[tuple[Flag, Any]]:
    """The flags that were given, each with its value. Raises `typer.BadParameter`: a value is invalid."""
    return [(flag, _value(flag, given[flag.key])) for flag in FLAGS if given.get(flag.key) not in (None, [])]


def _value(flag: Flag, given: Any) -> Any:
    if flag.on is not None:
        return flag.on if given else not flag.on
    if not flag.repeats:
        return one_value(flag, given)
    return _READERS[flag.setting](flag, given) if flag.setting in _READERS else given


def one_value(flag: Flag, values: list[str]) -> str:
    """The value of a flag that may be given once. Raises `typer.BadParameter`: it was given several times."""
    if len(values) > 1:
        raise typer.BadParameter(f"is given {len(values)} times, and takes one value", param_hint=flag.name)
    return values[0]


def with_flags(
    *,
    defaults: Mapping[str, str] | None = None,
    without: Collection[str] = (),
    before: Sequence[inspect.Parameter] = (),
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Gives a command a parameter for each flag; it gets them as `**flags`.

    Args:
        defaults: by setting, the command's own defaults; "" if its help mentions it.
        without: settings, or groups of them, that the command refuses, and its help leaves out.
        before: parameters that only this command has.
    """
    parameters = [*before]
    for flag in FLAGS:
        default = (defaults or {}).get(flag.setting, flag.default)
        beside = [f"default: {default}"] if default else []
        beside += ["may be repeated"] if flag.repeats else []
        words = [flag.about, *([f"({', '.join(beside)})"] if beside else []), f"[{flag.setting}]"]
        is_hidden = any(f"{flag.setting}.".startswith(f"{path}.") for path in without)
        parameters.append(parameter_of(flag, help=" ".join(words), show_default=False, hidden=is_hidden))
    return with_parameters(parameters)


def with_parameters(
    parameters: Sequence[inspect.Parameter],
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Gives a command these parameters in place of its `**keywords`."""

    def added(command: Callable[..., None]) -> Callable[..., None]:
        signature = inspect.signature(command, eval_str=True)
        own = [each for each in signature.parameters.values() if each.kind is not each.VAR_KEYWORD]

        @functools.wraps(command)
        def with_all(*positional: Any, **keywords: Any) -> None:
            command(*positional, **keywords)

        with_all.__signature__ = signature.replace(parameters=[*own, *parameters])  # type: ignore[attr-defined] # PEP 362
        with_all.__annotations__ = {each.name: each.annotation for each in (*own, *parameters)}
        return with_all

    return added


def parameter_of(flag: Flag, **options: Any) -> inspect.Parameter:
    """A flag as a parameter. One with a value collects all of its values, so that none is lost silently."""
    kind: Any = list[str] | None if flag.metavar else bool | None
    return _parameter(flag, kind, None, options)


def program_parameters(table: str) -> list[inspect.Parameter]:
    """The flags of a command that passes them on to another program, which knows no settings.

    The default `required` means that the flag must be given.
    """
    return [_parameter(flag, *_kind_and_default(flag), {"help": flag.about}) for flag in flags_in(table)]


def _kind_and_default(flag: Flag) -> tuple[Any, Any]:
    if not flag.metavar:
        return bool, False
    if flag.repeats:
        return list[str] | None, None
    kind: Any = int if flag.metavar in ("PORT", "COUNT", "NUMBER") else str
    if flag.default == "required":
        return kind, inspect.Parameter.empty
    return (kind, kind(flag.default)) if flag.default else (kind | None, None)


def _parameter(flag: Flag, kind: Any, default: Any, options: Mapping[str, Any]) -> inspect.Parameter:
    option = typer.Option(
        *flag.names, metavar=flag.metavar or None, rich_help_panel=flag.panel or None, **options
    )
    annotation = Annotated[kind, option]
    return inspect.Parameter(flag.key, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)
