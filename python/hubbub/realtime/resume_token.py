"""Pure. Keeps a resume token, with which a connection that has outlived its access token reconnects without a refresh."""

import json
import math
from contextlib import suppress
from dataclasses import dataclass, field
from uuid import UUID

from ..models import Json
from .errors import RealtimeError

RENEW_BEFORE_S = 120
RENEW_PAUSE_S = 30
HELLO_MARGIN_S = 5


@dataclass(slots=True)
class Token:
    value: str = field(repr=False)
    expires_at: float
    is_renewable: bool = True

    def renewal(self) -> Json:
        """Return the body of the `rpc` that exchanges this token for a resume token."""
        return {"room": str(UUID(int=0)), "service": "resume", "data": json.dumps({"token": self.value})}


class ResumeTokens:
    """Renews whichever of the access token and the resume token expires later. `now` is Unix time, which counts a suspension."""

    def __init__(self) -> None:
        self._access: Token | None = None
        self._resume: Token | None = None
        self._attempted_at = -math.inf

    def issued(self, access: str, expires_at: float) -> None:
        """A new access token may belong to another login, so it starts a new chain."""
        self._access = Token(access, expires_at)
        self._resume = None

    def for_hello(self, now: float) -> str | None:
        return self._resume.value if self._resume and self._resume.expires_at - now > HELLO_MARGIN_S else None

    def refused(self) -> None:
        self._resume = None

    def due(self, now: float) -> Token | None:
        """Return the token to renew. The caller must pass the outcome to `answered`."""
        token = self._resume or self._access
        if not token or not token.is_renewable or not 0 < token.expires_at - now < RENEW_BEFORE_S:
            return None
        if now - self._attempted_at < RENEW_PAUSE_S:
            return None
        self._attempted_at = now
        return token

    def answered(self, token: Token, reply: Json | RealtimeError) -> None:
        token.is_renewable = isinstance(reply, RealtimeError) and reply.temporary
        if isinstance(reply, RealtimeError) or token is not (self._resume or self._access):
            return
        with suppress(ValueError, KeyError, TypeError):
            renewed = json.loads(reply["data"])
            if (expires_at := self._attempted_at + renewed["expires_in_s"]) > token.expires_at:
                self._resume = Token(renewed["token"], expires_at)
