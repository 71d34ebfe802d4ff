"""Keeps a process's HTTP connections open between requests. urllib still handles proxies, redirects and error statuses."""

import atexit
import os
import ssl
import threading
import time
import urllib.request
from copy import copy
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPResponse, HTTPSConnection
from io import BytesIO
from typing import Any
from urllib.error import URLError
from urllib.request import HTTPHandler, HTTPSHandler, OpenerDirector, ProxyHandler, Request, build_opener
from urllib.response import addinfourl

IDLE_MAX_S = 8
"""A crowded node closes an idle connection after 10 s. A request that crosses the close would fail, and may not be safe to repeat."""


class Response(addinfourl):
    """A response whose body has been read, so that its connection is free. `length` and `chunked` are as in `HTTPResponse`."""

    def __init__(self, response: HTTPResponse, url: str) -> None:
        self.length = response.length
        self.chunked = response.chunked
        self.msg = response.reason
        super().__init__(BytesIO(response.read()), response.headers, url, response.status)


@dataclass(frozen=True, slots=True)
class Route:
    """Requests with equal routes can share a connection. With a proxy, `host` is the proxy's."""

    connection_class: type[HTTPConnection]
    options: dict[str, Any]
    host: str
    tunnel_host: str | None
    tunnel_headers: dict[str, str]


@dataclass(frozen=True, slots=True)
class Idle:
    route: Route
    connection: HTTPConnection
    expires_at: float


class Pool:
    """Threads can share it. It does not limit the connections in use, because each client limits its own requests."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._idle: list[Idle] = []
        self._context: ssl.SSLContext | None = None
        self._opener: OpenerDirector | None = None
        self._installed: OpenerDirector | None = None

    def open(self, request: Request, timeout: float) -> Response | HTTPResponse:
        """Like `urlopen`, it uses the handlers that the application has set with `install_opener`, such as one for a private CA."""
        installed = getattr(urllib.request, "_opener", None)
        with self._lock:
            if self._opener is None or installed is not self._installed:
                self._opener = self._pooled_copy(installed or build_opener())
                self._installed = installed
            opener = self._opener
        response: Response | HTTPResponse = opener.open(request, timeout=timeout)
        return response

    def close(self, route: Route | None = None) -> None:
        """Close the idle connections of one route, or of all."""
        with self._lock:
            for idle in self._idle:
                if route in (None, idle.route):
                    idle.connection.close()
            self._idle = [idle for idle in self._idle if idle.connection.sock]

    def _pooled_copy(self, original: Any) -> OpenerDirector:
        opener = OpenerDirector()
        opener.addheaders = original.addheaders
        for each in original.handlers:
            # A copied ProxyHandler would stay bound to the original opener.
            handler: Any = ProxyHandler(vars(each)["proxies"]) if type(each) is ProxyHandler else copy(each)
            if type(each) in (HTTPHandler, HTTPSHandler):
                handler.do_open = self._exchange
            opener.add_handler(handler)
        return opener

    def _exchange(self, connection_class: type[HTTPConnection], request: Request, **options: Any) -> Response:
        """Replaces urllib's `do_open`, which closes its connection. It sends the request once."""
        headers = {name.title(): value for name, value in {**request.headers, **request.unredirected_hdrs}.items()}
        tunnel_host = getattr(request, "_tunnel_host", None)
        tunnel_headers = {}
        if tunnel_host and "Proxy-Authorization" in headers:
            tunnel_headers["Proxy-Authorization"] = headers.pop("Proxy-Authorization")
        route = Route(connection_class, options, request.host, tunnel_host, tunnel_headers)
        connection = self._take(route, request.timeout) or self._create(route, request.timeout)
        try:
            try:
                connection.request(request.get_method(), request.selector, request.data, headers)
            except OSError as error:
                raise URLError(error) from error
            with connection.getresponse() as received:
                response = Response(received, request.full_url)
        except BaseException:
            connection.close()
            # If the network has dropped the others silently too, each would use up one retry.
            self.close(route)
            raise
        # http.client takes an interim response for the final one, which the next request would then receive.
        if received.status < 200:
            connection.close()
        if connection.sock:
            with self._lock:
                self._idle.append(Idle(route, connection, time.monotonic() + IDLE_MAX_S))
        return response

    def _take(self, route: Route, timeout: float | None) -> HTTPConnection | None:
        """Prefer the connection that was used last, so that the surplus of a burst expires."""
        with self._lock:
            while self._idle and self._idle[0].expires_at <= time.monotonic():
                self._idle.pop(0).connection.close()
            for index in reversed(range(len(self._idle))):
                if self._idle[index].route == route:
                    connection = self._idle.pop(index).connection
                    if _is_usable(connection):
                        connection.sock.settimeout(timeout)
                        return connection
                    connection.close()
        return None

    def _create(self, route: Route, timeout: float | None) -> HTTPConnection:
        options = route.options
        if "context" in options and options["context"] is None:
            options = options | {"context": self._default_context()}
        connection = route.connection_class(route.host, timeout=timeout, **options)
        if route.tunnel_host:
            connection.set_tunnel(route.tunnel_host, headers=route.tunnel_headers)
        return connection

    def _default_context(self) -> ssl.SSLContext:
        """Python 3.11's handler has no context, so each connection would load the system's certificates."""
        with self._lock:
            if self._context is None:
                # This does not connect. It yields exactly the context that http.client would use.
                self._context = vars(HTTPSConnection("localhost"))["_context"]
            return self._context


def _is_usable(connection: HTTPConnection) -> bool:
    """An idle connection has nothing to read, unless the server has closed it or sent something that nobody asked for."""
    try:
        connection.sock.setblocking(False)
        connection.sock.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


_POOLS: dict[int, Pool] = {}


def process_pool() -> Pool:
    """After `fork`, the child must not touch its parent's sockets or lock. Servers that fork in C, like uWSGI, skip `register_at_fork`."""
    process = os.getpid()
    return _POOLS.get(process) or _POOLS.setdefault(process, Pool())


atexit.register(lambda: process_pool().close())
