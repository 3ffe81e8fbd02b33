"""The figures of users, from the reports of workers that met the names in different orders."""

from __future__ import annotations

from squall.engine.merge import Merger
from squall.metrics.summary_document import ActionSummary, Percentiles
from squall.metrics.totals import EVERYTHING, Totals
from squall.metrics.users import users_summary
from squall.record.snapshots import Endpoint, MessageCell, Snapshot, UserReport, WorkerSample


def test_names_keep_their_counts_and_actions_are_no_messages() -> None:
    merger, totals = Merger([0, 1], lambda _: 0), Totals(["main"], [["message"]])
    for second, worker, name, count in [(0, 0, "z", 1), (0, 1, "m", 10), (1, 0, "a", 100), (1, 1, "z", 1000)]:
        cells = [(name, MessageCell(population=0, phase=0, type=0, place=0, intended=count, lost=count))]
        snapshot = Snapshot(
            index=second,
            at_ns=(second + 1) * 10**9,
            sample=WorkerSample(worker=worker),
            places=[] if second else [Endpoint("ws://h/", "")],
            users=UserReport(asks=cells, actions=cells),
        )
        for interval in merger.add(snapshot):
            totals.add(interval)
    summary = users_summary(totals, EVERYTHING, lambda _: Percentiles())
    expected = {name: ActionSummary(count=n, failed=n) for name, n in {"a": 100, "m": 10, "z": 1001}.items()}
    assert summary.asks == summary.actions == expected
    assert totals.messages().intended == 1111
