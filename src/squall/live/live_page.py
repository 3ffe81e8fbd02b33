"""The page of a running test, as the fragments of the HTML report that have changed since they were last drawn.

It belongs to one thread, which receives everything in order; each update comes with a snapshot and a summary, because
the totals belong to the event loop of the run. Figures are drawn at each update; charts are slower, and drawn only as
often as `CHARTS_SHARE` of a core allows. It draws the same as the report, with as many points as a screen can show, and
knows nothing of viewers.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import Final

from squall.live.formatting import clock, figures, progress, resource_words
from squall.live.snapshot import LiveSnapshot
from squall.metrics.summary_document import Summary
from squall.record.run import RunHeader, RunRecord
from squall.record.verdicts import Verdict
from squall.reports.content import SECTIONS, RunContext
from squall.reports.html_page import text
from squall.reports.html_report import fragments, page
from squall.statistics.history import History

POINTS_MAX: Final = 400
"""Points of a series: seconds for some six minutes, longer parts in a longer run."""

COLUMNS: Final = 400
"""How many points of a line a chart can show."""

CHARTS_SHARE: Final = 0.015
"""The share of one core for drawing charts."""

FIGURES: Final = frozenset(("verdict", "users", "messages", "stability", "events", "phases"))
"""The fragments without charts that change during a run."""

_WAITING: Final = '<p class="verdict none"><strong>RUNNING</strong>: the first second is not over yet.</p>'


@dataclass(frozen=True, slots=True, kw_only=True)
class PageUpdate:
    """Draw the present state of the run; with a verdict it is over."""

    header: RunHeader
    picture: LiveSnapshot
    summary: Summary
    verdict: Verdict | None = None


class LivePage:
    """The last drawn state of a run, and its history so far, which the owner of the page updates."""

    def __init__(self) -> None:
        self.history = History(POINTS_MAX)
        self._drawn: dict[str, str] = {}
        self._charts_from_ns = 0
        self._checks_drawn = -1

    def changed(self, order: PageUpdate) -> dict[str, str]:
        """Carry out an update: returns the fragments that have changed."""
        record = RunRecord(
            header=order.header,
            phases=tuple(self.history.phases),
            intervals=(),
            events=(),
            verdict=order.verdict,
            complete=order.verdict is not None,
        )
        context = RunContext(
            record=record, summary=order.summary, history=self.history, running=order.verdict is None
        )
        drawn = {"now": live_fragment(order.picture) if order.verdict is None else ""}
        if order.verdict is None and order.picture.at_ns < self._charts_from_ns:
            drawn |= fragments(
                context, self.history, FIGURES if self._has_new_checks() else FIGURES - {"stability"}
            )
        else:
            begun_ns = time.thread_time_ns()
            drawn |= fragments(context, self.history, columns=COLUMNS)
            took_ns = time.thread_time_ns() - begun_ns
            self._charts_from_ns = order.picture.at_ns + round(took_ns / CHARTS_SHARE)
        changed = {ident: text for ident, text in drawn.items() if self._drawn.get(ident) != text}
        self._drawn |= changed
        return changed

    def _has_new_checks(self) -> bool:
        """Whether there is a new check since the last call: their table is long, and changes rarely."""
        before, self._checks_drawn = self._checks_drawn, self.history.checks_seen.total()
        return before != self._checks_drawn


def shell(title: str, parts: Mapping[str, str]) -> str:
    """The page as a browser loads it, with the present parts; its script gets all changes."""
    there = {"verdict": _WAITING, **dict.fromkeys(SECTIONS, ""), "data": '{"axes":[],"series":{}}', **parts}
    return page(title, there, more_script=_asset("live.js"), more_style=_asset("live.css"), connect="'self'")


@cache
def _asset(name: str) -> str:
    return files("squall.live").joinpath("assets", name).read_text("utf-8").strip()


def live_fragment(picture: LiveSnapshot) -> str:
    """A snapshot as a fragment."""
    tiles = "".join(
        f"<div{' class=bad' if is_bad else ''}><dt>{text(name)}</dt><dd>{text(figure)}"
        f"{f' <small>{text(beside)}</small>' if beside else ''}</dd></div>"
        for name, figure, beside, is_bad in figures(picture)
    )
    raised = "".join(f"<li>{text(str(each))}</li>" for each in picture.alerts)
    alerts = f'<ul class="raised" aria-label="Alerts that are raised">{raised}</ul>' if raised else ""
    watched = "".join(
        f"<dt>{text(each.source)}</dt><dd>{text(resource_words(each).replace('  ', ' · '))}</dd>"
        for each in picture.resources
    )
    machines = f'<dl class="machines">{watched}</dl>' if watched else ""
    return (
        f'<section class="now" aria-label="Now">{_phase(picture)}{alerts}'
        f'<dl class="tiles">{tiles}</dl>{machines}</section>'
    )


def _phase(picture: LiveSnapshot) -> str:
    name, of, done = progress(picture)
    bar = (
        f'<progress value="{min(1.0, done):.4f}" aria-label="of the phase"></progress>'
        if done is not None
        else ""
    )
    return (
        f"<p><strong>{text(name)}</strong> {bar} <span>{text(of)}</span>"
        f" <span>run {text(clock(picture.at_ns))}</span></p>"
    )
