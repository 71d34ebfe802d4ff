"""Connects the pure delivery and outbox to the connection and to the tasks that wait for them."""

import asyncio
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

from ..models import Json
from .connection import LOGGER, Connection, Signal
from .credentials import Authenticator
from .delivery import Delivery, Replay
from .errors import RealtimeError
from .events import notices_of, signal_of
from .link import Link
from .models import InstallationChanged, MemberSignal, Notice, Positions, Retrying, RoomSignal, Sent
from .outbox import Outbox, Post
from .subscriptions import Subscriptions
from .views import Views

NOTICES_MAX = 1000


class Session:
    """The state of one client, which outlives its links."""

    def __init__(
        self, urls: Sequence[str], authenticator: Authenticator | None, saved: Positions | None, queue_size: int, token_timeout: float
    ) -> None:
        self.notices: deque[Notice] = deque(maxlen=NOTICES_MAX)
        self.signals: deque[RoomSignal] = deque(maxlen=NOTICES_MAX)
        self.member_signals: deque[MemberSignal] = deque(maxlen=NOTICES_MAX)
        self.views = Views()
        self.has_output = Signal()
        """Signals anything new for the application's iterators, and the end of the session."""
        self.delivery = Delivery(queue_size, self.notify, saved)
        self.connection = Connection(urls, authenticator, self)
        self.subscriptions = Subscriptions(self.connection, self.delivery, self._subscribed, self.views.remove, self.notify, token_timeout)
        self._outbox = Outbox(self.delivery.head)
        self._unsettled: set[Callable[[Sent | RealtimeError], None]] = set()

    async def post(self, request: Json) -> Sent:
        """Queue the post before the first suspension, so that concurrent calls keep their order."""
        if self.connection.error:
            raise self.connection.error
        future: asyncio.Future[Sent | RealtimeError] = asyncio.get_running_loop().create_future()
        post = Post(request, lambda outcome: None if future.done() else future.set_result(outcome))
        self._outbox.add(post)
        self._unsettled.add(post.settle)
        self.connection.wake()
        try:
            with self.connection.urgent():
                outcome = await future
        finally:
            self._unsettled.remove(post.settle)
            self._outbox.withdraw(post)
        if isinstance(outcome, RealtimeError):
            raise outcome
        return outcome

    async def request(self, kind: str, body: Json) -> Json:
        """Send an idempotent request about a room, once the room is accessible on the link."""
        connection, room = self.connection, body["room"]

        def is_usable(link: Link | None) -> bool:
            if connection.is_anonymous and room not in self.subscriptions:
                raise RealtimeError("an anonymous client must subscribe to the room first", "not_found")
            return link is not None and link.is_ready and self.delivery.head(room) is not None

        with connection.urgent():
            return await connection.call(lambda link: connection.request(link, kind, body), is_usable)

    def resume(self) -> list[Json]:
        return self.delivery.resume()

    def reject_largest_post(self) -> bool:
        return self._outbox.reject_largest()

    def receive(self, kind: str, frame: Json) -> None:
        self.delivery.receive(kind, frame, time.monotonic())
        self.update_view(kind, frame)
        if kind in ("event", "events"):
            self._received(frame["events"] if kind == "events" else [frame])
        elif kind == "unsubscribed":
            self.subscriptions.end(frame["room"], frame["reason"])
        elif kind == "token_expiring" and "room" in frame:
            self.subscriptions.renew(frame["room"])
        elif kind == "signal":
            self._signalled(signal_of(frame))
        elif kind == "ready" and (lost := self.delivery.lost_read_markers(frame["rooms"])):
            self.connection.spawn(self._send_read_markers(lost))
        for notice in notices_of(kind, frame, self.delivery.user):
            self.notify(notice)

    def update_view(self, kind: str, frame: Json) -> None:
        self.views.receive(kind, frame)
        if self.views.changed:
            self.has_output.notify()

    def pump(self, link: Link) -> None:
        now = time.monotonic()
        for request in self.delivery.fetches(now):
            if isinstance(request, Replay):
                self.connection.spawn(self._replay(link, request.room))
            else:
                link.request("history", {**request, "totals": True}, partial(self._fetched, request["room"]))
        for post in self._outbox.due(now):
            link.request("post", post.request, partial(self._answered, post))

    def notify(self, notice: Notice) -> None:
        if isinstance(notice, Retrying):
            LOGGER.warning("retrying: %s", notice.error)
        elif isinstance(notice, InstallationChanged):
            LOGGER.warning("the server's installation has changed; delivery restarts at the newest messages")
        self.notices.append(notice)
        self.has_output.notify()

    def disconnected(self) -> None:
        self.delivery.disconnected()

    def stopped(self, error: RealtimeError) -> None:
        for settle in self._unsettled:
            settle(error)
        self.has_output.notify()

    def _signalled(self, signal: RoomSignal | MemberSignal | None) -> None:
        if isinstance(signal, MemberSignal):
            self.member_signals.append(signal)
        elif signal:
            self.signals.append(signal)
        self.has_output.notify()

    def _fetched(self, room: str, reply: Json | RealtimeError) -> None:
        self.delivery.fetched(room, reply, time.monotonic())
        if not isinstance(reply, RealtimeError):
            self._received(reply["events"])

    async def _replay(self, link: Link, room: str) -> None:
        failure = None
        try:
            await self.subscriptions.replay(link, room)
        except RealtimeError as error:
            failure = error
        self.delivery.replayed(room, failure, time.monotonic())
        self.connection.wake()

    def _answered(self, post: Post, reply: Json | RealtimeError) -> None:
        self._outbox.answered(post, reply, time.monotonic())

    def _subscribed(self, frame: Json, wants_reactions: bool) -> None:
        self.delivery.subscribed(frame, time.monotonic(), wants_reactions=wants_reactions)
        self.views.subscribed(frame)
        self._received(frame["events"])

    def _received(self, events: list[Json]) -> None:
        for event in events:
            self._outbox.seen(event)
        self.has_output.notify()

    async def _send_read_markers(self, markers: list[Json]) -> None:
        for marker in markers:
            with suppress(RealtimeError):
                await self.request("read", marker)
