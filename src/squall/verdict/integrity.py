"""Judges integrity (docs/reference/definitions.md, *Verdicts*), and the delivery semantics that the scenario declares.

A violation of the delivery semantics is a duplicate, except with at-least-once; and a message that was acknowledged and
is lost, except with at-most-once. This judgement replaces those on duplicates, so that none is reported twice; lost
messages are always reported. What cannot be observed cannot be judged: duplicates need a receiver that squall holds,
acknowledged losses also need acknowledgements. If neither can be observed, the judgement is unknown and not required.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final

from msgspec.structs import replace

from squall.metrics.cell_totals import ConnectionTotals, MessageTotals
from squall.metrics.pushes import push_figure
from squall.metrics.totals import Selection, Totals
from squall.record.verdicts import CheckResult, Judgement
from squall.scenario.exchanges import RequestExchange
from squall.scenario.models import Scenario
from squall.statistics.estimates import number
from squall.units import counted
from squall.verdict.admission import drops, is_blocked_locally, judge_admission
from squall.verdict.causes import Cause
from squall.verdict.judgement import Estimate, judge_figure, of_events, unless_exceeded
from squall.verdict.service_warnings import name_other_forms
from squall.verdict.users import judge_users

NOT_SENT_SHARE_MAX: Final = 0.001

_PREFIX: Final = "wrong_"
_WITHOUT_ID: Final = ("reply_field_missing", "not_json")
"""Reasons why a reply was not matched to its request."""


class _Run:
    """What integrity is judged by: the scenario and the counts of the whole run."""

    def __init__(self, scenario: Scenario, totals: Totals, *, interrupted: bool) -> None:
        self.scenario = scenario
        self.totals = totals
        self.interrupted = interrupted
        self.messages: MessageTotals = totals.messages()
        self.connections: ConnectionTotals = totals.connections()
        self.users = [each.name for each in scenario.populations if each.exchange.runs_users]
        self.sends = not only_holds(scenario) or bool(totals.ask_names)
        self.judges_duplicates = (
            scenario.delivery.promise != "at-least-once" and not scenario.delivery.is_promise_said
        )
        self.is_seen = any(each.name not in totals.unseen for each in scenario.populations)
        self.is_acknowledged = any(
            each.exchange.acknowledged_by == "service" for each in scenario.populations
        )
        self.keep_order = [
            each.name for each in scenario.populations if each.rate_hz > 0 and each.exchange.judges_order
        ]
        """The populations whose exchange must keep the order."""
        self.follows_pushes = any(
            each.exchange.counts_pushes and getattr(each.exchange, "sequence", None) is not None
            for each in scenario.populations
        )


@dataclass(frozen=True, slots=True)
class _None:
    """Something that may not have happened: one of it, several, how many there were, and whether it is judged."""

    name: str
    one: str
    several: str
    count: Callable[[_Run], int]
    applies: Callable[[_Run], bool] = lambda _: True
    cause: Callable[[_Run], Cause] = lambda _: Cause("")
    events: bool = True
    """A lower bound if a worker died."""
    windowed: bool = False
    """Unknown if a stream's window was exceeded."""
    truth: CheckResult = "failed"
    """The result if there is any."""

    def __call__(self, run: _Run) -> Iterator[Judgement]:
        """The judgement on a run, if it applies."""
        if not self.applies(run):
            return
        count = self.count(run)
        figure: Estimate | None = Estimate.exact(count, counted(count, self.one, self.several))
        figure = of_events(figure, run.totals) if self.events else figure
        judgement = judge_figure(self.name, figure, cause=self.cause(run))
        if judgement.truth == "failed":
            judgement = replace(judgement, truth=self.truth)
        yield unless_exceeded(judgement, run.totals) if self.windowed else judgement


def judge_integrity(scenario: Scenario, totals: Totals, *, interrupted: bool = False) -> list[Judgement]:
    """Each condition as a judgement; none if the scenario replaces integrity by its own bounds.

    Nothing is known of a run that was interrupted before the first answer.
    """
    if not scenario.delivery.integrity:
        return []
    run = _Run(scenario, totals, interrupted=interrupted)
    judgements = [*judge_users(scenario, totals), *judge_admission(scenario, totals, interrupted=interrupted)]
    judgements += [judgement for condition in _CONDITIONS for judgement in condition(run)]
    return name_other_forms(judgements, run.messages, run.connections) + judge_delivery_semantics(
        scenario, totals
    )


def only_holds(scenario: Scenario) -> bool:
    """Whether no population plans to send a message."""
    return all(population.rate_hz <= 0 for population in scenario.populations)


