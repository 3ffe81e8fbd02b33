"""Growth in runs of an hour, on three services that have it and ten that do not: `python -m benchmarks.soak FOLDER`.

All run at the same time. If the folder exists, its runs are judged again. It is not part of `make bench`: it takes too long.
"""

from __future__ import annotations

import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from benchmarks.known_services import SOUND
from benchmarks.parties import known_service
from squall.findings.growth import growth_finding
from squall.runner.reporting import totals_of
from squall.store.reader import open_run

GROWING: Final = {"leak": "memory_bytes", "descriptors": "descriptors", "slowing": "response_p50_ms"}
_LOAD: Final = (
    "-c 4 --rate 5/s --ramp linear --ramp-up 1s --ramp-down 1s --hold 1h --no-keep-awake --progress none"
)


def run_all(folder: Path) -> None:
    """One run for each service, at 20 messages a second."""
    with ExitStack() as stack:
        runs = []
        for name in (*GROWING, *SOUND):
            url, pid = stack.enter_context(known_service(name))
            command = [sys.executable, "-m", "squall", "run", *_LOAD.split(), "--target", url]
            command += ["--watch-pid", str(pid), "--out", str(folder / name)]
            runs.append(stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL)))
            stack.callback(runs[-1].terminate)
            time.sleep(5)  # noqa: TID251 - so that they do not all start and write their reports at once
        for run in runs:
            run.wait()


def is_right(folder: Path) -> bool:
    """Print what is found in the record of a run; return whether that is what its service does."""
    trends = totals_of(open_run(folder)).sections()["growth"]
    found = {each.figure: growth_finding(each).text for each in trends if each.found}
    print(f"{folder.name}: {len(found)} of {len(trends)} figures", *found.values(), sep="\n  ")
    return GROWING[folder.name] in found if folder.name in GROWING else bool(trends) and not found


def main(folder: Path) -> int:
    """Return the number of wrong results."""
    if not folder.exists():
        run_all(folder)
    return sum(not is_right(folder / name) for name in (*GROWING, *SOUND))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1])))
