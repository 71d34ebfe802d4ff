"""Drives `hubbub.realtime` for the conformance suite: one JSON command per line in, one JSON object per line out."""

import asyncio
import json
import sys
from collections import defaultdict
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from urllib.request import urlopen

from hubbub.models import Json
from hubbub.realtime import (
    Credentials,
    Deletion,
    Edit,
    Message,
    Password,
    Positions,
    Reaction,
    ReadMarker,
    RealtimeClient,
    RealtimeError,
    Refused,
    RoomClosed,
    RoomEvent,
    Typing,
)


def write(line: Json) -> None:
    print(json.dumps(line), flush=True)


def describe(message: Message) -> Json:
    optional = {"custom": message.custom, "imported": message.imported, "silent": message.silent}
    fields = {"seq": message.seq, "user": message.user, "text": message.text, "at": message.at}
    return fields | {name: value for name, value in optional.items() if value}


def details_of(message: Message) -> Json:
    users = {emoji: total.users for emoji, total in message.reactions.items()}
    return {"edited": message.edited, "reactions": users, "counts": {emoji: total.count for emoji, total in message.reactions.items()}}


async def reactors_of(client: RealtimeClient, room: str, seq: int, emoji: str) -> list[str]:
    pages = [await client.reactors(room, seq, emoji=emoji, limit=10)]
    while cursor := pages[-1].cursor:
        pages.append(await client.reactors(room, seq, emoji=emoji, cursor=cursor, limit=10))
    return [each.user for page in pages for each in page.reactors]


def fetch_token(url: str) -> str:
    with urlopen(url) as response:
        return str(response.read().decode())


def credentials_of(command: Json) -> Credentials | None:
    if "password" in command:
        return Password(command["name"], command["password"])
    return partial(fetch_token, command["token_url"]) if "token_url" in command else None


class Driver:
    """One named client."""

    def __init__(self, command: Json, tasks: asyncio.TaskGroup) -> None:
        self.name = command["client"]
        positions = Positions(**command["positions"]) if "positions" in command else None
        self.client = RealtimeClient(command["urls"], credentials_of(command), positions=positions)
        self.has_changes = bool(command.get("changes"))
        self.received: dict[tuple[str, int], Message] = {}
        self.tasks = tasks

    async def execute(self, command: Json) -> None:
        try:
            write({"id": command["id"], "ok": await self.result(command)})
        except RealtimeError as error:
            write({"id": command["id"], "error": {"code": error.code}})

    async def result(self, command: Json) -> Json:
        client = self.client
        match command["op"]:
            case "start":
                await client.__aenter__()
                self.tasks.create_task(self.report_events(client.events() if self.has_changes else client.messages()))
                self.tasks.create_task(self.report_notices())
                self.tasks.create_task(self.report_member_signals())
                self.tasks.create_task(self.report_backend_signals())
                return {"user": client.user} if client.user else {}
            case "send":
                return {"seq": (await client.send(command["room"], command["text"], custom=command.get("custom"))).seq}
            case "signal":
                return {"sent": await client.signal(command["room"], command["kind"], command["data"])}
            case "history":
                page = await client.history(command["room"], before=command.get("before"), limit=command["limit"])
                messages = [describe(each) | (details_of(each) if command.get("details") else {}) for each in page.messages]
                return {"messages": messages, "before": page.before}
            case "reactors":
                return {"users": await reactors_of(client, command["room"], command["seq"], command["emoji"])}
            case "positions":
                assert client.positions
                return {"positions": asdict(client.positions)}
            case "subscribe":
                room, name, token = map(command.get, ("room", "name", "token"))
                if "token_url" in command:
                    token = partial(fetch_token, command["token_url"])
                return {"room": (await client.subscribe(room, name=name, token=token, reaction_events=self.has_changes)).room}
            case "typing":
                await client.typing(command["room"], command["on"])
            case "read":
                await client.mark_read(self.received[command["room"], command["seq"]])
            case "unsubscribe":
                await client.unsubscribe(command["room"])
            case "stop":
                await client.close()
            case unknown:
                raise ValueError(f"unknown op {unknown}")
        return {}

    def report(self, event: str, **fields: object) -> None:
        write({"client": self.name, "event": event, **fields})

    async def report_events(self, events: AsyncIterator[RoomEvent]) -> None:
        try:
            async for event in events:
                report = partial(self.report, room=event.room, seq=event.seq, user=event.user, at=event.at)
                match event:
                    case Message():
                        self.received[event.room, event.seq] = event
                        report("message", **describe(event))
                    case Edit(text=str()):
                        report("edit", target=event.target, text=event.text)
                    case Edit(custom=dict()):
                        report("edit_custom", target=event.target, custom=event.custom)
                    case Deletion():
                        report("delete", target=event.target)
                    case Reaction():
                        report("react", target=event.target, emoji=event.emoji, on=event.on)
        except RealtimeError as error:
            self.report("closed", code=error.code)

    async def report_member_signals(self) -> None:
        with suppress(RealtimeError):
            async for signal in self.client.member_signals():
                self.report("signal", room=signal.room, user=signal.user, kind=signal.kind, data=signal.data)

    async def report_backend_signals(self) -> None:
        with suppress(RealtimeError):
            async for signal in self.client.signals():
                self.report("signal", room=signal.room, user=None, kind=signal.kind, data=signal.data)

    async def report_notices(self) -> None:
        typing: defaultdict[str, set[str]] = defaultdict(set)
        with suppress(RealtimeError):
            async for notice in self.client.notices():
                match notice:
                    case ReadMarker(room, user, seq):
                        self.report("read", room=room, user=user, seq=seq)
                    case RoomClosed(room, _, "removed"):
                        self.report("removed", room=room)
                    case Refused(error):
                        self.report("refused", code=error.code)
                    case Typing(room, users):
                        for user in typing[room] ^ set(users):
                            self.report("typing", room=room, user=user, on=user in users)
                        typing[room] = set(users)


async def main() -> None:
    lines = asyncio.StreamReader(limit=1 << 24)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    drivers: dict[str, Driver] = {}
    async with asyncio.TaskGroup() as tasks:
        async for line in lines:
            command = json.loads(line)
            if command["op"] == "start":
                drivers[command["client"]] = Driver(command, tasks)
            # Tasks start in the order of their creation, which keeps consecutive sends in order.
            tasks.create_task(drivers[command["client"]].execute(command))
        for driver in drivers.values():
            tasks.create_task(driver.client.close())


if __name__ == "__main__":
    asyncio.run(main())
