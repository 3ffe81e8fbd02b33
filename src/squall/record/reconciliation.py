"""The result of attributing losses to faults: which fault explains what, and what none does.

For each outcome `total` = `explained` + `possible` + `unexplained`. *Possible* ones may have been caused by an active
fault, but that is not certain.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from squall.record.failures import Step

LossOutcome = Literal["lost", "unknown", "late", "duplicated", "corrupted"]


class FaultAccount(msgspec.Struct, frozen=True, kw_only=True):
    """What one fault did: the actions of the proxy, or the sessions that it hit."""

    name: str
    kind: str
    deeds: dict[str, int] = {}
    """Counts by action, such as `dropped` or `delayed`."""


class Unexplained(msgspec.Struct, frozen=True, kw_only=True):
    """Missing or late messages of one stream that no fault explains, as half-open ranges."""

    stream: int
    ranges: list[tuple[int, int]]


class Explanation(msgspec.Struct, frozen=True, kw_only=True):
    """One outcome of the messages. `by_fault` has how many of the explained ones each fault is known to have caused.

    With `basis="number"` each message was looked up by its stream and number. With `"count"` some were not
    listed, and are compared with the faults by count.
    """

    outcome: LossOutcome
    total: int
    explained: int
    possible: int
    unexplained: int
    basis: Literal["number", "count"]
    by_fault: dict[str, int] = {}


class FaultedErrors(msgspec.Struct, frozen=True, kw_only=True):
    """Connection errors of one kind that count as the target's: `count`, and how many of these the scenario's faults
    caused, at least and at most.
    """

    step: Step
    kind: str
    count: int
    least: int
    most: int


class Reconciliation(msgspec.Struct, frozen=True, kw_only=True):
    """The result for a run with faults. `problems` says why it may be incomplete."""

    faults: list[FaultAccount] = []
    outcomes: list[Explanation] = []
    unexplained: list[Unexplained] = []
    problems: list[str] = []
    delayed: int = 0
    """Distinct messages that the proxy held and then released."""
    delayed_lost: int = 0
    """Of those, how many ended lost or unknown, at most."""
    unexplained_late: list[Unexplained] = []
    dropped: int = 0
    """Connections that were dropped, whatever the cause."""
    ended: int = 0
    """Connections that faults ended. If there are at least as many as drops, the target caused no drop."""
    errors: list[FaultedErrors] = []
    """The kinds of errors that faults caused, or may have."""
    errors_by_faults: int = 0
    """How many of all those errors faults caused at least: one for each connection that they ended."""
    errors_by_faults_most: int = 0
    """The upper bound of `errors_by_faults`."""
