"""Transactions on the etcd member beside a node, through its JSON gateway: one connection, one request at a time."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping
from typing import Final

import msgspec

TIMEOUT_S: Final = 1.0
"""etcd's election timeout: a member that takes longer has probably lost its quorum."""


class EtcdError(Exception):
    """A transaction failed; its writes may still take effect."""


class NoLeaderError(EtcdError):
    """A transaction was refused; none of its writes takes effect."""


class _Pair(msgspec.Struct):
    key: bytes
    value: bytes


class _Range(msgspec.Struct, frozen=True):
    kvs: tuple[_Pair, ...] = ()


class _Response(msgspec.Struct):
    response_range: _Range = _Range()


class _Answer(msgspec.Struct):
    responses: tuple[_Response, ...] = ()


class EtcdClient:
    """A client of the member on this port of loopback."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._stream: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def commit(self, writes: Mapping[bytes, bytes], reads: Collection[bytes]) -> dict[bytes, bytes]:
        """Write, then read linearizably; returns the keys that exist. Needs a quorum. Raises `EtcdError`."""
        steps: list[object] = [{"request_put": {"key": key, "value": value}} for key, value in writes.items()]
        steps += [{"request_range": {"key": key}} for key in reads]
        # etcd would answer an empty transaction without a quorum.
        steps = steps or [{"request_range": {"key": b"quorum"}}]
        return await self._transact(steps, b"Grpc-Metadata-hasleader: true\r\n")

    async def read_stale(self, reads: Collection[bytes]) -> dict[bytes, bytes]:
        """Read the member's own copy (etcd's serializable read). Raises `EtcdError`."""
        return await self._transact(
            [{"request_range": {"key": key, "serializable": True}} for key in reads], b""
        )

    async def _transact(self, steps: list[object], headers: bytes) -> dict[bytes, bytes]:
        try:
            async with asyncio.timeout(TIMEOUT_S):
                is_ok, body = await self._post(msgspec.json.encode({"success": steps}), headers)
        except (OSError, EOFError, ValueError) as error:
            self._close()
            raise EtcdError from error
        if not is_ok:
            raise NoLeaderError if b"etcdserver: no leader" in body else EtcdError
        responses = msgspec.json.decode(body, type=_Answer).responses
        return {pair.key: pair.value for each in responses for pair in each.response_range.kvs}

    async def _post(self, body: bytes, headers: bytes) -> tuple[bool, bytes]:
        if self._stream is None:
            self._stream = await asyncio.open_connection("127.0.0.1", self._port)
        reader, writer = self._stream
        if writer.is_closing():
            raise ConnectionResetError
        request = b"POST /v3/kv/txn HTTP/1.1\r\nHost: 127.0.0.1\r\n%bContent-Length: %d\r\n\r\n%b"
        writer.write(request % (headers, len(body), body))
        head = (await reader.readuntil(b"\r\n\r\n")).lower()
        is_ok = head.startswith(b"http/1.1 200")
        if length := head.partition(b"\r\ncontent-length:")[2]:
            return is_ok, await reader.readexactly(int(length.split()[0]))
        chunks = []
        while size := int(await reader.readline(), 16):
            chunks.append((await reader.readexactly(size + 2))[:-2])
        while (await reader.readline()).strip():  # trailers
            pass
        return is_ok, b"".join(chunks)

    def _close(self) -> None:
        if self._stream is not None:
            self._stream[1].close()
            self._stream = None
