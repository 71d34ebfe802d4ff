"""Sends JSON requests with an API key, and retries temporary errors."""

import json
import os
import random
import threading
import time
from copy import copy
from http.client import HTTPException, HTTPResponse
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote, urlencode
from urllib.request import Request

from ._pool import Response, process_pool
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
        if file is not None:
            request = Request(self._base_url + path, file, {"Content-Type": "application/octet-stream"}, method=method)
        else:
            data = None if body is None else encode_json({name: value for name, value in body.items() if value is not None})
            request = Request(self._base_url + path, data, {"Content-Type": "application/json"}, method=method)
        if user is not None:
            request.add_header("Hubbub-User", user)
        request.add_unredirected_header("Authorization", f"Bearer {self._api_key}")
        if self._workspace is not None:
            request.add_header("Hubbub-Workspace", quote(self._workspace, safe=""))
        if key:
            request.add_header("Idempotency-Key", key)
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
            # urllib rewrites a request for its proxy. Rewritten again for a retry, an HTTPS request would lose its TLS.
            return send_request(copy(request), self._timeout)


def encode_json(value: Json) -> bytes:
    """UTF-8 cannot hold a surrogate. Python's escape for one is also JSON's."""
    return json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace")


def with_query(path: str, **parameters: str | int | None) -> str:
    """Append the parameters that are not None."""
    given = {name: str(value).lower() if isinstance(value, bool) else value for name, value in parameters.items() if value is not None}
    return f"{path}?{urlencode(given)}"


def send_request(request: Request, timeout: float) -> Any:
    """Make one attempt. Return the JSON body, or None if the response is complete and has no body."""
    try:
        try:
            with process_pool().open(request, timeout) as response:
                return _json_body(response)
        except HTTPError as error:
            with error:
                raise _api_error(error) from None
    except (OSError, HTTPException) as error:
        raise ApiError(f"no response from {request.type}://{request.host}: {error}") from error


def _json_body(response: Response | HTTPResponse) -> Any:
    # Without a length or chunks, a response that was cut in its headers reads as an empty body.
    is_delimited = response.length is not None or response.chunked
    body = response.read()
    if is_delimited and not body:
        return None
    try:
        return json.loads(body)
    except ValueError:
        raise ApiError("the response was cut short or is not JSON", "unavailable", response.status) from None


def _api_error(response: HTTPError) -> ApiError:
    header = response.headers.get("Retry-After", "")
    retry_after = int(header) if header.isdecimal() else 0
    try:
        problem = json.load(response)
        error = ApiError(problem["detail"], problem["code"], response.code, problem["temporary"], retry_after)
        error.reason = problem.get("reason")
        return error
    except (ValueError, KeyError, TypeError):
        # The response came from a proxy.
        temporary = response.code >= 500 or response.code == 429
        return ApiError(f"HTTP {response.code}", "unavailable" if temporary else "bad_request", response.code, temporary, retry_after)
