"""Heals the nodes of a cluster when squall was killed: a small process beside it, and squall's end of it.

Squall tells the guard how to heal a node before it breaks it, and when the node is healed. The guard reads this from a pipe
whose other end only squall has; when it ends, the guard heals what is left, names what it could not heal, and ends. It has
a session of its own, so that it outlives the terminal, and imports nothing of squall, so that it starts fast and stays
small.

A command that was breaking a node when squall was killed may go on: the guard heals at once, and again after its end.
"""

from __future__ import annotations

import json
import os
import select
import signal
import subprocess
import sys
import time
from contextlib import suppress
from typing import Final, NamedTuple, Self

_PAUSE_S: Final = 1.0
"""Between two attempts."""

_CHECK_MAX_S: Final = 5.0
_END_MAX_S: Final = 2.0


class Broken(NamedTuple):
    """A node that is to be healed."""

    node: str
    heal: str
    """The shell command."""
    shown: str
    """The same without its secrets."""
    check: str
    """Succeeds while the node is up; "" for none."""
    limit_s: float
    """How long to try."""


class Guard:
    """The guard as squall uses it. A context manager."""

    def __enter__(self) -> Self:
        inherited, self.held = os.pipe()
        """`held` is inherited by commands that break a node, so that the guard knows when they have ended."""
        try:
            self._process = subprocess.Popen(
                [sys.executable, "-I", "-S", __file__, str(inherited)],
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                pass_fds=(inherited,),
                start_new_session=True,
                bufsize=0,
            )
        except BaseException:
            os.close(self.held)
            raise
        finally:
            os.close(inherited)
        return self

    def __exit__(self, *_: object) -> None:
        os.close(self.held)
        assert self._process.stdin is not None  # noqa: S101 - it was asked for
        self._process.stdin.close()
        with suppress(subprocess.TimeoutExpired):  # it still heals: squall ends by an error of its own
            self._process.wait(_END_MAX_S)

    @property
    def pid(self) -> int:
        """Its process id."""
        return self._process.pid

    def watch(self, broken: Broken) -> None:
        """A node is about to be broken.

        Raises:
            OSError: the guard has ended.
        """
        self._tell(broken)

    def healed(self, node: str) -> None:
        """Stop guarding a node.

        Raises:
            OSError: the guard has ended.
        """
        self._tell((node,))

    def _tell(self, what: tuple[object, ...]) -> None:
        assert self._process.stdin is not None  # noqa: S101 - it was asked for
        self._process.stdin.write(json.dumps(what).encode() + b"\n")


def _main(held: int) -> None:
    """The process: listen until squall has ended, then heal."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        # A handler, for what is ignored would be ignored by the nodes that it starts, too.
        signal.signal(number, lambda *_: None)
    broken: dict[str, Broken] = {}
    for line in sys.stdin.buffer:
        with suppress(ValueError):  # squall was killed while it wrote, and has not broken that node
            node, *rest = json.loads(line)
            if rest:
                broken[node] = Broken(node, *rest)
            else:
                broken.pop(node, None)
    if broken:
        _heal(broken, held)


def _heal(broken: dict[str, Broken], held: int) -> None:
    """Try until each node is healed, or its time is over."""
    for each in broken.values():
        _say(f"squall has ended while {each.node} was broken, which this heals: {each.shown}")
    began_s, healed = time.monotonic(), set[str]()
    while broken:
        is_over = _has_ended(held)
        due = [each for each in broken.values() if is_over or each.node not in healed]
        for each, process in [(each, _started(each.heal)) for each in due]:
            if _succeeds(process, each.limit_s) or _has_nothing_to_do(each, healed):
                healed.add(each.node)
                if is_over:
                    _say(f"{each.node} is healed")
                    del broken[each.node]
        for each in list(broken.values()):
            if time.monotonic() - began_s > each.limit_s:
                by_hand = f"{each.node} could NOT be healed; do it by hand: {each.shown}"
                _say(f"{each.node} is healed" if each.node in healed else by_hand)
                del broken[each.node]
        if broken:
            select.select([] if is_over else [held], [], [], _PAUSE_S)


def _has_nothing_to_do(broken: Broken, healed: set[str]) -> bool:
    """Whether a command that failed is no longer needed."""
    return _succeeds(_started(broken.check), _CHECK_MAX_S) if broken.check else broken.node in healed


def _has_ended(held: int) -> bool:
    """Whether no command that breaks a node is left: all of them hold the other end of this pipe."""
    return bool(select.select([held], [], [], 0)[0])


def _started(command: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(
        ["/bin/sh", "-c", command],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
    )


def _succeeds(process: subprocess.Popen[bytes], limit_s: float) -> bool:
    try:
        return process.wait(limit_s) == 0
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        return False


def _say(text: str) -> None:
    with suppress(OSError):  # the reader is gone
        sys.stderr.write(f"{text}\n")


if __name__ == "__main__":
    _main(int(sys.argv[1]))
