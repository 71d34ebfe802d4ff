"""One WebSocket: matches responses to requests, handles heartbeats and detects a silent server."""

import asyncio
import json
import logging
import math
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, partial
from itertools import count
from typing import Any

from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed
from websockets.typing import Subprotocol

from ..models import Json
from .errors import RealtimeError, error_of

TICK_S = 0.25
"""The resolution of retry delays and deadlines."""
SERVER_LEVEL_MIN = 6
"""The lowest protocol level of a server that the client connects to."""
QUIET_INTERVALS = 1.8
"""The server's heartbeat is overdue after this many times `heartbeat_ms`."""
PONG_TIMEOUT_S = 5
RESPONSE_TIMEOUT_S = 30
READY_TIMEOUT_S = 30
"""How long an open socket may take to become ready. A busy node queues a `hello` for up to 8 s, and then syncs its rooms."""
READY_TIMEOUT_MAX_S = 80
"""Above the server's own deadline of 70 s."""
STABLE_S = 10
"""A link that ends sooner, and has brought no event or page, does not reset the back-off."""
INCOMING_BYTES_MAX = 128 << 20
"""`ready` takes several megabytes for 10,000 rooms, more than the library's default limit."""

# At the debug level the library logs frames, which contain tokens and messages.
SOCKET_LOGGER = logging.getLogger("hubbub.realtime.websockets")
SOCKET_LOGGER.setLevel(logging.INFO)

OnReply = Callable[[Json | RealtimeError], None]


