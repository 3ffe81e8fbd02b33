"""The payload of a frame: one byte for its kind, then the record in MessagePack, compressed if that saves space.

Most of a payload are histograms of thousands of values. Their bytes are small numbers with few repetitions, so deflate
uses Huffman codes only: for a second of 10,000 messages it takes the same 50 µs as level 1, with the same size for one
type and a fifth less for several; level 6 takes 380 µs.

The reader ignores unknown kinds, so kinds may be added within a format version.
"""

from __future__ import annotations

import zlib
from collections.abc import Mapping, Sequence
from enum import IntEnum
from pathlib import Path
from typing import Any, TypeVar

import msgspec

from squall.errors import FormatError, StoreError
from squall.record.failures import Failure, SentSecond, StreamFailures
from squall.record.run import Freeze, RunHeader
from squall.record.snapshots import (
    CheckCell,
    ConnectionCell,
    Endpoint,
    Event,
    Interval,
    MessageCell,
    SparseHistogram,
    WorkerSample,
)


class Kind(IntEnum):
    """The kinds of frames. The numbers are part of the format."""

    HEADER = 1
    PHASE_BEGUN = 2
    PHASE_ENDED = 3
    INTERVAL = 4
    EVENT = 5
    VERDICT = 6
    END = 7
    RESOURCES = 8
    CHECK = 9
    RECONCILIATION = 10


class LogHeader(msgspec.Struct, frozen=True, kw_only=True):
    """The first frame: the run's header, and the columns of records that are stored by position."""

    header: RunHeader
    columns: dict[str, list[str]]


class PhaseEnd(msgspec.Struct, frozen=True, kw_only=True):
    """A phase that began in an earlier frame is over."""

    id: int
    end_ns: int
    freeze: Freeze | None = None


class End(msgspec.Struct, frozen=True, kw_only=True):
    """The last frame of a complete record; with its figures a list of runs need not read the rest."""

    at_ns: int
    intervals: int
    held_max: int


DEFLATED = 0x80
DEFLATE_FROM_BYTES = 256
"""A smaller payload is an event or a quiet second, and is not compressed."""

_RAW = -zlib.MAX_WBITS  # no header, no checksum of its own: the frame has one
_ENCODER = msgspec.msgpack.Encoder()
_DECODERS: dict[type, msgspec.msgpack.Decoder[Any]] = {}
_Shape = TypeVar("_Shape")


def encode(kind: Kind, record: object) -> bytes:
    """The payload of a record."""
    body = _ENCODER.encode(record)
    if len(body) >= DEFLATE_FROM_BYTES:
        deflater = zlib.compressobj(1, zlib.DEFLATED, _RAW, zlib.DEF_MEM_LEVEL, zlib.Z_HUFFMAN_ONLY)
        deflated = deflater.compress(body) + deflater.flush()
        if len(deflated) < len(body):
            return bytes((kind | DEFLATED,)) + deflated
    return bytes((kind,)) + body


def kind_of(payload: bytes) -> int:
    """The number of the payload's kind, known or not; 0 for an empty payload."""
    return payload[0] & ~DEFLATED if payload else 0


def decode(payload: bytes, shape: type[_Shape]) -> _Shape:
    """The record in a payload, which must have this shape.

    Raises:
        StoreError: the payload is undamaged, but has another shape: not written by squall.
    """
    body = memoryview(payload)[1:]
    try:
        return _decoder(shape).decode(zlib.decompress(body, _RAW) if payload[0] & DEFLATED else body)
    except (msgspec.DecodeError, zlib.error, IndexError) as error:
        raise StoreError(f"a frame that should hold a {shape.__name__} does not: {error}") from error


def _decoder(shape: type[_Shape]) -> msgspec.msgpack.Decoder[_Shape]:
    """The decoder of a shape, created once because that is slow."""
    decoder = _DECODERS.get(shape)
    if decoder is None:
        decoder = _DECODERS[shape] = msgspec.msgpack.Decoder(shape)
    return decoder


_STORED_NAMES = {Endpoint: "Place", Failure: "Trouble", StreamFailures: "StreamTrouble"}
"""Records whose name in the format is not that of their class."""

COLUMNS: dict[str, list[str]] = {
    _STORED_NAMES.get(shape, shape.__name__): list(shape.__struct_fields__)
    for shape in (
        Interval,
        MessageCell,
        ConnectionCell,
        WorkerSample,
        SparseHistogram,
        Endpoint,
        Event,
        Failure,
        CheckCell,
        StreamFailures,
        SentSecond,
    )
}
"""By the record's name, its fields in the order in which they are stored."""

ADDED = frozenset({"CheckCell", "StreamTrouble", "SentSecond"})
"""Records that were added to the format later: a log without their names has none."""


def check_columns(columns: Mapping[str, Sequence[str]], path: Path) -> None:
    """Make sure that the records of a log can be read by position.

    Raises:
        FormatError: a record's fields stand in another order than the one known here.
    """
    for name, known in COLUMNS.items():
        if name in ADDED and name not in columns:
            continue
        written = list(columns.get(name, ()))
        shared = min(len(written), len(known))
        if not written or written[:shared] != known[:shared]:
            raise FormatError(
                f"{path}: the fields of {name} are {', '.join(written) or 'not named'}; "
                f"this squall knows {', '.join(known)}",
                hint="read it with the squall that wrote it (its version is in run.json)",
            )
