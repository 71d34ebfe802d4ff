"""The public interface of the realtime client."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Mapping, Sequence, Sized
from typing import Self, cast
from urllib.parse import urlencode, urlsplit
from uuid import uuid7

from ..models import Json
from ..transport import encode_json
from .credentials import Authenticator, Credentials, TokenCallback, checked_id
from .delivery import PAGE_EVENTS
from .errors import RealtimeError
from .events import history_page
from .inbox import InboxPage, inbox_page
from .link import encode
from .models import (
    HistoryPage,
    MemberSignal,
    Message,
    Notice,
    PositionChanges,
    Positions,
    ReactorPage,
    RoomEvent,
    RoomSignal,
    RoomView,
    Sent,
    Subscription,
)
from .reactions import reactor_page
from .session import Session
from .stream import StreamWriter
from .subscriptions import Options

REQUEST_BYTES_MAX = 65_536 - 64
"""The server closes the connection on a larger frame. The margin is for `id` and `after`."""
REQUEST_DEPTH_MAX = 32
"""The server cannot read the `id` of a more deeply nested frame, so its error would not reach the caller."""


class RealtimeClient:
    """A connection as one user, bot or anonymous viewer. Use it once, with `async with`, in one event loop.

    Entering the block waits until the client is signed in, and raises `RealtimeError` if the credentials are refused. The client then
    reconnects and retries by itself, so methods wait through an outage; limit them with `asyncio.timeout`.

    Args:
        urls: The server's HTTP base URL, or several to choose from at random.
        credentials: How to sign in. Without any, the client can only subscribe to open rooms.
        positions: Where an earlier client stopped. By default, delivery starts with the messages posted after signing in.
        device: A UUID that identifies this installation of your program in the user's device list.
        queue_size: How many items may wait for `messages` or `events`, in all rooms together. Further ones stay on the server until
            there is space. Pages that are already being fetched can add up to 1,000.
        token_timeout: Seconds after which a token callback counts as failed.
    """

    def __init__(
        self,
        urls: str | Sequence[str],
        credentials: Credentials | None = None,
        *,
        positions: Positions | None = None,
        device: str | None = None,
        queue_size: int = 1000,
        token_timeout: float = 10,
    ) -> None:
        bases = [_checked_url(url) for url in ([urls] if isinstance(urls, str) else urls)]
        if not bases:
            raise ValueError("urls must not be empty")
        if queue_size < 1 or token_timeout <= 0:
            raise ValueError("queue_size and token_timeout must be positive")
        if positions:
            rooms = {checked_id(room, "each room in positions"): _checked_seq(seq, "a position") for room, seq in positions.rooms.items()}
            positions = Positions(positions.installation, rooms)
        authenticator = None if credentials is None else Authenticator(credentials, device, token_timeout)
        self._session = Session(bases, authenticator, positions, queue_size, token_timeout)
        self._connection = self._session.connection
        self._is_started = False

    async def __aenter__(self) -> Self:
        if self._is_started or self._connection.error:
            raise RuntimeError("a RealtimeClient can be used only once")
        self._is_started = True
        self._connection.spawn(self._connection.run())
        try:
            await self._connection.until(lambda: self._connection.is_anonymous or self.user)
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Disconnect and end all tasks, as leaving the `async with` block does. Iterators end, and waiting calls raise `closed`."""
        self._connection.stop(RealtimeError("the client is closed", "closed"))
        await self._connection.join()

    async def sign_out(self) -> None:
        """Close the client, and end this device's login and its pushes. It may need a new token, so call it before your own sign-out.

        Raises:
            RealtimeError: The login may still be valid. If the error is temporary, call this again.
        """
        await self.close()
        await self._connection.sign_out()

    @property
    def user(self) -> str | None:
        """The signed-in user's id, or None if anonymous or not yet connected."""
        return self._session.delivery.user

    @property
    def positions(self) -> Positions | None:
        """The position after the last item taken from `messages` or `events`, in each room of which the user is a member.

        It is None until the client has signed in, unless you passed positions.
        """
        return self._session.delivery.positions()

    def take_position_changes(self) -> PositionChanges | None:
        """Return what has changed in `positions` since the last call, at a cost that does not grow with the rooms.

        The first call returns all rooms. The result is None as long as `positions` is.
        """
        return self._session.delivery.take_position_changes()

    def messages(self) -> AsyncIterator[Message]:
        """Iterate over the new messages of all rooms, including your own: each once, and in order within its room.

        All iterators share one queue. If the client stops by itself, they yield what is queued and then raise `RealtimeError`.
        """
        self._session.delivery.select(changes=False)
        return cast(AsyncIterator[Message], _Stream(self._session, self._session.delivery.queue, self._take_event))

    def events(self) -> AsyncIterator[RoomEvent]:
        """Iterate like `messages`, over the messages and also their edits, deletions and reactions.

        A client uses either this or `messages`. Calling the other one raises `RuntimeError`. In a room that the user only subscribes to,
        reactions arrive as totals in `views` instead, unless you subscribe with `reaction_events`.
        """
        self._session.delivery.select(changes=True)
        return _Stream(self._session, self._session.delivery.queue, self._take_event)

    def notices(self) -> AsyncIterator[Notice]:
        """Iterate over button clicks, typing, read markers, closed rooms, refusals and retried failures. Only the latest 1,000 are kept."""
        return _Stream(self._session, self._session.notices, self._session.notices.popleft)

    def view(self, room: str) -> RoomView | None:
        """Return a subscribed room's pins, reaction totals and viewer count. It is None without a subscription."""
        return self._session.views.get(checked_id(room, "room"))

    def views(self) -> AsyncIterator[RoomView]:
        """Iterate over the states of subscribed rooms as they change. A slow reader skips to the latest state of each room."""
        return _Stream(self._session, self._session.views.changed, self._session.views.take)

    def signals(self) -> AsyncIterator[RoomSignal]:
        """Iterate over the backend's signals and floating reactions. They are never replayed, and only the latest 1,000 are kept."""
        return _Stream(self._session, self._session.signals, self._session.signals.popleft)

    def member_signals(self) -> AsyncIterator[MemberSignal]:
        """Iterate over the signals of members' other connections. They are never replayed, and only the latest 1,000 are kept."""
        return _Stream(self._session, self._session.member_signals, self._session.member_signals.popleft)

    async def send(self, room: str, text: str, *, reply: int | None = None, thread: int | None = None, custom: Json | None = None) -> Sent:
        """Post a message exactly once, and return when it is stored. Calls for one room are stored in the order in which they start.

        A cancelled call posts nothing unless its request has already left.

        Args:
            room: The room's id.
            text: Markdown of up to 16 KiB. It may be empty if there is `custom` data.
            reply: The `seq` of the message to answer.
            thread: The `seq` of a thread's first message.
            custom: Your own data, as a JSON object.

        Raises:
            RealtimeError: The server refused the message. After `expired_id`, or if the client stops, it may have been stored.
            ValueError: JSON cannot hold an argument, such as NaN or a lone surrogate.
        """
        self._require_user()
        fields = {"text": text, "reply": reply, "thread": None if thread is None else {"root": thread}, "custom": custom}
        frame = _checked_frame("post", {"room": checked_id(room, "room"), "cmid": str(uuid7()), **fields})
        # Decoding copies `custom`, so that a retry is identical even if the caller changes it.
        return await self._session.post(json.loads(frame)["post"])

    def stream(self, room: str, *, reply: int | None = None, thread: int | None = None, key: str | None = None) -> StreamWriter:
        """Stream a message as a bot: `async with client.stream(room) as stream`.

        Args:
            room: The room's id.
            reply: The `seq` of the message to answer.
            thread: The `seq` of a thread's first message.
            key: Streams with the same key store one message. Derive it from the question to answer only once.
        """
        self._require_user()
        room = checked_id(room, "room")

        async def call(request: Json) -> Json:
            body = {"room": room, "service": "streams", "data": json.dumps(request, ensure_ascii=False, allow_nan=False)}
            _checked_frame("rpc", body)
            status: Json = json.loads((await self._session.request("rpc", body))["data"])
            return status

        return StreamWriter(call, {"key": key, "reply": reply, "thread": None if thread is None else {"root": thread}})

    async def history(self, room: str, *, before: int | None = None, limit: int = 50) -> HistoryPage:
        """Return the latest `limit` messages, or those below the seq `before`. Each request for up to 200 counts towards the rate limit."""
        if limit < 1:
            raise ValueError("limit must be positive")
        room, page = checked_id(room, "room"), HistoryPage((), None if before is None else _checked_seq(before, "before"), {})
        while len(page.messages) < limit:
            request = {"room": room, "before": page.before, "limit": min(limit - len(page.messages), PAGE_EVENTS), "totals": True}
            frame = await self._session.request("messages", request)
            if "totals" in frame:
                self._session.update_view("viewer_page", frame)
            older = history_page(frame, self.user)
            page = HistoryPage(older.messages + page.messages, older.before, {**older.authors, **page.authors})
            if page.before is None:
                break
        return page

    async def reactors(self, room: str, seq: int, *, emoji: str | None = None, cursor: str | None = None, limit: int = 50) -> ReactorPage:
        """Return a page of up to 200 of the users who have reacted to the message at `seq`, or of those who did with `emoji`."""
        self._require_user()
        path = f"/v1/rooms/{checked_id(room, 'room')}/messages/{_checked_seq(seq, 'seq')}/reactions"
        query = {"emoji": emoji, "cursor": cursor, "limit": limit}
        given = urlencode({name: value for name, value in query.items() if value is not None})
        with self._connection.urgent():
            return reactor_page(await self._connection.get(f"{path}?{given}"))

    async def inbox(self, *, cursor: str | None = None, limit: int = 50, unread: bool = False) -> InboxPage:
        """Return a page of up to 200 of the user's rooms by recent activity. With `unread`, only rooms with unread messages are listed."""
        self._require_user()
        query = urlencode({"cursor": cursor or "", "limit": limit, "unread": json.dumps(bool(unread))})
        with self._connection.urgent():
            return inbox_page(await self._connection.get(f"/v1/inbox?{query}"))

    async def typing(self, room: str, on: bool = True) -> None:
        """Show or clear the typing indicator. It expires after 5 s, so repeat it every 3 s. While offline, nothing is sent."""
        self._require_user()
        body = {"room": checked_id(room, "room"), "on": bool(on)}
        if (link := self._connection.link) and link.is_ready:
            link.send("typing", body)

    async def signal(self, room: str, kind: str, data: str = "") -> bool:
        """Send a `kind` of up to 80 bytes and its `data`, 4 KiB in all, to the room's other connections without storing it.

        Signals to one room keep their order. While offline, nothing is sent and the result is False. A refusal is a `Refused` notice.
        """
        self._require_user()
        if not isinstance(kind, str) or not isinstance(data, str):
            raise TypeError("kind and data must be strings; encode other data with json.dumps")
        body = {"room": checked_id(room, "room"), "kind": kind, "data": data}
        _checked_frame("signal", body)
        if not ((link := self._connection.link) and link.is_ready):
            return False
        link.send("signal", body)
        return True

    async def send_floating_reactions(self, room: str, counts: Mapping[str, int]) -> bool:
        """Show up to 10 reactions, as counts by emoji, without storing them. Add up the user's taps, and call it at most every 500 ms.

        It makes one attempt, and returns False if the client is offline or the server is busy or limits the rate.
        """
        self._require_user()
        body = {"room": checked_id(room, "room"), "service": "floating_reactions", "data": encode_json({"counts": dict(counts)}).decode()}
        _checked_frame("rpc", body)
        if not ((link := self._connection.link) and link.is_ready):
            return False
        try:
            await self._connection.request(link, "rpc", body)
        except RealtimeError as error:
            if not error.temporary:
                raise
            return False
        return True

    async def mark_read(self, message: Message | Sent) -> None:
        """Move the user's read marker forward to this message."""
        self._require_user()
        marker = {"room": message.room, "seq": message.seq, "ordinal": message.ordinal}
        await self._session.request("read", marker)
        self._session.delivery.marked_read(marker)

    async def subscribe(
        self,
        room: str | None = None,
        *,
        name: str | None = None,
        token: str | TokenCallback | None = None,
        workspace: str | None = None,
        reaction_events: bool = False,
    ) -> Subscription:
        """Follow an open room without joining it. Its later messages arrive through `messages`, also across reconnects.

        Args:
            room: The room's id.
            name: The room's `external_id`, instead of `room`.
            token: A viewer token. The subscription ends when it expires, unless you pass a function that fetches a new one.
            workspace: The external id of the tenant in which to look for `name`.
            reaction_events: Also deliver each `Reaction` through `events`. They are read from history, which a busy room can outpace.
        """
        if (room is None) == (name is None):
            raise ValueError("pass either room or name")
        if workspace is not None:
            if name is None:
                raise ValueError("workspace needs name")
            name = f"{workspace}\n{name}"
        target = {"name": name} if room is None else {"room": checked_id(room, "room")}
        _checked_frame("subscribe", {**target, "token": None if callable(token) else token})
        with self._connection.urgent():
            frame = await self._session.subscriptions.add(target, Options(token, reaction_events))
        return Subscription(frame["room"], history_page(frame, self.user))

    async def unsubscribe(self, room: str) -> None:
        """Stop following an open room. Messages that are already queued are still delivered."""
        await self._session.subscriptions.remove(checked_id(room, "room"))

    def _take_event(self) -> RoomEvent:
        self._connection.wake()
        return self._session.delivery.take()

    def _require_user(self) -> None:
        if self._connection.error:
            raise self._connection.error
        if self._connection.is_anonymous:
            raise RealtimeError("an anonymous client can only read; pass credentials", "unauthenticated")


