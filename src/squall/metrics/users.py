"""The figures of users: the metrics of their actions and errors, and their section of the summary. Pure."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from operator import attrgetter
from typing import Any, Final

from squall.metrics.cell_totals import MessageTotals
from squall.metrics.metric import Metric, Reading, Share
from squall.metrics.summary_document import ActionSummary, Percentiles, UsersSummary
from squall.metrics.totals import Selection, Totals
from squall.record.users import ProblemKind
from squall.statistics.distribution import Distribution


def problem_count(totals: Totals, kind: ProblemKind) -> int:
    """How often problems of a kind occurred."""
    return sum(each.count for each in totals.user_problems.values() if each.kind == kind)


def _reader(figure: Callable[[MessageTotals], Reading]) -> Callable[[Totals, Selection], Reading]:
    def read(totals: Totals, selection: Selection) -> Reading:
        actions = totals.actions(selection)
        # A misspelt name, or a run without actions, must not pass.
        names = totals.action_names
        is_known = bool(names) if selection.action is None else selection.action in names
        return figure(actions) if actions.intended or is_known else None

    return read


def _of_actions(name: str, about: str, figure: Callable[[MessageTotals], Reading], **options: Any) -> Metric:
    return Metric(
        name=name, about=about, tags=("population", "action", "phase"), read=_reader(figure), **options
    )


_COUNTER: Final = {"kind": "counter", "unit": "actions", "events": True}
_TREND: Final = {"kind": "trend", "unit": "ms", "over": "settled", "latency": True}

USER_METRICS: Final = (
    _of_actions("ws_actions", "`timed` blocks of users that have ended", attrgetter("intended"), **_COUNTER),
    _of_actions("ws_actions_failed", "those that an exception ended", attrgetter("lost"), **_COUNTER),
    _of_actions(
        "ws_action_success",
        "actions that neither failed nor were interrupted / all",
        lambda actions: Share(actions.delivered, actions.delivered, actions.intended),
    ),
    _of_actions(
        "ws_action_time",
        "from the intended start of a successful action to its end",
        attrgetter("response"),
        without_pacer_lag=_reader(attrgetter("unlagged")),
        **_TREND,
    ),
    _of_actions(
        "ws_action_service_time", "from its actual start to its end", attrgetter("service"), **_TREND
    ),
    Metric(
        name="ws_user_errors",
        kind="counter",
        unit="errors",
        about="exceptions of user code",
        tags=(),
        read=lambda totals, _: problem_count(totals, "error"),
        events=True,
    ),
)


def users_summary(
    totals: Totals, latency_of: Selection, percentiles: Callable[[Distribution], Percentiles]
) -> UsersSummary:
    """The section `users`. Times are those of `latency_of`; of the whole run for a name that has none there."""

    def summary(read: Callable[[Selection], MessageTotals], selection: Selection) -> ActionSummary:
        whole, settled = read(selection), read(replace(selection, phases=latency_of.phases))
        times = settled if settled.delivered else whole
        return ActionSummary(
            count=whole.sent,
            succeeded=whole.delivered - whole.late,
            late=whole.late,
            wrong=whole.wrong_replies,
            failed=whole.lost - whole.wrong_replies,
            interrupted=whole.unknown + whole.unsettled,
            response=percentiles(times.response),
            service=percentiles(times.service),
        )

    return UsersSummary(
        asks={name: summary(totals.messages, Selection(type=name)) for name in sorted(totals.ask_names)},
        actions={name: summary(totals.actions, Selection(action=name)) for name in totals.action_names},
        problems=sorted(totals.user_problems.values(), key=lambda each: (-each.count, each.text)),
    )
