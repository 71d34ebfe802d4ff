"""The ways to sign in, and the access token that they yield."""

import asyncio
import base64
import inspect
import json
import re
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import cast
from uuid import UUID, uuid4

from ..models import Json
from ..transport import ApiError, Request, encode_json, send_request
from .errors import RealtimeError
from .resume_token import ResumeTokens

HTTP_TIMEOUT_S = 10
LOGIN_TIMEOUT_S = 60
"""A busy server queues password checks, and an early retry would only lengthen that queue."""
EXPIRY_MARGIN_S = 30
DEVICE_LABEL = "Python client"


@dataclass(frozen=True, slots=True)
class Password:
    """Signs in with a username and password. The account must not require a two-factor code."""

    name: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class BotKey:
    """Signs in as the bot whose user id is `bot`, with an `api_key` that has the `bots` scope."""

    api_key: str = field(repr=False)
    bot: str


TokenCallback = Callable[[], str | Awaitable[str]]
"""Returns a token. A coroutine function runs in the event loop, and any other function in a thread."""

Credentials = Password | BotKey | TokenCallback
"""A callback must return an access token from the server API, or a JWT from an issuer that the server trusts."""


class Authenticator:
    """Caches the access token. One refresh runs at a time, because a refresh token works once."""

    def __init__(self, credentials: Credentials, device: str | None, callback_timeout: float) -> None:
        if isinstance(credentials, BotKey):
            credentials = BotKey(credentials.api_key.strip(), checked_id(credentials.bot, "bot"))
            if not re.fullmatch(r"[!-~]+", credentials.api_key):
                raise ValueError("api_key must be the key that `hubbub apikey create` printed")
        elif not isinstance(credentials, Password) and not callable(credentials):
            raise TypeError("credentials must be a Password, a BotKey or a function that returns a token")
        self.device = checked_id(device, "device") if device else str(uuid4())
        self.resume = ResumeTokens()
        self._credentials = credentials
        self._chosen_device = self.device if device else None
        self._callback_timeout = callback_timeout
        self._tokens: Json = {}
        self._expires_at = 0.0
        self._renewal = asyncio.Lock()
        self._was_jwt_refused = False

    @property
    def has_callback(self) -> bool:
        return callable(self._credentials)

    def invalidate(self) -> None:
        self._expires_at = 0

    def resume_token(self) -> str | None:
        """Return the token for `hello` if that saves a refresh."""
        now = time.time()
        return self.resume.for_hello(now) if now >= self._expires_at else None

    async def renewal_token(self) -> str | None:
        """Return the callback's token as it is, which extends a connection. Other credentials cannot extend one."""
        return await call_token_callback(self._credentials, self._callback_timeout) if callable(self._credentials) else None

    async def access(self, url: str) -> str:
        """Return an access token, from the node at `url` if a new one is needed."""
        async with self._renewal:
            if time.time() >= self._expires_at:
                tokens = await self._renew(url)
                if self._is_another_user(tokens):
                    # Queued posts must not be sent as somebody else.
                    raise RealtimeError("the credentials now belong to another user; create a new client", "login_revoked")
                self._tokens, self._expires_at = tokens, time.time() + tokens["expires_in_s"] - EXPIRY_MARGIN_S
                self.resume.issued(tokens["access"], self._expires_at + EXPIRY_MARGIN_S)
            return cast(str, self._tokens["access"])

    async def get(self, url: str, path: str) -> Json:
        """Make one REST request as the user. A refused access token is a temporary error, and is replaced for the next attempt."""
        request = Request("GET", url + path, {"Authorization": f"Bearer {await self.access(url)}"})
        try:
            return cast(Json, await _in_thread(lambda: send_request(request, HTTP_TIMEOUT_S)))
        except ApiError as error:
            if is_refused := error.code in ("unauthenticated", "token_expired"):
                self.invalidate()
            raise RealtimeError(str(error), error.code, temporary=error.temporary or is_refused, retry_after=error.retry_after) from error

    async def sign_out(self, url: str) -> None:
        """End the login. The last access token is tried first, because the application may no longer issue one."""
        if isinstance(self._credentials, Password) and not self._tokens:
            return
        logout = f"{url}/v1/auth/logout"
        async with self._renewal:
            try:
                if self._tokens and await self._post_unless_refused(logout, {}, self._tokens["access"]) is not None:
                    return
                tokens = await self._renew(url)
                if self._is_another_user(tokens):
                    raise RealtimeError("the credentials now belong to another user", "unauthenticated")
                self._tokens = tokens
                await self._post(logout, {}, tokens["access"])
            except RealtimeError as error:
                if error.code != "login_revoked":
                    raise

    def _is_another_user(self, tokens: Json) -> bool:
        return bool(self._tokens and tokens["user"] != self._tokens["user"])

    async def _renew(self, url: str) -> Json:
        credentials = self._credentials
        if isinstance(credentials, BotKey):
            return await self._post(f"{url}/v1/bots/{credentials.bot}/tokens", {"device": self._chosen_device}, credentials.api_key)
        if isinstance(credentials, Password):
            return await self._refresh(url) or await self._post(
                f"{url}/v1/auth/login",
                {"name": credentials.name, "password": credentials.password, "device": self.device, "label": DEVICE_LABEL},
                timeout=LOGIN_TIMEOUT_S,
            )
        token = await call_token_callback(credentials, self._callback_timeout)
        try:
            body = {"token": token, "device": self._chosen_device, "label": DEVICE_LABEL}
            tokens = _read_access_token(token) or await self._post(f"{url}/v1/auth/exchange", body)
        except RealtimeError as error:
            is_refused_jwt = not error.temporary and token.count(".") == 2
            # One JWT may have just expired, and other text is usually an error page of the application's backend.
            error.temporary = not (is_refused_jwt and self._was_jwt_refused)
            self._was_jwt_refused |= is_refused_jwt
            raise
        self._was_jwt_refused = False
        return tokens

    async def _refresh(self, url: str) -> Json | None:
        """Return None if there is no usable refresh token. A revoked one raises, so that signing the device out stops the client."""
        if "refresh" not in self._tokens:
            return None
        return await self._post_unless_refused(f"{url}/v1/auth/refresh", {"refresh": self._tokens["refresh"], "device": self.device})

    async def _post_unless_refused(self, url: str, body: Json, bearer: str | None = None) -> Json | None:
        """Return None only if the request's token has expired or is unknown."""
        try:
            return await self._post(url, body, bearer) or {}
        except RealtimeError as error:
            if error.code in ("unauthenticated", "token_expired"):
                return None
            raise

    async def _post(self, url: str, body: Json, bearer: str | None = None, timeout: float = HTTP_TIMEOUT_S) -> Json:
        request = Request("POST", url, {"Content-Type": "application/json", "Hubbub-Client": "native"}, encode_json(body))
        if bearer:
            request.headers["Authorization"] = f"Bearer {bearer}"
        try:
            async with asyncio.timeout(2 * timeout):
                return cast(Json, await _in_thread(lambda: send_request(request, timeout)))
        except ApiError as error:
            # Credentials that worked before are well-formed, so `bad_request` then is a proxy's error page.
            temporary = error.temporary or (error.code == "bad_request" and bool(self._tokens))
            raise RealtimeError(str(error), error.code, temporary=temporary, retry_after=error.retry_after) from error