def encode(kind: str, body: Json) -> bytes:
    """Omit fields that are None. Raise ValueError or TypeError for a value that JSON in UTF-8 cannot hold."""
    fields = {name: value for name, value in body.items() if value is not None}
    return json.dumps({kind: fields}, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


@cache
def _tls_context() -> ssl.SSLContext:
    """Loading the system's certificates blocks the event loop, so reconnects share one context."""
    return ssl.create_default_context()


async def open_socket(url: str) -> ClientConnection:
    """Connect to the node at an HTTP base URL."""
    # `ssl=None` would refuse a redirect to TLS.
    tls: dict[str, Any] = {"ssl": _tls_context()} if url.startswith("https:") else {}
    return await connect(
        f"ws{url.removeprefix('http')}/v1/ws?level=5",
        subprotocols=[Subprotocol("hubbub.v1.json")],
        compression=None,
        ping_interval=None,
        close_timeout=1,
        max_size=INCOMING_BYTES_MAX,
        logger=SOCKET_LOGGER,
        **tls,
    )


@dataclass(frozen=True, slots=True)
class Pending:
    kind: str
    on_reply: OnReply
    deadline: float


class Link:
    """Callbacks run in the order of the frames, before the next frame is read. They must not block."""

    def __init__(
        self,
        socket: ClientConnection,
        on_frame: Callable[[str, Json], None],
        pump: Callable[[Link], None],
        ready_timeout: float = READY_TIMEOUT_S,
    ) -> None:
        """`on_frame` gets every frame that is not a response. `pump` sends the requests that are due, once the link is ready."""
        self.is_ready = False
        """The server has accepted `hello`, or an anonymous connection's first `subscribe`."""
        self.was_served = False
        """The link became ready, or a request got a final answer. Either shows that the node works."""
        self.retry_after = 0.0
        """The delay that the server asked for when it refused the link."""
        self.has_timed_out = False
        self.closed = asyncio.Event()
        self.wake = asyncio.Event()
        """Set it to run `pump` before the next tick."""
        self._socket = socket
        self._on_frame = on_frame
        self._pump = pump
        self._outgoing: asyncio.Queue[bytes] = asyncio.Queue()
        self._ids = count(1)
        self._pending: dict[int, Pending] = {}
        self._subscribing: dict[str, int] = {}
        self._heartbeat_s = 0.0
        self._stable_at = math.inf
        self._sent_at = self._received_at = time.monotonic()
        self._silence_deadline = time.monotonic() + ready_timeout

    @property
    def was_useful(self) -> bool:
        return time.monotonic() >= self._stable_at

    def send(self, kind: str, body: Json) -> None:
        self._outgoing.put_nowait(encode(kind, body))
        self._sent_at = time.monotonic()

    def request(self, kind: str, body: Json, on_reply: OnReply) -> None:
        """Call `on_reply` once: with the response, or with `offline` if the link closes first. `subscribe` yields its `snapshot`."""
        if self.closed.is_set():
            return on_reply(RealtimeError("the connection closed"))
        if "totals" in body:
            on_reply = partial(self._repeat_without_totals, kind, body, on_reply)
        number = next(self._ids)
        self.send(kind, {**body, "id": number})
        self._pending[number] = Pending(kind, on_reply, time.monotonic() + RESPONSE_TIMEOUT_S)

    def _repeat_without_totals(self, kind: str, body: Json, on_reply: OnReply, reply: Json | RealtimeError) -> None:
        """A 0.6.0 node refuses the field `totals`, and sends single reactions without it."""
        if isinstance(reply, RealtimeError) and reply.code == "bad_request":
            self.request(kind, {name: value for name, value in body.items() if name != "totals"}, on_reply)
        else:
            on_reply(reply)

    async def run(self) -> None:
        """Serve the socket until it fails, then close it and raise the cause."""
        tasks = [asyncio.create_task(job) for job in (self._read(), self._write(), self._watch())]
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            next(task for task in tasks if task.done()).result()
        finally:
            self.is_ready = False
            self.closed.set()
            for task in tasks:
                task.cancel()
            while self._pending:
                self._pending.popitem()[1].on_reply(RealtimeError("the connection closed"))
            try:
                await asyncio.gather(*tasks, return_exceptions=True)
                with suppress(TimeoutError):
                    async with asyncio.timeout(1):
                        await self._socket.close()
            finally:
                self._socket.transport.abort()

    async def _read(self) -> None:
        while True:
            frame = json.loads(await self._socket.recv())
            self._received_at = time.monotonic()
            for kind, body in frame.items() if isinstance(frame, dict) else ():
                if isinstance(body, dict):
                    self._dispatch(kind, body)
            if self.is_ready:
                self._silence_deadline = math.inf
            self.wake.set()

    def _dispatch(self, kind: str, body: Json) -> None:
        # An anonymous connection gets no `ready`. Only an old server responds to its `subscribe` with `subscribed`.
        if kind == "subscribed" or (kind == "ready" and body["level"] < SERVER_LEVEL_MIN):
            raise RealtimeError("the server is too old; upgrade it to 0.6.0 or later", "protocol_error")
        if kind in ("ready", "snapshot") and not self.is_ready:
            self.is_ready = self.was_served = True
            self._heartbeat_s = body["heartbeat_ms"] / 1000
            self._stable_at = time.monotonic() + STABLE_S
        if kind in ("event", "events", "history"):
            self._stable_at = -math.inf
        if kind == "heartbeat":
            self.send("heartbeat", {})
        if kind not in ("ok", "error", "history", "messages", "viewer_page", "rpc", "snapshot"):
            return self._on_frame(kind, body)
        number = self._subscribing.pop(body["room"], 0) if kind == "snapshot" else body["id"]
        reply = error_of(body) if kind == "error" else body
        if isinstance(reply, RealtimeError) and not self.is_ready:
            self.retry_after = reply.retry_after
            # The user is in too many rooms. The close code that follows does not say so.
            if number == 0 and reply.code == "too_long":
                raise reply
        if number == 0 and kind == "error" and self.is_ready:
            return self._on_frame(kind, body)
        if number not in self._pending:
            return
        if kind == "ok" and self._pending[number].kind == "subscribe":
            self._subscribing[body["room"]] = number
        else:
            self.was_served |= isinstance(reply, RealtimeError) and not reply.temporary
            self._pending.pop(number).on_reply(reply)

    async def _write(self) -> None:
        # When the socket closes, the reader ends the link after the frames that it still has.
        with suppress(ConnectionClosed):
            while True:
                await self._socket.send(await self._outgoing.get(), text=True)
        await self.closed.wait()

    async def _watch(self) -> None:
        while True:
            timer = asyncio.get_running_loop().call_later(TICK_S, self.wake.set)
            try:
                await self.wake.wait()
            finally:
                timer.cancel()
            self.wake.clear()
            now, oldest = time.monotonic(), next(iter(self._pending.values()), None)
            if now > self._silence_deadline or (oldest and now > oldest.deadline):
                self.has_timed_out = True
                raise RealtimeError("the server did not respond in time")
            if self._is_ping_due(now):
                self.send("ping", {"id": next(self._ids)})
                self._silence_deadline = min(self._silence_deadline, now + PONG_TIMEOUT_S)
            if self.is_ready:
                self._pump(self)

    def _is_ping_due(self, now: float) -> bool:
        quiet_s = now - min(self._sent_at, self._received_at)
        return quiet_s >= QUIET_INTERVALS * self._heartbeat_s and self._silence_deadline == math.inf