def judge_delivery_semantics(scenario: Scenario, totals: Totals) -> list[Judgement]:
    """The judgement on the delivery semantics; none if the scenario declares none."""
    if not scenario.delivery.is_promise_said:
        return []
    parts = _violations(scenario, totals)
    words = ", ".join(f"{number(count)} {what}" for what, count in parts.items())
    figure = of_events(Estimate.exact(sum(parts.values()), words), totals) if parts else None
    judgement = judge_figure(
        f"promise: {scenario.delivery.promise}",
        figure,
        source="promise",
        bound="violations == 0",
        required=figure is not None,
        missing="not measured: this exchange cannot show violations",
    )
    return [unless_exceeded(judgement, totals)]


def _violations(scenario: Scenario, totals: Totals) -> dict[str, int]:
    """How often they were violated, and how; without what cannot be observed."""
    promise, messages = scenario.delivery.promise, totals.messages()
    sending = [each.exchange for each in scenario.populations if each.rate_hz > 0]
    violations = {}
    if promise != "at-least-once":
        if any(each.evidence != "acknowledgement" for each in sending):
            violations["duplicated"] = messages.duplicated
        pushed = push_figure(totals.connections(), "duplicated")
        if pushed is not None:
            violations["duplicated of what was pushed"] = pushed
    is_told = any(each.acknowledged_by == "service" and each.evidence == "receiver" for each in sending)
    if promise != "at-most-once" and is_told and totals.tracking.confirmations:
        violations["acknowledged and lost"] = messages.acknowledged_lost
    return violations


def _replies(run: _Run) -> Iterator[Judgement]:
    """Whether every reply was right; nothing where none was wrong and the scenario does not say what that is."""
    exchanges = [each.exchange for each in run.scenario.populations]
    says = any(isinstance(each, RequestExchange) and (each.correct or each.check) for each in exchanges)
    wrong = run.messages.wrong_replies
    if not run.sends or not (wrong or says):
        return
    words = f"wrong replies to {number(wrong)} of {number(run.messages.sent)} messages"
    reasons = [
        f"{'by the check' if why == 'wrong_by_check' else why.removeprefix(_PREFIX)}: {number(count)}"
        for why, count in run.connections.misfits.most_common()
        if why.startswith(_PREFIX)
    ]
    cause = Cause(
        words + (f" ({', '.join(reasons)})" if reasons else ""),
        f"see what the service replies, and whether `{'check' if run.users else 'correct'}` asks for the right thing",
    )
    yield judge_figure("no wrong reply", Estimate.exact(wrong, words), cause=cause)


def _any_delivered(run: _Run) -> Iterator[Judgement]:
    messages = run.messages
    words = f"{number(messages.delivered)} of {number(messages.sent)} sent messages delivered"
    is_known = not is_blocked_locally(run.totals) and (messages.sent > 0 or not run.interrupted)
    if run.sends:
        figure = Estimate.exact(messages.delivered, words) if is_known else None
        yield judge_figure("messages delivered", figure, ">")


def _not_sent(run: _Run) -> Iterator[Judgement]:
    not_sent, intended = run.messages.not_sent_target, run.messages.intended
    words = f"{number(not_sent)} of {number(intended)} intended messages not sent"
    if run.sends:
        yield judge_figure(
            "not sent by the target's doing",
            Estimate.exact(not_sent / intended, words) if intended else None,
            "<",
            NOT_SENT_SHARE_MAX,
            bound=f"< {NOT_SENT_SHARE_MAX:.1%} of intended",
            cause=drops(run.connections),
        )


def _pushes(run: _Run) -> Iterator[Judgement]:
    """Whether each population received something; the figure is the total, or 0 if one received nothing."""
    listening = [each.name for each in run.scenario.populations if each.exchange.counts_pushes]
    if not listening:
        return
    received = {name: run.totals.connections(Selection(population=name)).pushed for name in listening}
    total, without = sum(received.values()), [name for name, count in received.items() if not count]
    words = counted(total, "message pushed", "messages pushed")
    if total and without:
        words += f", none to {', '.join(without)}"
    yield judge_figure("any pushed", Estimate.exact(0 if without else total, words), ">")
    if run.follows_pushes:
        yield _followed("none missing of what was pushed", "missing", run)
        yield _followed("no push reordered", "reordered", run)
        if run.judges_duplicates:
            yield _followed("no push duplicated", "duplicated", run)


