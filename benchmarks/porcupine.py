"""Checks the etcd histories of Porcupine's test data, and compares with the answers that its tests expect.

`python -m benchmarks.porcupine FOLDER`, with a checkout of https://github.com/anishathalye/porcupine.
"""

from __future__ import annotations

import re
import sys
import time
from pathlib import Path

from squall.consistency.check import check_history
from squall.consistency.history import History, Operation

_EVENT = re.compile(r"jepsen\.util\s+-\s+(\d+)\s+:(\w+)\s+:(\w+)\s+(.*)")
_EXPECTED = re.compile(r"^\s*checkJepsen\(t, (\d+), (true|false)\)", re.MULTILINE)


def history_of(log: str) -> History:
    """A log of Jepsen; the order of its lines is the time."""
    operations: list[Operation] = []
    pending: dict[str, Operation] = {}
    for at, (client, event, op, text) in enumerate(_EVENT.findall(log)):
        *_, expected, value = None, None, *re.findall(r"\d+", text)
        if event == "invoke":
            pending[client] = Operation(
                client=client, op=op, value=value, expected=expected, start_ns=at, outcome="unknown"
            )
            operations.append(pending[client])
        elif "timed-out" not in text:
            each = pending.pop(client)
            each.value, each.end_ns, each.outcome = value, at, "ok" if event == "ok" else "mismatch"
    return History(operations)


def main(folder: Path) -> int:
    """Print each answer that differs, and the total; returns 0 if all agree."""
    cases = _EXPECTED.findall((folder / "porcupine_test.go").read_text())
    right, begun = 0, time.process_time()
    for number, expected in cases:
        file = folder / "test_data" / "jepsen" / f"etcd_{int(number):03d}.log"
        found = check_history(history_of(file.read_text())).linearizable
        if found is (expected == "true"):
            right += 1
        else:
            print(f"{file.name}: expected {expected}, found {found}")
    print(f"{right} of {len(cases)} judged right in {time.process_time() - begun:.1f} s of CPU")
    return int(not cases or right < len(cases))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])) if sys.argv[1:] else __doc__)
