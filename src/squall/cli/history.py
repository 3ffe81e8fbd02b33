"""`squall runs`, `squall show` and `squall report`: read earlier runs from their folders."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import msgspec
from rich.console import Console

from squall.cli.state import State
from squall.metrics.summary_document import Summary
from squall.record.run import RunRecord
from squall.reports.data_files import summary_json
from squall.reports.headline import performance_summary
from squall.reports.terminal_report import WIDTH, terminal_report
from squall.reports.wording import with_sentence
from squall.runner.reporting import HTML_FILE, summary_of, write_html
from squall.series.stored import list_series, page_of, read_result, series_in, write_page
from squall.statistics.formatting import count, duration
from squall.store.index import RunEntry, find_run, list_runs
from squall.store.log import LOG_FILE
from squall.store.reader import open_run

_HEAD = ("started (UTC)", "outcome", "code", "duration", "connections", "folder")


def show_runs(state: State, root: Path) -> None:
    """Lists the runs and packaged tests below a folder, the newest first.

    Raises:
        StoreError: the folder cannot be read.
    """
    entries = _listed(state.cwd / root)
    if not entries:
        state.say(f"no runs under {root}")
        return
    rows = [_HEAD, *(_row(run, root) for run in entries)]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        cells = (f"{cell:<{width}}" for cell, width in zip(row, widths, strict=True))
        state.say("  ".join(cells).rstrip())


def show_run(state: State, root: Path, text: str, *, as_json: bool) -> None:
    """Shows the summary of a run, even of one that was killed, or the result of a packaged test.

    Raises:
        StoreError: the run or test does not exist, or cannot be read.
    """
    folder = find_folder(state, root, text)
    series = series_in(folder)
    if _is_run(folder) or series is None:
        record = open_run(folder)
        summary = summary_of(record, folder)
        if as_json:
            state.say(summary_json(with_sentence(record, summary)).decode().rstrip("\n"))
            return
        show_report(state, record, summary)
        state.say(f"\nrun folder: {folder}")
    if series is not None:
        result = read_result(series, folder)
        if as_json:
            state.say(msgspec.json.format(msgspec.json.encode(result)).decode())
            return
        state.say("\n".join([*series.lines(result), "", f"folder: {folder}"]))


def report_run(state: State, root: Path, text: str, out: Path | None) -> None:
    """Write the HTML report of a run, even of one that was killed, or of a packaged test; print its path.

    Raises:
        StoreError: the run or test does not exist or cannot be read, or the report cannot be written.
    """
    folder = find_folder(state, root, text)
    series = series_in(folder)
    if _is_run(folder) or series is None:
        record = open_run(folder)
        file = folder / HTML_FILE if out is None else state.cwd / out
        write_html(record, summary_of(record, folder), file)
        state.say(f"report: {file}")
        if out is not None:
            return
    if series is not None:
        file = folder / page_of(series) if out is None else state.cwd / out
        write_page(series.report(read_result(series, folder)), folder, file)
        state.say(f"report: {file}")


def _is_run(folder: Path) -> bool:
    """Whether a folder has a run itself; the folder of a test with a single run has both."""
    return (folder / LOG_FILE).exists()


def _listed(root: Path) -> list[RunEntry]:
    """Runs and packaged tests, the newest first."""
    entries = [*list_runs(root), *list_series(root)]
    return sorted(entries, key=lambda entry: (entry.started_wall_ns, entry.path), reverse=True)


def find_folder(state: State, root: Path, text: str) -> Path:
    """The folder of a run or a test, given as its path or as the beginning of its name."""
    here = state.cwd / text
    return here if here.exists() and text != "last" else find_run(_listed(state.cwd / root), root, text)


def _row(run: RunEntry, root: Path) -> tuple[str, ...]:
    folder = str(root / Path(run.path).name)
    if run.problem:
        return "–", "unreadable", "–", "–", "–", f"{folder}: {run.problem}"
    outcome = run.outcome or ("running" if run.running else "no verdict")
    return (
        datetime.fromtimestamp(run.started_wall_ns // 10**9, tz=UTC).strftime("%Y-%m-%d %H:%M:%S"),
        outcome,
        "–" if run.exit_code is None else str(run.exit_code),
        "–" if run.duration_ns is None else duration(run.duration_ns / 1e9),
        "–" if run.connections_peak is None else count(run.connections_peak),
        folder,
    )


def show_report(state: State, record: RunRecord, summary: Summary) -> None:
    """Print the report, no wider than the terminal, followed by the table of readiness, if that was judged."""
    state.say(_report(state, record, summary))
    if any(each.source == "readiness" for each in summary.verdict.judgements or ()):
        state.say("\n" + "\n".join(performance_summary(summary)))


def _report(state: State, record: RunRecord, summary: Summary) -> str:
    if not state.has_colour(state.stdout):
        return terminal_report(record, summary, width=WIDTH).plain.rstrip("\n")
    console = Console(file=state.stdout, force_terminal=True, highlight=False)
    with console.capture() as captured:
        console.print(terminal_report(record, summary, width=console.width), soft_wrap=True)
    return captured.get().rstrip("\n")
