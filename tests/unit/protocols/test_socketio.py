"""Socket.IO's packets, compared with those of python-socketio."""

from __future__ import annotations

import contextlib
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from socketio import packet as theirs

from squall.protocols.socketio import Decoder, Packet, encode

VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-(2**53), 2**53) | st.text() | st.binary(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=4,
)


@settings(derandomize=True)
@given(
    st.text(), st.lists(VALUES, max_size=3), st.none() | st.integers(0, 10**9), st.sampled_from(["/", "/a-1"])
)
def test_both_sides_read_the_events_of_the_other(
    name: str, args: list[Any], number: int | None, space: str
) -> None:
    ours = Packet("event", name, tuple(args), number, space)
    text, attachments = encode(ours)
    read = theirs.Packet(encoded_packet=text.decode().removeprefix("4"))
    for each in attachments:
        read.add_attachment(each)
    assert (read.data, read.id, read.namespace or "/") == ([name, *args], number, space)

    written = theirs.Packet(theirs.EVENT, [name, *args], space, number).encode()
    first, *rest = written if isinstance(written, list) else [written]
    decoder = Decoder()
    results = [decoder.feed(f"4{first}".encode(), True), *(decoder.feed(each, False) for each in rest)]
    assert results == [*[[]] * len(rest), [ours]]


@pytest.mark.parametrize(
    ("text", "packet"),
    [
        (b"2", Packet("ping")),
        (b"40", Packet("connect")),
        (b'40/a,{"sid":"x"}', Packet("connect", args=({"sid": "x"},), namespace="/a")),
        (b"41/a,", Packet("disconnect", namespace="/a")),
        (b"430[]", Packet("ack", id=0)),
    ],
)
def test_other_packets(text: bytes, packet: Packet) -> None:
    assert (Decoder().feed(text, True), encode(packet)) == ([packet], (text, []))


@pytest.mark.parametrize("text", [b"", b"hello", b"42", b"42[]", b"42{}", b"42[", b"49", b'459999-["a"]'])
def test_other_text_is_refused(text: bytes) -> None:
    with pytest.raises(ValueError, match=r"packet|truncated|unpack"):
        Decoder().feed(text, True)


def test_attachments_must_match_their_placeholders() -> None:
    decoder = Decoder()
    decoder.feed(b'451-["a",{"_placeholder":true,"num":1}]', True)
    with pytest.raises(ValueError, match="names no attachment"):
        decoder.feed(b"x", False)
    with pytest.raises(ValueError, match="not a Socket"):
        decoder.feed(b"x", False)


@settings(derandomize=True)
@given(st.lists(st.tuples(st.text('0123456-/,[]"a'), st.booleans())))
def test_it_reads_on_after_any_input(messages: list[tuple[str, bool]]) -> None:
    decoder = Decoder()
    for text, is_text in messages:
        with contextlib.suppress(ValueError):
            decoder.feed(text.encode(), is_text)
    assert decoder.feed(b"2", True) == [Packet("ping")]
