"""The faults of a run and their windows: those of a proxy in front of the service, and client faults.

In a run `at` counts from the start of the hold, the warm-up included. A proxy fault without `at` and `for` is on for
the whole run, the ramps included; one without `for` lasts until the end. Client faults act during the hold: they hit
each selected session once, at a random time in the window.

A new kind of client fault gets a model here, with the facts that others need; `squall.faults.client_actions` carries it out.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Annotated, Literal

from pydantic import Field, field_validator

from squall.faults.network import Carrier, FaultKind, ProxyFault
from squall.faults.node import NodeFault
from squall.scenario.mistakes import Finding
from squall.scenario.quantities import Count, Duration
from squall.units import format_duration


class ClientFault(FaultKind):
    """What client faults have in common: each session is selected at random."""

    carried_out_by = "client"
    acts_on = "session"
    ends_with_hold = True

    @field_validator("direction")
    @classmethod
    def _has_none(cls, direction: str) -> str:
        if direction != "both":
            raise ValueError("applies only to network faults; this is a client fault")
        return direction


class PausingFault(ClientFault):
    """A session stops something for a while."""

    pause: Duration = Field(10.0, gt=0, description="how long an affected session pauses; seconds")

    @property
    def session_s(self) -> float:
        """See `FaultKind`."""
        return self.pause


class StopReading(PausingFault):
    """A session reads nothing for a while: neither messages nor control frames."""

    is_slowing = True
    kind: Literal["stop_reading"] = Field("stop_reading", description="the fault's name")


class StopAcknowledging(PausingFault):
    """A session reads, but acknowledges nothing for a while."""

    needs_acks = True
    kind: Literal["stop_acknowledging"] = Field("stop_acknowledging", description="the fault's name")


class Cut(ClientFault):
    """A session drops its connection without a close, and reconnects according to `load.reconnect`."""

    ends_connections = True
    kind: Literal["cut"] = Field("cut", description="the fault's name")


class SlowFrameFault(ClientFault):
    """A session sends its next message as one frame in pieces, and nothing else until the last of them."""

    is_slowing = True
    needs_sending = True
    kind: Literal["slow_frame"] = Field("slow_frame", description="the fault's name")
    takes: Duration = Field(2.0, gt=0, description="from the first piece to the last; seconds")
    pieces: Count = Field(8, ge=2, le=1000, description="pieces that the frame is sent in")

    @property
    def session_s(self) -> float:
        """See `FaultKind`."""
        return self.takes


RunFault = Annotated[
    ProxyFault | StopReading | StopAcknowledging | Cut | SlowFrameFault | NodeFault,
    Field(discriminator="kind"),
]
"""A fault of a run, by its kind."""


def faults_of(carrier: Carrier, faults: Iterable[FaultKind]) -> list[FaultKind]:
    """The faults that this side carries out."""
    return [fault for fault in faults if fault.carried_out_by == carrier]


def is_whole_run(fault: FaultKind) -> bool:
    """Whether it is on from the first connection to the last."""
    return not (fault.ends_with_hold or {"at", "lasts"} & fault.model_fields_set)


def window_s(fault: FaultKind, hold_s: float) -> tuple[float, float]:
    """The window of a fault, in seconds from the start of a hold of that length.

    A proxy fault without `for` also goes on after the hold; that part is not included.
    """
    until_s = hold_s if fault.lasts is None else fault.at + fault.lasts
    return fault.at, until_s


def window_findings(faults: Iterable[FaultKind], hold_s: float) -> Iterator[Finding]:
    """Problems of faults whose window does not fit a hold of that length."""
    hold = f"the hold of {format_duration(hold_s)}"
    for index, fault in enumerate(faults):
        from_s, until_s = window_s(fault, hold_s)
        if is_whole_run(fault):
            continue
        if from_s >= hold_s:
            yield (
                (index, "at"),
                f"{fault.label} would begin {format_duration(from_s)} after the start of {hold}",
            )
        elif until_s > hold_s:
            yield (index, "for"), f"{fault.label} would end {format_duration(until_s - hold_s)} after {hold}"
        elif fault.session_s > until_s - from_s:
            lasts, there = format_duration(fault.session_s), format_duration(until_s - from_s)
            yield (index,), f"{fault.label} affects a session for {lasts}, and its window has only {there}"
