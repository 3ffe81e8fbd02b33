"""All packaged tests, in the order of `squall --help`, each with the first sentence of its help.

A test's module is imported only when the test is used, so that the list costs nothing.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from squall.series.base import Series

SERIES: Final = {
    "scaling": "Test how latency grows with the number of connections, one level after another.",
    "capacity": "Find how many connections a service holds, and what breaks first.",
    "delivery": "Test whether messages arrive: four types of them, each with a share that must be delivered.",
    "ordering": "Test whether messages arrive in order, with one pattern of sending after another.",
    "acks": "Test acknowledgements: messages are lost, delayed and left unanswered on purpose, and must be sent again.",
    "failover": "Test how a cluster recovers: nodes and load balancers fail under load, in five scenarios.",
    "sessions": "Test whether sessions keep their state when a node restarts, is cut off or crashes.",
    "partition": "Test a cluster in network partitions: split brain, lost writes, stale reads, healing.",
    "compare": "Test whether a new version is slower than the old one: two URLs, stored runs, or a baseline.",
}
"""The module has the test's name, and defines the class as `SERIES`."""


def series_named(name: str) -> type[Series[Any, Any, Any]]:
    """The class of the test with this name."""
    series: type[Series[Any, Any, Any]] = import_module(f"squall.series.{name}").SERIES
    return series
