"""What a service gets where a scenario has placeholders: the values of each session's row, everywhere alike."""

from __future__ import annotations

import base64
import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from oracle.bad_servers import honest, wrong_subprotocol
from oracle.peer import BadServer
from squall_run import Ran, run_squall

PEOPLE = "user,access token,room\nada,t1-secret,a/b c\nbob,t2-secret,ü?&\n"
FLAGS = (
    "--ramp",
    "constant",
    "--ramp-up",
    "0",
    "-d",
    "300ms",
    "--ramp-down",
    "0",
    "--no-html",
    "--workers",
    "1",
)


@pytest.fixture
def people(tmp_path: Path) -> str:
    file = tmp_path / "people.csv"
    file.write_text(PEOPLE, encoding="utf-8")
    return str(file)


def run(folder: Path, target: Any, *, connections: int = 1, **more: Any) -> Ran:
    return run_squall({"target": target, "load": {"connections": connections}, **more}, folder, *FLAGS)


def asked(server: BadServer, name: str) -> list[str]:
    """A header over all upgrade requests, sorted; `:first` is the request line."""
    return sorted(request.get(name, "") for request in server.seen.requests)


def left_in(ran: Ran, secrets: Iterable[str]) -> list[str]:
    """The secrets that a run shows or records."""
    files = [file.read_bytes().decode("latin-1") for file in ran.folder.rglob("*") if file.is_file()]
    text = "".join((ran.stdout, ran.stderr, *files))
    return [secret for secret in secrets if secret in text]


def test_each_session_has_its_own_row_in_every_part_of_the_request(people: str, tmp_path: Path) -> None:
    with wrong_subprotocol("bearer") as server:
        target = {
            "url": f"{server.url}rooms/{{room}}/x?who={{user}}&t={{access token}}",
            "headers": {"X-User": "{user}"},
            "subprotocols": ["bearer", "{access token}"],
        }
        ran = run(tmp_path, target, connections=2, data=people)
    assert ran.code == 0, ran.stderr
    assert asked(server, ":first") == [
        "GET /rooms/%C3%BC%3F%26/x?who=bob&t=t2-secret HTTP/1.1",
        "GET /rooms/a%2Fb%20c/x?who=ada&t=t1-secret HTTP/1.1",
    ]
    assert asked(server, "x-user") == ["ada", "bob"]
    assert asked(server, "sec-websocket-protocol") == ["bearer, t1-secret", "bearer, t2-secret"]
    assert left_in(ran, ["t1-secret", "t2-secret"]) == []


def test_messages_are_filled_from_columns_of_any_name_and_other_braces_stay(
    people: str, tmp_path: Path
) -> None:
    send = {"id": "{id}", "t": "{access token}", "q": "{ user { name } }", "json": {"a": {"b": 1}}}
    exchange = {"kind": "request", "send": send, "reply": {"field": "id"}}
    with honest() as server:
        ran = run(tmp_path, server.url, data=people, exchange=exchange)
    assert ran.code == 0, ran.stderr
    sent = json.loads(server.seen.messages[0][1])
    assert sent == send | {"id": sent["id"], "t": "t1-secret"}


def test_user_and_password_of_the_url_are_sent_as_basic_authorization(people: str, tmp_path: Path) -> None:
    with honest() as server:
        url = server.url.replace("ws://", "ws://a%40b:p%3Ass-{access token}@")
        ran = run(tmp_path, url, data=people)
    assert ran.code == 0, ran.stderr
    scheme, _, encoded = asked(server, "authorization")[0].partition(" ")
    assert (scheme, base64.b64decode(encoded)) == ("Basic", b"a@b:p:ss-t1-secret")
    assert left_in(ran, ["t1-secret", "p%3Ass", "p:ss", encoded]) == []


def test_a_header_is_stronger_than_the_user_of_the_url(tmp_path: Path) -> None:
    with honest() as server:
        url = server.url.replace("ws://", "ws://ada:hunter2@")
        ran = run(tmp_path, {"url": url, "headers": {"authorization": "Bearer x"}})
    assert ran.code == 0, ran.stderr
    assert asked(server, "authorization") == ["Bearer x"]


@pytest.mark.parametrize(
    ("target", "words"),
    [
        (
            {"url": "ws://127.0.0.1:1/{rom}"},
            'no column called rom; its first line names 3 columns; did you mean "room"?',
        ),
        ({"url": "ws://127.0.0.1:1/?t={Access Token}"}, 'did you mean "access token"?'),
        ({"url": "ws://127.0.0.1:1/", "subprotocols": ["{usr}"]}, 'did you mean "user"?'),
        (
            {"url": "ws://127.0.0.1:1/", "subprotocols": ["{room}"]},
            "column room: a sub-protocol takes letters",
        ),
        ({"url": "ws://{user}.example/"}, "cannot be used in the host or port"),
    ],
)
def test_what_cannot_be_filled_is_refused_before_anything_is_sent(
    people: str, tmp_path: Path, target: dict[str, Any], words: str
) -> None:
    ran = run(tmp_path, target, data=people)
    assert ran.code == 104
    assert words in ran.stderr
    assert ran.summary is None
