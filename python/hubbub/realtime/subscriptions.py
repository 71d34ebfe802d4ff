"""Subscribes to open rooms, and subscribes again on every new link."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from ..models import Json
from .connection import Connection
from .credentials import TokenCallback, call_token_callback
from .delivery import Delivery
from .errors import RealtimeError
from .link import Link
from .models import Notice, Retrying

ViewerToken = str | TokenCallback | None


@dataclass(frozen=True, slots=True)
class Options:
    token: ViewerToken = field(repr=False)
    wants_reactions: bool


class Subscriptions:
    """Each subscription has a task that restores it when its link closes."""

    def __init__(
        self,
        connection: Connection,
        delivery: Delivery,
        on_subscribed: Callable[[Json, bool], None],
        on_ended: Callable[[str], None],
        notify: Callable[[Notice], None],
        token_timeout: float,
    ) -> None:
        self._connection = connection
        self._delivery = delivery
        self._on_subscribed = on_subscribed
        self._on_ended = on_ended
        self._notify = notify
        self._token_timeout = token_timeout
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._options: dict[str, Options] = {}
        # One request at a time, because a refused first `subscribe` closes an anonymous connection.
        self._lock = asyncio.Lock()

    def __contains__(self, room: str) -> bool:
        return room in self._tasks

    async def add(self, target: Json, options: Options) -> Json:
        """Subscribe to the `room` or `name` in `target`, and return the `snapshot` frame."""
        connection = self._connection
        connection.viewers += 1
        connection.changed.notify()
        try:
            return await connection.call(
                partial(self._attempt, target, options), lambda link: link is not None and (link.is_ready or connection.is_anonymous)
            )
        finally:
            connection.viewers -= 1

    async def replay(self, link: Link, room: str) -> None:
        """Make one attempt to subscribe again from the room's position. A failure does not end the subscription."""
        if (options := self._options.get(room)) is None:
            return
        value = await self._token_value(options.token)
        async with self._lock:
            if room in self._tasks:
                request = {"room": room, "after": self._delivery.viewer_position(room), "token": value}
                await self._connection.request(link, "subscribe", request, lambda frame, _: self._established(options, link, frame, False))

    def renew(self, room: str) -> None:
        """Replace the room's viewer token before it expires, if a callback supplies it."""
        if (options := self._options.get(room)) and callable(options.token):
            self._connection.renew(partial(self._token_value, options.token), room)

    async def remove(self, room: str) -> None:
        if room not in self._tasks:
            return
        self.end(room)
        # The lock lets a `subscribe` in flight go first. A closed link has no subscriptions, so the request needs no retry.
        async with self._lock:
            if (link := self._connection.link) and link.is_ready and room not in self._tasks:
                with suppress(RealtimeError):
                    await self._connection.request(link, "unsubscribe", {"room": room})

    def end(self, room: str, reason: str | None = None) -> None:
        """Stop delivering and restoring. `reason` is None if the application asked for it."""
        if task := self._tasks.pop(room, None):
            task.cancel()
            self._connection.viewers -= 1
            del self._options[room]
            self._delivery.unsubscribed(room, reason)
            self._on_ended(room)
            self._connection.changed.notify()

    async def _token_value(self, token: ViewerToken) -> str | None:
        return await call_token_callback(token, self._token_timeout) if callable(token) else token

    async def _attempt(self, target: Json, options: Options, link: Link) -> Json:
        try:
            value = await self._token_value(options.token)
            async with self._lock:
                request = {**target, "token": value}
                return await self._connection.request(link, "subscribe", request, partial(self._established, options, link))
        except RealtimeError as error:
            if callable(options.token) and error.code in ("token_callback", "unauthenticated", "token_expired"):
                error.temporary = True
                self._notify(Retrying(error))
            raise

    def _established(self, options: Options, link: Link, frame: Json, is_wanted: bool) -> None:
        room = frame["room"]
        if not is_wanted and room not in self._tasks:
            return link.request("unsubscribe", {"room": room}, lambda _: None)
        self._on_subscribed(frame, options.wants_reactions)
        if previous := self._tasks.get(room):
            previous.cancel()
        else:
            self._connection.viewers += 1
        self._options[room] = options
        self._tasks[room] = self._connection.spawn(self._restore(room, options, link))
        self._connection.changed.notify()

    async def _restore(self, room: str, options: Options, link: Link) -> None:
        await link.closed.wait()
        try:
            await self.add({"room": room, "after": self._delivery.viewer_position(room)}, options)
        except RealtimeError as error:
            self.end(room, error.code)