def checked_id(value: str, name: str) -> str:
    """Return the id as the server spells it."""
    try:
        return str(UUID(str(value)))
    except ValueError:
        raise ValueError(f"{name} must be a UUID") from None


async def call_token_callback(callback: TokenCallback, timeout: float) -> str:
    """Raise a temporary error if the callback fails, hangs or returns something that cannot be a token."""
    try:
        async with asyncio.timeout(timeout):
            result = callback() if inspect.iscoroutinefunction(callback) else await _in_thread(callback)
            token = await result if inspect.isawaitable(result) else result
    except (Exception, asyncio.CancelledError) as error:
        # A callback that awaits a cancelled task raises CancelledError too, which must not end the caller.
        if isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling():
            raise
        # The exception's text stays out of the message, which is logged: it may contain a secret.
        raise RealtimeError(f"the token callback failed with {type(error).__name__}", "token_callback", temporary=True) from error
    if not isinstance(token, str) or not re.fullmatch(r"[!-~]{1,16384}", token.strip()):
        raise RealtimeError("the token callback did not return a token", "token_callback", temporary=True)
    return token.strip()


def _read_access_token(token: str) -> Json | None:
    """Read an access token that Hubbub issued, without verifying it. Return None for any other token."""
    try:
        header, claims = (json.loads(base64.urlsafe_b64decode(part)) for part in token.split(".")[:2])
        if header["typ"] == "at+jwt" and claims["aud"] == "hubbub" and "login" in claims:
            return {"access": token, "user": claims["sub"], "expires_in_s": claims["exp"] - time.time()}
    except ValueError, KeyError, TypeError:
        pass
    return None


def _in_thread[T](function: Callable[[], T]) -> Awaitable[T]:
    """Unlike `asyncio.to_thread`, a call that hangs does not keep the process from exiting."""
    future: Future[T] = Future()

    def run() -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(function())
            except Exception as error:
                future.set_exception(error)

    threading.Thread(target=run, name="hubbub-token", daemon=True).start()
    return asyncio.wrap_future(future)
