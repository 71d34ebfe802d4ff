"""Sends JSON requests with an API key, and retries temporary errors."""

import json
import os
import random
import threading
import time
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote, urlencode, urlsplit

from urllib3 import BaseHTTPResponse
from urllib3.exceptions import HTTPError

from ._connections import manager_for
from .models import Json

DELAY_MAX_S = 10


class ApiError(Exception):
    """A failed request. If the server did not respond, `code` is "offline" and `status` is None."""

    reason: str | None = None
    """Tells apart errors that share a code, such as `banned`, `timed_out`, `slow_mode` or `over_budget`."""

    def __init__(self, detail: str, code: str = "offline", status: int | None = None, temporary: bool = True, retry_after: int = 0) -> None:
        super().__init__(detail)
        self.code = code
        self.status = status
        self.temporary = temporary
        self.retry_after = retry_after


@dataclass(frozen=True, slots=True)
class Request:
    method: str
    url: str
    headers: dict[str, str] = field(repr=False)
    body: bytes | None = field(default=None, repr=False)


class _RequestLimit:
    """Has a semaphore for each process, because a child of `fork` lacks the threads that would release its parent's."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._semaphores: dict[int, threading.Semaphore] = {}

    def semaphore(self) -> threading.Semaphore:
        process = os.getpid()
        return self._semaphores.get(process) or self._semaphores.setdefault(process, threading.Semaphore(self._size))

    def __reduce__(self) -> tuple[type, tuple[int]]:
        """A semaphore cannot be pickled, but a client can be passed to another process."""
        return type(self), (self._size,)


class Transport:
    def __init__(
        self,
        base_url: str,
        api_key: str,
        *,
        timeout: float = 30,
        retries: int = 5,
        workspace: str | None = None,
        max_concurrent_requests: int = 32,
    ) -> None:
        """`workspace` limits every request to one tenant: a workspace's id, or its external id as it is.

        Threads wait while `max_concurrent_requests` are in flight. That wait does not count towards `timeout`.
        """
        if max_concurrent_requests < 1:
            raise ValueError("max_concurrent_requests must be at least 1")
        self._limit = _RequestLimit(max_concurrent_requests)
        self._workspace = workspace
        self._base_url = base_url.rstrip("/")
        self._api_key = api_key.strip()
        self._timeout = timeout
        self._retries = retries

    def request(
        self,
        method: str,
        path: str,
        body: Json | None = None,
        *,
        file: bytes | None = None,
        key: str | None = None,
        retry: bool = False,
        user: str | None = None,
    ) -> Any:
        """Call any route. `key` is the Idempotency-Key, and `user` is Hubbub-User. Set `retry` only if repeating the request is safe."""
        headers = {"Authorization": f"Bearer {self._api_key}", "Content-Type": "application/json"}
        data = file
        if file is not None:
            headers["Content-Type"] = "application/octet-stream"
        elif body is not None:
            data = encode_json({name: value for name, value in body.items() if value is not None})
        if user is not None:
            headers["Hubbub-User"] = user
        if self._workspace is not None:
            headers["Hubbub-Workspace"] = quote(self._workspace, safe="")
        if key:
            headers["Idempotency-Key"] = key
        request = Request(method, self._base_url + path, headers, data)
        for attempt in range(self._retries if retry else 0):
            try:
                return self._send(request)
            except ApiError as error:
                if not error.temporary or error.retry_after > DELAY_MAX_S:
                    raise
                time.sleep(max(error.retry_after, min(0.25 * 2**attempt, DELAY_MAX_S)) * random.uniform(1, 1.25))
        return self._send(request)

    def _send(self, request: Request) -> Any:
        with self._limit.semaphore():
            return send_request(request, self._timeout)


def encode_json(value: Json) -> bytes:
    """UTF-8 cannot hold a surrogate. Python's escape for one is also JSON's."""
    return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace")


def with_query(path: str, **parameters: str | int | None) -> str:
    """Append the parameters that are not None."""
    given = {name: str(value).lower() if isinstance(value, bool) else value for name, value in parameters.items() if value is not None}
    return f"{path}?{urlencode(given)}"


def send_request(request: Request, timeout: float) -> Any:
    """Make one attempt, and follow no redirect. Return the JSON body, or None if the response is complete and has no body."""
    url = urlsplit(request.url)
    # urllib3 would resolve it, so that an ID could select another route.
    if {".", ".."} & set(url.path.split("/")):
        raise ValueError("a path must not contain the segment `.` or `..`")
    manager = manager_for(request.url)
    try:
        response = manager.request(
            request.method,
            request.url,
            body=request.body,
            headers=request.headers,
            timeout=timeout,
            retries=False,
            redirect=False,
            preload_content=False,
        )
        # http.client takes an interim response for the final one, which the next request would then receive.
        if response.status < 200:
            response.close()
            raise ApiError(f"HTTP {response.status}", "unavailable", response.status)
        body = response.read()
    except HTTPError as error:
        # If the network has dropped the other idle connections silently too, each would use up one retry.
        manager.clear()
        raise ApiError(f"no response from {url.scheme}://{url.netloc}: {error}") from error
    if response.status >= 300:
        raise _api_error(response, body)
    return _json_body(response, body)


def _json_body(response: BaseHTTPResponse, body: bytes) -> Any:
    # Without a length or chunks, a response that was cut in its headers reads as an empty body.
    is_delimited = response.length_remaining is not None or response.chunked
    if is_delimited and not body:
        return None
    try:
        return json.loads(body)
    except ValueError:
        raise ApiError("the response was cut short or is not JSON", "unavailable", response.status) from None


def _api_error(response: BaseHTTPResponse, body: bytes) -> ApiError:
    status = response.status
    header = response.headers.get("Retry-After", "")
    retry_after = int(header) if header.isdecimal() else 0
    try:
        problem = json.loads(body)
        error = ApiError(problem["detail"], problem["code"], status, problem["temporary"], retry_after)
        error.reason = problem.get("reason")
        return error
    except ValueError, KeyError, TypeError:
        # The response came from a proxy.
        temporary = status >= 500 or status == 429
        detail = f"HTTP {status}: the URL redirects; use its target" if response.get_redirect_location() else f"HTTP {status}"
        return ApiError(detail, "unavailable" if temporary else "bad_request", status, temporary, retry_after)
