"""Finds anomalies of a run: silences, slow periods, drops and slow endpoints. They are not part of the verdict.

Each anomaly has a time and the figures that it is based on; what was not measured has none. An anomaly says what was
observed at the client and where to look, not why: that 40 connections were lost within a second and held again after
4.2 s, but not that the service was restarted.

- **Silence**: nothing arrived on any connection of a worker for at least `SILENCE_MIN_MS`, and for more than
  `TIMES_USUAL` times the median of all points, while connections were held and messages sent or pushed. A silence that
  lasts until the load ends is not followed by an arrival: it counts if nothing arrived for at least `UNENDED_MIN_S`,
  though connections were held and messages were due or had been pushed before.
- **Slow**: consecutive points whose p99 of response_time is above `TIMES_USUAL` times the median p99, and at least
  `FLOOR_MS` above it.
- **Drops**: points at most `APART_S` apart in which connections ended that squall did not end.
- **Slow endpoint**: an endpoint whose median response_time of the sustained phases is at least twice that of all others
  together, and `FLOOR_MS` above it.
- **Slow at times**: an endpoint that is not slow as a whole, but in consecutive points of at least `SPELL_MIN_S`
  together, whose p99 is above `TIMES_USUAL` times the median p99 of all other endpoints in the same point, and
  `FLOOR_MS` above it. All of these of one endpoint are one anomaly.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from squall.findings.finding import Finding
from squall.record.run import Phase
from squall.statistics.distribution import Distribution
from squall.statistics.formatting import clock, count, duration, milliseconds
from squall.statistics.history import History
from squall.statistics.phases import sustained
from squall.statistics.timeline import Floats
from squall.units import counted

SILENCE_MIN_MS: Final = 500.0
TIMES_USUAL: Final = 5.0
FLOOR_MS: Final = 5.0
APART_S: Final = 3.0
SPELL_MIN_S: Final = 3.0
UNENDED_MIN_S: Final = 2.0
EACH_MAX: Final = 5
"""The largest of each kind are reported."""


def find_anomalies(history: History) -> list[Finding]:
    """All anomalies, in order of time."""
    slow_endpoints = list(_slow_endpoints(history))
    findings = [
        *_silences(history),
        *_slow(history),
        *_drops(history),
        *slow_endpoints,
        *_slow_spells(history, {each.what for each in slow_endpoints}),
    ]
    return sorted(findings, key=lambda each: (each.start_s, each.kind))


def _silences(history: History) -> Iterator[Finding]:
    run = history.run
    silence_ms, start_ns = run.silence_ms, run.silence_start_ns
    there = ~np.isnan(silence_ms) & (run.has("sent") | run.has("pushed")) & (run.most("held") > 0)
    if not there.any():
        return
    usual_ms = float(np.median(silence_ms[there]))
    yield from _unended(history, usual_ms)
    # A continuing silence is reported by each of its seconds, with the time when it began: the last one has its full length.
    long = np.flatnonzero(there & (silence_ms > max(SILENCE_MIN_MS, TIMES_USUAL * usual_ms)))
    whole = {
        int(start_ns[at]): float(silence_ms[at]) for at in sorted(long, key=lambda at: float(silence_ms[at]))
    }
    for begun_ns, length_ms in sorted(whole.items(), key=lambda each: -each[1])[:EACH_MAX]:
        start_s = begun_ns / 1e9
        yield Finding(
            kind="silence",
            start_s=start_s,
            end_s=start_s + length_ms / 1e3,
            figure=length_ms,
            text=f"for {milliseconds(length_ms)}, from {clock(start_s, 0.001)}, nothing arrived on any connection of a"
            f" worker (usually at most {milliseconds(usual_ms)})",
        )


def _unended(history: History, usual_ms: float) -> Iterator[Finding]:
    """A silence that lasted until the load ended, without a later arrival."""
    phases, end_ns = _held(history)
    if not phases:
        return
    run, at_ns = history.run, history.run.at_ns
    heard = np.flatnonzero(run.has("messages_received"))
    if not len(heard):
        return
    last = int(heard[-1])
    after = (np.arange(len(run)) > last) & (at_ns <= end_ns)
    if not after.any() or not run.least("held")[after].all():
        return
    waited_for = bool(run.has("intended")[after].any()) or not run.total("intended")
    start_ns, until_ns = int(at_ns[last]), int(at_ns[after][-1])
    length_ms = (until_ns - start_ns) / 1e6
    if waited_for and length_ms >= max(1e3 * UNENDED_MIN_S, TIMES_USUAL * usual_ms):
        yield Finding(
            kind="silence",
            start_s=start_ns / 1e9,
            end_s=until_ns / 1e9,
            figure=length_ms,
            text=f"nothing arrived on any connection until the load ended, {milliseconds(length_ms)} later (usually"
            f" at most {milliseconds(usual_ms)})",
        )


def _slow(history: History) -> Iterator[Finding]:
    p99 = history.run.milliseconds("response", "p99")
    there = p99[~np.isnan(p99)]
    if not len(there):
        return
    usual = float(np.median(there))
    limit = max(TIMES_USUAL * usual, usual + FLOOR_MS)
    at_s, length_ns = history.run.at_s(), history.run.length_ns
    findings = []
    for run in _episodes(at_s, p99 > limit):
        start_s = float(at_s[run[0]] - length_ns[run[0]] / 1e9)
        worst = float(p99[run].max())
        findings.append(
            Finding(
                kind="slow",
                start_s=start_s,
                end_s=float(at_s[run[-1]]),
                figure=worst,
                text=f"the p99 of the response time rose to {milliseconds(worst)}, from the usual {milliseconds(usual)}",
            )
        )
    yield from sorted(findings, key=lambda each: -each.figure)[:EACH_MAX]


def _drops(history: History) -> Iterator[Finding]:
    at_s, length_ns = history.run.at_s(), history.run.length_ns
    dropped, reconnected = history.run.totals("dropped"), history.run.totals("reconnected")
    held, planned = (np.nan_to_num(history.run.mean(name)) for name in ("held", "planned"))
    findings = []
    for run in _episodes(at_s, dropped > 0):
        first, last = run[0], run[-1]
        before = float(held[first - 1]) if first else None
        start_s, lost = float(at_s[first] - length_ns[first] / 1e9), float(dropped[first : last + 1].sum())
        again = _held_again(held, planned, first + 1, before)
        back = round(float(reconnected[first : None if again is None else again + 1].sum()))
        text = counted(round(lost), "connection")
        if before:
            text = f"{count(round(lost))} of the {counted(round(before), 'held connection')}"
        text += " dropped"
        text += f"; {count(back)} connected again" if back else ""
        if again is not None:
            text += f"; as many as before were held again after {duration(float(at_s[again]) - start_s)}"
        findings.append(
            Finding(kind="drops", start_s=start_s, end_s=float(at_s[last]), figure=lost, text=text)
        )
    yield from sorted(findings, key=lambda each: -each.figure)[:EACH_MAX]


def _held_again(held: Floats, planned: Floats, start: int, before: float | None) -> int | None:
    """The first point from `start` on with as many connections as before, or as many as are planned then."""
    if before is None:
        return None
    enough = np.minimum(before, planned[start:])
    seconds = np.flatnonzero((held[start:] >= enough) & (enough > 0))
    return start + int(seconds[0]) if len(seconds) else None


def _slow_endpoints(history: History) -> Iterator[Finding]:
    phases, end_ns = _held(history)
    if len(history.endpoint_numbers) < 2 or not phases:
        return
    start_ns = phases[0].start_ns
    by_endpoint = {number: _answers_of(history, number, phases) for number in history.endpoint_numbers}
    for number, mine in by_endpoint.items():
        others = Distribution()
        for other, theirs in by_endpoint.items():
            if other != number:
                others.merge(theirs)
        median_ns, usual_ns = mine.quantile_ns(0.5), others.quantile_ns(0.5)
        if median_ns is None or usual_ns is None:
            continue
        if median_ns >= 2 * usual_ns and median_ns - usual_ns >= FLOOR_MS * 1e6:
            yield Finding(
                kind="slow_place",
                start_s=start_ns / 1e9,
                end_s=end_ns / 1e9,
                figure=median_ns / 1e6,
                what=history.endpoint_name(number),
                text=f"{history.endpoint_name(number)} has a median response time of {milliseconds(median_ns / 1e6)}, all"
                f" other endpoints together {milliseconds(usual_ns / 1e6)}",
            )


def _slow_spells(history: History, slow_anyway: Collection[str]) -> Iterator[Finding]:
    numbers = history.endpoint_numbers
    if len(numbers) < 2 or not len(history.run):
        return
    p99 = np.array([history.run.milliseconds(f"{number}:response", "p99") for number in numbers])
    end_s = history.run.at_s()
    start_s = end_s - history.run.length_ns / 1e9
    findings = []
    for row, number in enumerate(numbers):
        if (name := history.endpoint_name(number)) in slow_anyway:
            continue
        mine, usual = p99[row], _medians(np.delete(p99, row, axis=0))
        is_slow = mine > np.maximum(TIMES_USUAL * usual, usual + FLOOR_MS)
        spells = [each for each in _in_a_row(is_slow) if end_s[each[-1]] - start_s[each[0]] >= SPELL_MIN_S]
        if not spells:
            continue
        worst = max((at for spell in spells for at in spell), key=lambda at: float(mine[at]))
        lasted = duration(float(sum(end_s[each[-1]] - start_s[each[0]] for each in spells)))
        times = f"for {lasted}" if len(spells) == 1 else f"{len(spells)} times, for {lasted} in all"
        findings.append(
            Finding(
                kind="slow_spells",
                start_s=float(start_s[spells[0][0]]),
                end_s=float(end_s[spells[-1][-1]]),
                figure=float(mine[worst]),
                what=name,
                text=f"the p99 of {name} rose to {milliseconds(float(mine[worst]))}, while that of the other endpoints was"
                f" {milliseconds(float(usual[worst]))}; {times}",
            )
        )
    yield from sorted(findings, key=lambda each: -each.figure)[:EACH_MAX]


def _medians(values: Floats) -> Floats:
    """The median of each column, without missing values; NaN for an empty column, so that nothing is above it."""
    ordered = np.sort(values, axis=0)  # NaN is sorted to the end
    there = (~np.isnan(values)).sum(axis=0)
    columns = np.arange(values.shape[1])
    middles: Floats = ordered[(there - 1) // 2, columns] + ordered[there // 2, columns]
    return middles / 2


def _in_a_row(chosen: NDArray[np.bool_]) -> Iterator[NDArray[np.intp]]:
    """The numbers of the selected points, grouped into consecutive ones."""
    numbers = np.flatnonzero(chosen)
    if len(numbers):
        yield from np.split(numbers, np.flatnonzero(np.diff(numbers) > 1) + 1)


def _held(history: History) -> tuple[list[Phase], int]:
    """The sustained phases, and the end of the last of them, or of the record."""
    chosen = sustained(history.phases)
    phases = [phase for phase in history.phases if phase.id in chosen]
    ended_ns = phases[-1].end_ns if phases else None
    return phases, history.last_at_ns if ended_ns is None else ended_ns


def _answers_of(history: History, endpoint: int, phases: Sequence[Phase]) -> Distribution:
    merged = Distribution()
    for phase in phases:
        merged.merge(history.run.whole(f"{endpoint}:response", from_ns=phase.start_ns, to_ns=phase.end_ns))
    return merged


def _episodes(at_s: Floats, chosen: NDArray[np.bool_]) -> Iterator[list[int]]:
    """The numbers of the selected points, grouped so that neighbours are at most `APART_S` apart."""
    numbers = np.flatnonzero(chosen)
    if len(numbers):
        apart = np.flatnonzero(np.diff(at_s[numbers]) > APART_S) + 1
        yield from (run.tolist() for run in np.split(numbers, apart))
