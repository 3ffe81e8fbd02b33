"""Mistakes in the exchange `state` are named."""

from __future__ import annotations

from typing import Any

import pytest

from squall.errors import ScenarioError
from squall.scenario.codec import from_bytes, redacted, to_bytes
from squall.scenario.loader import load_scenario
from squall.scenario.models import Scenario


def scenario(**changes: Any) -> Scenario:
    exchange = {
        "kind": "state",
        "write": "{id} {key} {value}",
        "read": "{id} {key}",
        "correct": {"matches": "ok"},
    }
    return load_scenario({"target": "ws://a/", "exchange": exchange | changes}).scenario


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"read": None}, "needs the messages write and read"),
        ({"write": "{id} {key}"}, "neither {value}"),
        ({"read": "{key}"}, "read has no {id}"),
        ({"read": "{id}"}, "read has no {key}"),
        ({"read": "{id} {key} {value}"}, "{value} is not filled in for read"),
        ({"read": "{id} {key} {user}"}, "no data"),
        ({"correct": []}, "needs correct"),
        ({"health": "{id}"}, "health and healthy go together"),
        ({"script": "shop:Cart"}, "no use with a script"),
    ],
)
def test_a_mistake_is_named(changes: dict[str, Any], words: str) -> None:
    with pytest.raises(ScenarioError, match=words):
        scenario(**changes)


def test_messages_reach_the_workers_and_no_record() -> None:
    found = scenario(read={"id": "{id}", "key": "{key}", "token": "s3cret"})
    assert from_bytes(to_bytes(found)) == found
    assert "s3cret" not in f"{redacted(found)} {found!r}"
