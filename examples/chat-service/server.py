"""A small chat service for the tutorial. Needs `pip install websockets`; start it with `python server.py [PORT]`."""

import asyncio
import contextlib
import json
import sys

from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed


async def chat(connection: ServerConnection) -> None:
    """A login assigns a room; a message to any other room is forbidden."""
    room = None
    with contextlib.suppress(ConnectionClosed):
        async for text in connection:
            match json.loads(text):
                case {"op": "login", "token": token} if token:
                    room = f"room-{connection.id.int % 10}"
                    reply = {"op": "welcome", "room": room}
                case {"op": "say", "id": message_id, "room": to} if room:
                    reply = {"re": message_id, "status": "ok" if to == room else "forbidden"}
                case _:
                    reply = {"op": "error"}
            await connection.send(json.dumps(reply))


async def main(port: str = "8765") -> None:
    """Serve until Ctrl-C."""
    async with serve(chat, "127.0.0.1", int(port)) as server:
        sys.stderr.write(f"ws://127.0.0.1:{server.sockets[0].getsockname()[1]}/\n")
        await server.serve_forever()


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main(*sys.argv[1:]))