def _followed(name: str, what: str, run: _Run) -> Judgement:
    count = push_figure(run.connections, what)
    words = f"{counted(count or 0, 'push', 'pushes')} {what}, of {number(run.connections.push_sequenced)} with a number"
    return judge_figure(
        name,
        None if count is None else of_events(Estimate.exact(count, words), run.totals),
        missing="not measured: no message carried a number in the field that is its sequence",
    )


def _wrong_echoes(run: _Run) -> Cause:
    """What came back instead of lost messages; empty if nothing did, or not for each."""
    messages, connections = run.messages, run.connections
    lost = messages.lost - messages.answered_wrongly
    of = f"{number(lost)} of {number(messages.sent)} messages"
    unmatched = sum(connections.misfits[why] for why in _WITHOUT_ID)
    if lost and not messages.delivered and connections.unexpected >= lost:
        return Cause(
            f"wrong replies: {of} were answered by something else",
            "an echo service sends each message back as it came; for one with messages of its own, describe them by"
            " `exchange: request`",
        )
    if lost and messages.corrupted_body + connections.corrupted_header >= lost:
        return Cause(f"{of} came back damaged", "see what changes messages on their way through the service")
    if lost and unmatched >= lost:
        return Cause(
            f"{of} lost, and {number(unmatched)} replies lack the field that says which request they answer",
            "see what the service replies there: an error, perhaps",
        )
    return Cause("")


def _unread(run: _Run) -> Cause:
    """Why messages are unexpected if nothing reads the answers to the opening."""
    unexpected = run.connections.unexpected
    steps = [step for population in run.scenario.populations for step in population.opening]
    if not unexpected or not steps or any(step.expect for step in steps):
        return Cause("")
    return Cause(
        f"{counted(unexpected, 'unexpected message')}, perhaps answers to the `opening`, which nothing reads",
        "say by `expect` how it is answered: a refused login is found then, too",
    )


def _dropped(run: _Run) -> int:
    """The drops that missing messages may not show: all if nothing is sent, else those of users."""
    if not run.sends:
        return run.connections.dropped - run.connections.cut
    return sum(
        count
        for name in run.users
        for failure, count in run.totals.connections(Selection(population=name)).troubles.items()
        if failure.step in ("open", "opening") and failure.blame != "tester"
    )


def _reordered(run: _Run) -> int:
    return sum(run.totals.messages(Selection(population=name)).reordered for name in run.keep_order)


_CONDITIONS: Final[tuple[Callable[[_Run], Iterator[Judgement]], ...]] = (
    _replies,
    _any_delivered,
    _None(
        "no drop",
        "connection dropped",
        "connections dropped",
        count=_dropped,
        applies=lambda run: not run.sends or bool(run.users),
        cause=lambda run: drops(run.connections),
        events=False,
    ),
    _None(
        "none lost",
        "message lost",
        "messages lost",
        count=lambda run: run.messages.lost - run.messages.answered_wrongly,
        applies=lambda run: run.sends,
        cause=_wrong_echoes,
        events=False,
        windowed=True,
    ),
    _None(
        "none unknown",
        "message without a known outcome",
        "messages without a known outcome",
        count=lambda run: run.messages.unknown + run.messages.unsettled,
        applies=lambda run: run.sends,
        events=False,
        truth="unknown",
    ),
    _not_sent,
    _None(
        "none reordered",
        "message reordered",
        "messages reordered",
        count=_reordered,
        applies=lambda run: bool(run.keep_order) and run.totals.tracking.sequence_numbers,
        windowed=True,
    ),
    _None(
        "none duplicated",
        "further copy",
        "further copies",
        count=lambda run: run.messages.duplicated,
        applies=lambda run: run.sends and run.judges_duplicates and run.is_seen,
        windowed=True,
    ),
    _None(
        "no body corrupted",
        "corrupted body",
        "corrupted bodies",
        count=lambda run: run.messages.corrupted_body,
        applies=lambda run: not only_holds(run.scenario) and run.totals.tracking.checksums,
    ),
    _pushes,
    _None(
        "no header corrupted",
        "corrupted header",
        "corrupted headers",
        count=lambda run: run.connections.corrupted_header,
    ),
    _None(
        "none unexpected",
        "unexpected message",
        "unexpected messages",
        count=lambda run: run.connections.unexpected,
        cause=_unread,
    ),
    _None(
        "none acknowledged that was never sent",
        "acknowledgement of a message never sent",
        "acknowledgements of messages never sent",
        count=lambda run: run.connections.ack_unexpected,
        applies=lambda run: run.is_acknowledged and run.totals.tracking.confirmations,
    ),
)
"""In the order of reports."""
