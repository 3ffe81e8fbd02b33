"""squall: load tests for WebSocket services that account for every message.

Public names are imported on first use (PEP 562), so that importing one package of squall loads no other: the bundled
service must start without the load generator, and a worker without the reports.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from squall import _moved, _native

if TYPE_CHECKING:
    from squall.api import LoadTester
    from squall.record.run import RunRecord
    from squall.runner.connections import ConnectionManager
    from squall.runner.performance_monitor import PerformanceMonitor
    from squall.scenario.loader import load_scenario
    from squall.scenario.models import Scenario
    from squall.users.failures import ActionFailed, NoReply, WrongReply
    from squall.users.graphql import GraphQLUser
    from squall.users.socketio import SocketIOUser
    from squall.users.state import Refused, Stale
    from squall.users.stomp import StompUser
    from squall.users.user import User

__all__ = [
    "ActionFailed",
    "ConnectionManager",
    "GraphQLUser",
    "LoadTester",
    "NoReply",
    "PerformanceMonitor",
    "Refused",
    "RunRecord",
    "Scenario",
    "SocketIOUser",
    "Stale",
    "StompUser",
    "User",
    "WrongReply",
    "load_scenario",
]

_native.install()
_moved.install()

__getattr__ = _moved.on_first_use(
    __name__,
    {
        "ActionFailed": "squall.users.failures",
        "ConnectionManager": "squall.runner.connections",
        "GraphQLUser": "squall.users.graphql",
        "LoadTester": "squall.api",
        "NoReply": "squall.users.failures",
        "PerformanceMonitor": "squall.runner.performance_monitor",
        "Refused": "squall.users.state",
        "RunRecord": "squall.record.run",
        "Scenario": "squall.scenario.models",
        "SocketIOUser": "squall.users.socketio",
        "StompUser": "squall.users.stomp",
        "Stale": "squall.users.state",
        "User": "squall.users.user",
        "WrongReply": "squall.users.failures",
        "load_scenario": "squall.scenario.loader",
    },
)
