"""The user that `benchmarks.users` measures. Its messages have about 128 bytes."""

from squall import User


class Chat(User):
    async def run(self) -> None:
        room = (await self.ask({"op": "login", "room": "lobby"}, op="login"))["room"]
        async for _ in self.every():
            message = {"op": "say", "id": self.new_id(), "room": room, "status": "ok", "text": "x" * 50}
            async with self.timed("say"):
                reply = await self.ask(message, id=self.last_id)
            if reply["status"] == "busy":
                await self.pause("5s")
