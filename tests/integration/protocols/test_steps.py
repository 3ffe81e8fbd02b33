"""Steps in whole runs, compared with what the service saw. It echoes all JSON without an `op`."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from integration.protocols.results import Run, failures
from oracle.obedient import Obedient, obedient

STEPS = "exchange:\n  kind: steps\n  steps:"


@pytest.fixture
def service() -> Iterator[Obedient]:
    with obedient() as running:
        yield running


def test_captured_values_fill_messages_conditions_and_the_next_connection(
    run: Run, service: Obedient, tmp_path: Path
) -> None:
    steps = """
    - send: {rooms: [7, true], shard: 'a/"b', note: key=hush99}
      expect: {field: rooms, exists: yes}
      capture: {room: rooms.0, all: rooms, shard: shard, key: '/key=(\\w+)/'}
    - send: {to: "{room}", all: "{all}", text: "{shard} {all} {{room}}", n: "{seq}"}
    - {name: heard, expect: [{field: to, equals: "{room}"}, {matches: '"n":{seq}'}]}
    - {send: {op: bye, do: drop}, expect: {equals: nothing}}
  variables: {shard: any}
opening: [{send: first, expect: {equals: first}}]
target: {headers: {X-Key: "k{key}"}}
load: {reconnect: {backoff: 10ms, backoff_max: 100ms}}
"""
    summary = run(STEPS + steps, service.url + "{shard}?room={room}")
    requests = [(each.path, each.headers["X-Key"]) for each in service.requests[:2]]
    assert requests == [("/any?room=", "k"), ("/a%2F%22b?room=7", "khush99")]
    assert service.echoed[0] == service.echoed[3] == "first"
    assert json.loads(service.echoed[2]) == {
        "to": 7,
        "all": [7, True],
        "text": 'a/"b [7,true] {room}',
        "n": 0,
    }
    assert (
        summary.users.actions["heard"].succeeded
        >= summary.users.asks["bye"].interrupted
        == service.did["bye"]
    )
    assert failures(summary) == {}
    assert [each for each in (tmp_path / "run").rglob("*.*") if b"hush99" in each.read_bytes()] == []


def test_repeats_pauses_and_weights(run: Run, service: Obedient) -> None:
    steps = """
    - {name: think, pause: {min: 100ms, max: 120ms}}
    - {name: ticks, steps: [{every: 100ms, repeat: 3, send: tick}]}
    - name: all
      steps:
        - repeat: 100
          choose:
            - {weight: 9, send: {op: read, id: "{id}"}, expect: {field: re, equals: "{id}"}}
            - {name: post, send: {op: write, id: "{seq}"}, expect: {field: re, equals: "{seq}"}}
"""
    users = run(STEPS + steps, service.url, users=2, hold=3).users
    reads, writes = users.asks["read"].succeeded, users.asks["post"].succeeded
    assert (reads, writes, reads + writes) == (service.did["read"], service.did["write"], 200)
    assert 10 <= writes <= 30
    assert service.echoed == ["tick"] * 6
    assert min(users.actions[name].service.p50 for name in ("think", "ticks")) >= 99


def test_each_failure_names_its_step_and_its_cause(run: Run, service: Obedient) -> None:
    steps = """
    - {on_failure: continue, send: {a: 1}, expect: {matches: a}, capture: {v: b.c}, repeat: 3}
    - {on_failure: continue, send: text, expect: {equals: text}, capture: {v: b}}
    - {on_failure: continue, send: text, expect: {equals: text}, capture: {v: '/(z)/'}}
    - {on_failure: continue, send: {a: "x\\r\\nB: c"}, expect: {matches: a}, capture: {v: a}}
    - {on_failure: continue, send: denied, expect: {equals: welcome}, refuse: {equals: denied}}
    - on_failure: continue
      steps: [{send: {a: 1}, expect: {matches: a}, correct: {field: a, equals: 2}}, {send: skipped}]
    - {on_failure: continue, send: {op: get, do: garbage}, expect: {field: re, exists: yes}, timeout: 1s}
target: {headers: {X-Key: "{v}"}}
"""
    summary = run(STEPS + steps, service.url, hold=3)
    assert failures(summary) == {
        "steps[0]: capture v: no value at b.c": 3,
        "steps[1]: capture v: the message is not JSON": 1,
        "steps[2]: capture v: its pattern is not found": 1,
        "steps[3]: capture v: a header takes printable ASCII only": 1,
        "steps[4]: refused": 1,
        "steps[5].steps[0]: wrong a": 1,
        "steps[6]: no reply to get within 1 s; a message arrived that is not JSON": 1,
    }
    assert (summary.users.asks["ask"].wrong, summary.users.asks["get"].failed) == (8, 1)
    assert len(service.requests) == 1
    assert "skipped" not in service.echoed


def test_by_default_a_failure_starts_the_user_again(run: Run, service: Obedient) -> None:
    steps = " [{send: {a: null}, expect: {matches: a}, capture: {v: a}}, {send: '{v}'}]"
    summary = run(STEPS + steps, service.url, hold=3)
    assert set(service.echoed) == {'{"a":null}'}
    assert summary.users.asks["ask"].wrong == len(service.echoed) >= 2
    assert list(failures(summary)) == ["steps[0]: capture v: no value at a"]
    assert summary.verdict.outcome == "failed"
