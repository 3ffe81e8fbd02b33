"""STOMP's frames."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from squall.protocols.stomp import FRAME_BYTES_MAX, Decoder, Frame, encode

TEXT = st.text("acn:\\\r\n é", max_size=5)
FRAMES = st.builds(Frame, st.just("MESSAGE"), st.dictionaries(TEXT, TEXT, max_size=3), st.binary())


@settings(derandomize=True)
@given(st.lists(FRAMES, max_size=4), st.sampled_from([b"", b"\n", b"\r\n\r\n"]), st.integers(1, 200))
def test_frames_are_read_however_they_are_split(frames: list[Frame], heartbeat: bytes, size: int) -> None:
    stream, decoder = b"".join(heartbeat + encode(each) for each in frames), Decoder()
    read = [each for at in range(0, len(stream), size) for each in decoder.feed(stream[at : at + size])]
    for each in read:
        each.headers.pop("content-length", None)
    assert read == frames


def test_headers_are_escaped_except_in_connect() -> None:
    assert (
        encode(Frame("SEND", {"a": ":\n"}, "é".encode()))
        == "SEND\na:\\c\\n\ncontent-length:2\n\né\0".encode()
    )
    assert encode(Frame("CONNECT", {"passcode": "a:\\"})) == b"CONNECT\npasscode:a:\\\n\n\0"
    with pytest.raises(ValueError, match="line break"):
        encode(Frame("CONNECT", {"login": "a\nb:c"}))


def test_crlf_a_repeated_header_and_no_length() -> None:
    (frame,) = Decoder().feed(b'MESSAGE\r\ndestination:a\r\ndestination:b\r\n\r\n{"n":1}\0')
    assert (frame.destination, frame.json) == ("a", {"n": 1})
    assert Frame("MESSAGE", body=b"\xff").json is None


@pytest.mark.parametrize(
    ("start", "size"),
    [(b'{"a":1}', 0), (b"o", 0), (b"MESSAGE\ncontent-length:1\n\n", 2), (b"MESSAGE\n\n", FRAME_BYTES_MAX)],
)
def test_other_bytes_are_refused_and_it_reads_on(start: bytes, size: int) -> None:
    decoder = Decoder()
    with pytest.raises(ValueError, match="STOMP frame"):
        decoder.feed(start + b"x" * size)
    assert decoder.feed(b"RECEIPT\n\n\0") == [Frame("RECEIPT")]
