"""Streams a bot's message, and opens the stream again if its node has lost it."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import Self
from uuid import uuid4

from ..models import Json
from .errors import RealtimeError

REOPENS_MAX = 5
CANCEL_TIMEOUT_S = 2


class StreamWriter:
    """A message that is being streamed. Get one from `RealtimeClient.stream`, and use it with `async with`.

    Leaving the block stores the text, or discards it if it is empty or the block raised. After 60 s without a request, the server stores
    the text so far.

    Attributes:
        outcome: None while the stream is open; then `complete`, `cancelled`, or `interrupted` if the server stored it after a silence.
        seq: The `seq` of the stored message.
    """

    def __init__(self, call: Callable[[Json], Awaitable[Json]], options: Json) -> None:
        self.outcome: str | None = None
        self.seq: int | None = None
        self._call = call
        self._options = {**options, "key": options.get("key") or uuid4().hex}
        self._id = ""
        self._text = ""
        self._lock = asyncio.Lock()

    async def __aenter__(self) -> Self:
        await self._open()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *exception: object) -> None:
        if kind is None and self._text.strip():
            await self.finish()
        else:
            with suppress(RealtimeError, TimeoutError):
                await asyncio.wait_for(self.cancel(), CANCEL_TIMEOUT_S)

    async def append(self, text: str) -> None:
        """Add text, and return when the server has it. Empty text keeps the stream open. Text after the end is ignored."""
        async with self._lock:
            await self._send("append", {"text": text, "offset": len(self._text.encode())})
            self._text += text

    async def finish(self, text: str | None = None, *, buttons: Sequence[Json] | None = None, custom: Json | None = None) -> None:
        """Store the message.

        Args:
            text: Replaces the streamed text.
            buttons: Each has an `id` and a `label`, and optionally `style` and `disabled`.
            custom: Your own data, as a JSON object.
        """
        if buttons is not None:
            custom = {**(custom or {}), "hubbub:buttons": list(buttons)}
        async with self._lock:
            # The server can hold more text: that of a cancelled `append`, or of an earlier writer with the same key.
            await self._send("finish", {"text": self._text if text is None else text, "custom": custom})

    async def cancel(self) -> None:
        """Discard the stream without a message."""
        async with self._lock:
            if self.outcome is None:
                self.outcome = "cancelled"
                await self._discard()

    async def _discard(self) -> None:
        try:
            await self._call({"cancel": {"id": self._id}})
        except RealtimeError as error:
            if error.code != "not_found":
                raise

    async def _open(self) -> None:
        self._update(await self._call({"open": {**self._options, "text": self._text}}))

    async def _send(self, action: str, body: Json) -> None:
        for reopens in range(REOPENS_MAX + 1):
            if self.outcome is not None:
                return
            try:
                return self._update(await self._call({action: {"id": self._id, **body}}))
            except RealtimeError as error:
                if error.code not in ("not_found", "id_conflict") or reopens == REOPENS_MAX:
                    raise
                if error.code == "id_conflict":
                    # The server holds other text, such as this bot's from before a restart.
                    await self._discard()
            await self._open()

    def _update(self, status: Json) -> None:
        self._id, self.outcome, self.seq = status["id"], status.get("outcome"), status.get("seq")
