"""What the users of a worker count between two reports: a tally for each name of an ask or action, and problems."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from squall.engine.tally import NEVER_NS, MessageTally, Tallies
from squall.record.snapshots import MessageCell, UserReport
from squall.record.users import NAMES_MAX, UserProblem, add_problem

if TYPE_CHECKING:
    from squall.scenario.models import Scenario


class NamedTallies(dict[tuple[Tallies, str], MessageTally]):
    """Tallies by the usual ones of their population, phase and endpoint, and their name; created when needed."""

    def __init__(self, max_latencies_ns: dict[tuple[int, str], int]) -> None:
        self._max_latencies_ns = max_latencies_ns
        self._names = {"other"}

    def __missing__(self, key: tuple[Tallies, str]) -> MessageTally:
        tallies, name = key
        if name not in self._names and len(self._names) > NAMES_MAX:
            return self[tallies, "other"]
        self._names.add(name)
        tally = self[key] = MessageTally(self._max_latencies_ns.get((tallies.population, name), NEVER_NS))
        return tally

    def take(self, now_ns: int) -> list[tuple[str, MessageCell]]:
        """The cells in which something happened since the last call, with names that a threshold can have as a tag."""
        cells = []
        for (tallies, name), tally in list(self.items()):
            cell = tally.take(tallies.population, tallies.phase, 0, tallies.endpoint)
            if cell is not None:
                cells.append((re.sub(r"[^\w./:-]", "_", str(name))[:64], cell))
            elif tallies.until_ns < now_ns:
                del self[tallies, name]
        return cells


class UserCounters:
    """See the module. A type of the scenario gives the asks of its name their maximum latency."""

    def __init__(self, scenario: Scenario) -> None:
        self.asks = NamedTallies(
            {
                (index, each.name): round(each.max_latency * 1e9)
                for index, population in enumerate(scenario.populations)
                for each in population.traffic.types
                if each.max_latency is not None
            }
        )
        self.actions = NamedTallies({})
        self.outstanding = 0
        self._problems: dict[tuple[str, str], UserProblem] = {}

    def count_problem(self, problem: UserProblem) -> None:
        """Count a problem."""
        add_problem(self._problems, problem)

    def count_blocked(self, place: str, blocked_ns: int) -> None:
        """Count a call that blocked the event loop."""
        self.count_problem(UserProblem("blocked", place, 1, round(blocked_ns / 1e6)))

    def take(self, now_ns: int) -> UserReport | None:
        """The changes since the last call; None if there are none."""
        asks, actions = self.asks.take(now_ns), self.actions.take(now_ns)
        problems, self._problems = list(self._problems.values()), {}
        self.outstanding += sum(cell.sent - cell.delivered - cell.lost - cell.unknown for _, cell in asks)
        return (
            UserReport(asks=asks, actions=actions, problems=problems) if asks or actions or problems else None
        )
