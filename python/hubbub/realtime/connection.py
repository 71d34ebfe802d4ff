"""Keeps a link to one of the nodes, and owns the client's background tasks."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, Protocol

from websockets.exceptions import ConnectionClosed, InvalidStatus

from ..models import Json
from .addresses import Addresses
from .credentials import Authenticator
from .errors import RealtimeError, backoff
from .link import READY_TIMEOUT_MAX_S, READY_TIMEOUT_S, Link, open_socket
from .models import Notice, Retrying

LOGGER = logging.getLogger("hubbub.realtime")
CALLS_MAX = 3
"""With the posts, the fetches and a ping, this stays within the server's 16 requests in flight."""
TOKEN_RENEWALS_MAX = 2
"""How often in a row a refused access token from a callback is replaced before the client stops."""
TOO_BIG, BAD_HELLO, BAD_TOKEN, REVOKED = 1009, 4100, 4101, 4102
PROTOCOL_ERRORS = (1002, 1003, 1007, 1008, TOO_BIG, BAD_HELLO, *range(4103, 4200))


class Signal:
    """Wakes the tasks that wait for a condition."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def notify(self) -> None:
        self._event.set()
        self._event.clear()

    async def until(self, condition: Callable[[], object]) -> None:
        while not condition():
            await self._event.wait()


class Handler(Protocol):
    """What the connection needs from the layer above it."""

    def resume(self) -> list[Json]: ...
    def reject_largest_post(self) -> bool: ...
    def receive(self, kind: str, frame: Json) -> None: ...
    def pump(self, link: Link) -> None: ...
    def notify(self, notice: Notice) -> None: ...
    def disconnected(self) -> None: ...
    def stopped(self, error: RealtimeError) -> None: ...


class ReconnectRequested(Exception):
    def __init__(self, delay: float, node: str | None) -> None:
        self.delay = delay
        self.node = node


class Connection:
    """Reconnects until `stop` is called or a permanent error occurs."""

    def __init__(self, urls: Sequence[str], authenticator: Authenticator | None, handler: Handler) -> None:
        self.link: Link | None = None
        self.error: RealtimeError | None = None
        """Why the connection stopped for good."""
        self.changed = Signal()
        self.is_anonymous = authenticator is None
        self.viewers = 0
        """Subscriptions that exist or are being made. An anonymous client connects only while there are any."""
        self._addresses = Addresses(urls)
        self._urgent_calls = 0
        self._token_refusals = 0
        self._ready_timeout = READY_TIMEOUT_S
        self._authenticator = authenticator
        self._handler = handler
        self._tasks: set[asyncio.Task[None]] = set()
        self._calls = asyncio.Semaphore(CALLS_MAX)

    def spawn(self, job: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run a task until the connection stops."""
        task = asyncio.create_task(job)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        if self.error:
            task.cancel()
        return task

    def stop(self, error: RealtimeError) -> None:
        if self.error is None:
            self.error = error
            for task in self._tasks:
                task.cancel()
            self._handler.stopped(error)
            self.changed.notify()

    async def join(self) -> None:
        while self._tasks:
            await asyncio.wait(self._tasks)

    def wake(self) -> None:
        if self.link:
            self.link.wake.set()

    @contextmanager
    def urgent(self) -> Iterator[None]:
        """Mark a call of the application, which ends the delay that a node asked for with `reconnect`."""
        self._urgent_calls += 1
        if not (self.link and self.link.is_ready):
            self.changed.notify()
        try:
            yield
        finally:
            self._urgent_calls -= 1

    async def until(self, condition: Callable[[], object], timeout: float | None = None) -> None:
        """Wait for a condition that `changed` signals, or for the timeout. Raise if the connection stops."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                await self.changed.until(lambda: self.error or condition())
        if self.error:
            raise self.error

    async def call[T](self, attempt: Callable[[Link], Awaitable[T]], is_usable: Callable[[Link | None], bool]) -> T:
        """Repeat an idempotent request, across links, until it succeeds or fails permanently."""
        failures = 0
        while True:
            await self.until(lambda: is_usable(None if self.link and self.link.closed.is_set() else self.link))
            assert self.link
            try:
                return await attempt(self.link)
            except RealtimeError as error:
                if not error.temporary:
                    raise
                await self.until(lambda: False, max(error.retry_after, backoff(failures)))
                failures += 1

    async def get(self, path: str) -> Json:
        """Repeat a REST request at the connected node until it succeeds or fails permanently."""
        authenticator = self._authenticator
        assert authenticator
        # Shielded, because an interrupted refresh would lose the only valid refresh token.
        return await self.call(
            lambda _: asyncio.shield(authenticator.get(self._addresses.current, path)), lambda link: bool(link and link.is_ready)
        )

    async def sign_out(self) -> None:
        """Make one attempt. After a temporary error, the next attempt goes to another node."""
        try:
            if self._authenticator:
                await self._authenticator.sign_out(self._addresses.current)
        except RealtimeError as error:
            if error.temporary:
                self._addresses.failed(error, time.monotonic())
            raise

    async def request(self, link: Link, kind: str, body: Json, on_response: Callable[[Json, bool], None] | None = None) -> Json:
        """Send one request. `on_response` runs before the next frame is read, and learns whether the caller is still waiting."""
        future: asyncio.Future[Json | RealtimeError] = asyncio.get_running_loop().create_future()

        def on_reply(reply: Json | RealtimeError) -> None:
            if not future.done():
                future.set_result(reply)
            if on_response and not isinstance(reply, RealtimeError):
                on_response(reply, not future.cancelled())

        async with self._calls:
            link.request(kind, body, on_reply)
            reply = await future
        if isinstance(reply, RealtimeError):
            raise reply
        return reply

    def renew(self, get_token: Callable[[], Awaitable[str | None]], room: str | None = None) -> None:
        """Answer `token_expiring`. The server repeats it until a renewal succeeds, so one attempt is enough."""

        async def attempt(link: Link) -> None:
            try:
                if token := await get_token():
                    await self.request(link, "renew", {"token": token, "room": room})
            except RealtimeError as error:
                self._handler.notify(Retrying(error))

        assert self.link
        self.spawn(attempt(self.link))

    async def run(self) -> None:
        addresses = self._addresses
        while True:
            await self.changed.until(lambda: not self.is_anonymous or self.viewers)
            self.link = None
            try:
                await self._serve(addresses.current)
            except ReconnectRequested as request:
                await asyncio.sleep(addresses.moved(time.monotonic(), request.node))
                await self.until(lambda: self._urgent_calls, request.delay)
            except Exception as cause:
                error = self._classify(cause)
                if not error.temporary:
                    LOGGER.error("stopped: %s (%s)", error, error.code)
                    return self.stop(error)
                if self.link:
                    _drop_tracebacks(cause)
                    error.retry_after = max(error.retry_after, self.link.retry_after)
                if not self.is_anonymous or self.viewers:
                    self._handler.notify(Retrying(error))
                if self.link and self.link.was_served:
                    # An anonymous link that only got a refusal has done its job.
                    was_useful = self.link.was_useful or (self.is_anonymous and not self.viewers)
                    await asyncio.sleep(addresses.lost(error, time.monotonic(), was_useful=was_useful))
                else:
                    await asyncio.sleep(addresses.failed(error, time.monotonic()))

    async def _serve(self, url: str) -> None:
        """Return only if the node refused a resume token. The next attempt then uses an access token."""
        authenticator = self._authenticator
        resume_token = authenticator.resume_token() if authenticator else None
        token = resume_token or (await authenticator.access(url) if authenticator else None)
        link = self.link = Link(await open_socket(url), self._receive, self._pump, self._ready_timeout)
        if authenticator:
            link.send("hello", {"token": token, "device": authenticator.device, "resume": self._handler.resume()})
        self.changed.notify()
        try:
            await link.run()
        except ConnectionClosed as closed:
            if not (authenticator and closed.rcvd and closed.rcvd.code == BAD_TOKEN):
                raise
            authenticator.resume.refused()
            if not resume_token or link.was_served:
                raise
        finally:
            self._handler.disconnected()
            if link.was_served:
                self._token_refusals = 0
                self._ready_timeout = READY_TIMEOUT_S
            elif link.has_timed_out:
                # The initial sync of a user in many rooms can take longer.
                self._ready_timeout = min(2 * self._ready_timeout, READY_TIMEOUT_MAX_S)

    def _pump(self, link: Link) -> None:
        self._handler.pump(link)
        if self._authenticator and (token := self._authenticator.resume.due(time.time())):
            link.request("rpc", token.renewal(), partial(self._authenticator.resume.answered, token))

    def _receive(self, kind: str, frame: Json) -> None:
        if kind == "reconnect":
            raise ReconnectRequested(frame["delay_ms"] / 1000, frame.get("node"))
        if kind == "token_expiring" and "room" not in frame and self._authenticator:
            self.renew(self._authenticator.renewal_token)
        self._handler.receive(kind, frame)
        if kind == "ready":
            self.changed.notify()

    def _classify(self, cause: Exception) -> RealtimeError:
        if isinstance(cause, RealtimeError):
            return cause
        error = RealtimeError(f"the connection failed: {type(cause).__name__}")
        if isinstance(cause, InvalidStatus):
            header = next(iter(cause.response.headers.get_all("Retry-After")), "")
            error = RealtimeError(
                f"the upgrade got HTTP {cause.response.status_code}", retry_after=int(header) if header.isdecimal() else 0
            )
        elif isinstance(cause, ConnectionClosed) and cause.rcvd and self.link:
            error = self._classify_close(cause.rcvd.code)
        error.__cause__ = cause
        return error

    def _classify_close(self, code: int) -> RealtimeError:
        if code == REVOKED:
            return RealtimeError("this device was signed out", "login_revoked")
        if code == TOO_BIG and self._handler.reject_largest_post():
            return RealtimeError("the server closed the connection over a message's size")
        # An anonymous connection closes like a bad `hello` if its first `subscribe` fails, whose caller has the error.
        if code in PROTOCOL_ERRORS and not (code == BAD_HELLO and self.is_anonymous):
            return RealtimeError(f"the server closed the connection with code {code}", "protocol_error")
        if code == BAD_TOKEN and self._authenticator:
            self._authenticator.invalidate()
            self._token_refusals += 1
            is_final = self._authenticator.has_callback and self._token_refusals > TOKEN_RENEWALS_MAX
            return RealtimeError("the server refused the access token", "unauthenticated", temporary=not is_final)
        return RealtimeError(f"the server closed the connection with code {code}")


def _drop_tracebacks(error: BaseException | None) -> None:
    """An unread `Retrying` notice would otherwise keep the closed link and its last frame in memory."""
    while error and error.__traceback__:
        error.__traceback__ = None
        error = error.__cause__ or error.__context__
