"""The command line of the bundled service: `python -m squall.testserver serve ...`.

Uses argparse to start fast: `squall serve` starts this process with the same arguments. Exit codes are squall's: 0
after a normal end, 104 for wrong arguments, 111 if the service could not start or continue.
"""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Final, NoReturn

from squall.errors import ExitCode, SquallError
from squall.testserver import state_bugs
from squall.testserver.bugs import Bug, parse_bug
from squall.testserver.service import ServiceSettings, serve

_PORT_MAX: Final = 65535
_PROCESSES_MAX: Final = 256
_RATE_MAX: Final = 1_000_000
_SEED_MAX: Final = 2**64 - 1
_NAME: Final = re.compile(r"[A-Za-z0-9._-]{1,64}")


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command, and return the exit code."""
    parser = _parser()
    given = vars(parser.parse_args(arguments))
    del given["command"]
    settings = ServiceSettings(**given)
    if settings.tls_key is not None and settings.tls_cert is None:
        parser.error("--tls-key needs --tls-cert")
    try:
        serve(settings)
    except SquallError as error:
        sys.stderr.write(f"squall serve: {error.message}\n")
        return int(error.exit_code)
    return int(ExitCode.PASSED)


class _Parser(argparse.ArgumentParser):
    """argparse, with squall's exit code for wrong usage."""

    def error(self, message: str) -> NoReturn:
        text = f"squall serve: {message}\n  hint: `squall serve --help` lists the options\n"
        self.exit(ExitCode.SCENARIO, text)


def _parser() -> argparse.ArgumentParser:
    parser = _Parser(prog="python -m squall.testserver", description="The bundled WebSocket service.")
    commands = parser.add_subparsers(dest="command", required=True, parser_class=_Parser)
    command = commands.add_parser(
        "serve",
        help="echo, acknowledge, push and hand on messages, by path, until SIGTERM or Ctrl-C",
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    add, port = command.add_argument, _whole_number(0, _PORT_MAX)
    add("--host", default="127.0.0.1", help="address to listen on")
    add("--port", type=port, default=0, help="port of the service; 0 takes a free one")
    add(
        "--health-port",
        type=port,
        default=0,
        help="port that serves only /healthz and /metrics; 0 takes a free one",
    )
    add("--processes", type=_whole_number(1, _PROCESSES_MAX), default=1, help="processes that share the port")
    add("--name", type=_name, default="reference", help="name of the nodes in X-Squall-Node")
    add("--tls-cert", metavar="FILE", help="certificate chain (PEM): serve wss")
    add("--tls-key", metavar="FILE", help="its key, where it is not in the same file")
    add(
        "--bug",
        dest="bugs",
        type=_bug,
        action="append",
        default=[],
        metavar="NAME:EVERY",
        help="simulate a bug at each so many messages, or at a RATE below 1 (squall.testserver.bugs); may be repeated",
    )
    add(
        "--bug-seed",
        type=_whole_number(0, _SEED_MAX),
        default=0,
        metavar="NUMBER",
        help="draws the messages that a bug with a rate affects",
    )
    add(
        "--wire-log",
        type=Path,
        metavar="DIR",
        help="log every incoming message and outgoing frame in this folder, one file per node",
    )
    add(
        "--drain-rate",
        type=_whole_number(1, _RATE_MAX),
        metavar="NUMBER",
        help="connections a process closes per second when it stops",
    )
    add("--stdin-lifeline", action="store_true", help="end when standard input reaches its end")
    _add_state_options(command)
    return parser


def _add_state_options(command: argparse.ArgumentParser) -> None:
    """Options for the nodes of the bundled cluster only; `squall cluster up` documents them."""
    add = partial(command.add_argument, help=argparse.SUPPRESS)
    add("--etcd-port", type=_whole_number(1, _PORT_MAX))
    add("--batch-window", type=float, default=argparse.SUPPRESS)
    add("--state-bug", dest="state_bugs", choices=state_bugs.NAMES, action="append", default=[])


def _bug(text: str) -> Bug:
    try:
        return parse_bug(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def _whole_number(least: int, most: int) -> Callable[[str], int]:
    def read(text: str) -> int:
        if not text.isdecimal() or not least <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"{text!r} is not a whole number from {least} to {most}")
        return int(text)

    return read


def _name(text: str) -> str:
    if not _NAME.fullmatch(text):
        raise argparse.ArgumentTypeError(
            f"{text!r} is not 1 to 64 letters, digits, dots, dashes and underscores"
        )
    return text


if __name__ == "__main__":
    sys.exit(main())