class _Stream[T](AsyncIterator[T]):
    """Unlike a generator, this iterator stays usable and loses nothing when a wait for its next item is cancelled."""

    def __init__(self, session: Session, queue: Sized, take: Callable[[], T]) -> None:
        self._session = session
        self._queue = queue
        self._take = take

    async def __anext__(self) -> T:
        connection = self._session.connection
        # A consumer that never suspends would starve the heartbeat while the queue has items.
        await asyncio.sleep(0)
        await self._session.has_output.until(lambda: self._queue or connection.error)
        if connection.error and connection.error.code == "closed":
            raise StopAsyncIteration
        if connection.error and not self._queue:
            raise connection.error
        return self._take()


def _checked_url(url: str) -> str:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0 or parts.username or parts.query or parts.fragment:
        raise ValueError("each URL must be an HTTP base URL, such as https://chat.example.org")
    return parts.geturl().rstrip("/")


def _checked_seq(seq: int, name: str) -> int:
    if type(seq) is not int or not 0 <= seq < 2**53:
        raise ValueError(f"{name} must be an integer from 0 to 2**53")
    return seq


def _is_deeper(value: object, levels: int) -> bool:
    if not isinstance(value, dict | list | tuple):
        return False
    return levels == 0 or any(_is_deeper(item, levels - 1) for item in (value.values() if isinstance(value, dict) else value))


def _checked_frame(kind: str, body: Json) -> bytes:
    if _is_deeper({kind: body}, REQUEST_DEPTH_MAX):
        raise RealtimeError("the request is nested too deeply", "bad_request")
    frame = encode(kind, body)
    if len(frame) > REQUEST_BYTES_MAX:
        raise RealtimeError("the request exceeds 64 KiB", "too_long")
    return frame
