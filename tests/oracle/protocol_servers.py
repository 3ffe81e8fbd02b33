"""Servers of other projects on one port: python-socketio at /socket.io/, Ariadne at /graphql, CoilMQ at /stomp.

CoilMQ speaks TCP, so bytes are passed between it and the WebSocket as they come. Each server counts what it did; a
GET of /did returns the counts and resets them. Shares no code with squall.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import socket
import sys
import threading
from collections import Counter
from collections.abc import AsyncIterator
from typing import Any

import ariadne
import socketio
import uvicorn
from ariadne.asgi import GraphQL
from ariadne.asgi.handlers import GraphQLTransportWSHandler
from coilmq.auth.simple import SimpleAuthenticator
from coilmq.queue import QueueManager
from coilmq.server.socket_server import ThreadedStompServer
from coilmq.store.memory import MemoryQueue
from coilmq.topic import TopicManager
from starlette.applications import Starlette
from starlette.responses import JSONResponse
from starlette.routing import Route, WebSocketRoute
from starlette.websockets import WebSocket, WebSocketDisconnect

DID: Counter[str] = Counter()


class Chat(socketio.AsyncNamespace):
    async def on_connect(self, _sid: str, _environ: Any, auth: Any = None) -> bool:
        DID["connect"] += 1
        return bool(auth and auth["token"])

    async def on_disconnect(self, _sid: str, reason: str) -> None:
        DID[reason] += 1

    async def on_join(self, sid: str, room: str) -> Any:
        await self.enter_room(sid, room)
        return {"room": room}

    async def on_say(self, sid: str, said: Any) -> Any:
        DID["say"] += 1
        if not said.get("lose"):
            await self.emit("said", said, room=said["room"], skip_sid=sid)
        return {"status": said.get("status", "ok")}

    async def on_reverse(self, _sid: str, content: Any) -> Any:
        return {"bytes": content["bytes"][::-1]}, 2

    async def on_quiz(self, sid: str) -> None:
        await self.emit("result", await self.call("question", 21, to=sid), to=sid)

    async def on_kick(self, sid: str) -> None:
        await self.disconnect(sid)


def graphql_app() -> GraphQL:
    mutation, subscription = ariadne.MutationType(), ariadne.SubscriptionType()

    @mutation.field("say")
    def say(*_: Any, text: str) -> Any:
        DID["say"] += 1
        return {"text": text or None}

    @subscription.source("count")
    async def count(*_: Any, to: int) -> AsyncIterator[int]:
        for number in range(to):
            yield number

    @subscription.source("online")
    async def online(*_: Any) -> AsyncIterator[int]:
        while True:
            yield 1
            await asyncio.sleep(0.05)

    for name in ("count", "online"):
        subscription.set_field(name, lambda value, *_, **__: value)
    types = """type Said { text: String! }  type Query { me: String }  type Mutation { say(text: String!): Said }
        type Subscription { count(to: Int!): Int, online: Int }"""
    handler = GraphQLTransportWSHandler(on_connect=lambda _, params: params["token"])
    return GraphQL(ariadne.make_executable_schema(types, mutation, subscription), websocket_handler=handler)


async def to_broker(websocket: WebSocket) -> None:
    await websocket.accept(websocket.scope["subprotocols"][0])
    reader, writer = await asyncio.open_connection(*websocket.app.state.broker)

    async def back() -> None:
        with contextlib.suppress(WebSocketDisconnect, RuntimeError):
            while content := await reader.read(100):  # frames are split and joined
                await websocket.send_bytes(content)
            await websocket.close()

    task = asyncio.ensure_future(back())
    while (message := await websocket.receive())["type"] == "websocket.receive":
        content = message.get("bytes") or message["text"].encode()
        DID[content.partition(b"\n")[0].decode() or "heartbeat"] += 1
        writer.write(content.lstrip(b"\n"))  # CoilMQ reads no frame after a heartbeat
    task.cancel()
    writer.close()


def did(_request: Any) -> JSONResponse:
    response = JSONResponse(DID)
    DID.clear()
    return response


def main() -> None:
    logging.disable()
    socket.getfqdn = lambda: "broker"  # CoilMQ's only virtual host
    broker = ThreadedStompServer(
        ("127.0.0.1", 0),
        authenticator=SimpleAuthenticator({"guest": "guest"}),
        queue_manager=QueueManager(MemoryQueue()),
        topic_manager=TopicManager(),
    )
    broker.daemon_threads = True
    routes = [
        WebSocketRoute("/graphql", graphql_app()),
        WebSocketRoute("/stomp", to_broker),
        Route("/did", did),
    ]
    others = Starlette(routes=routes)
    others.state.broker = broker.server_address
    sio = socketio.AsyncServer(async_mode="asgi", ping_interval=0.2)
    sio.register_namespace(Chat("/chat"))
    server = uvicorn.Server(uvicorn.Config(socketio.ASGIApp(sio, others), ws="wsproto"))
    listener = socket.create_server(("127.0.0.1", 0))
    server.config.load()
    threading.Thread(target=broker.serve_forever, daemon=True).start()
    threading.Thread(target=server.run, args=([listener],), daemon=True).start()
    print(json.dumps({"port": listener.getsockname()[1]}), flush=True)
    sys.stdin.read()
    print(json.dumps(DID), flush=True)


if __name__ == "__main__":
    main()
