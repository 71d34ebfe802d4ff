"""Chooses the urllib3 connection pool for a URL."""

import os
import ssl
import time
from dataclasses import dataclass
from functools import cache
from urllib.parse import unquote, urlsplit
from urllib.request import getproxies, proxy_bypass

from urllib3 import PoolManager, ProxyManager, make_headers
from urllib3.util import parse_url

IDLE_MAX_S = 8
"""A crowded node closes an idle connection after 10 s. A request that crosses the close would fail, and may not be safe to repeat."""
IDLE_CONNECTIONS_MAX = 256


@dataclass(slots=True)
class _Origin:
    manager: PoolManager
    used_at: float


_ORIGINS: dict[tuple[int, str, str], _Origin] = {}
"""By process, scheme and host. After `fork`, the child must not use its parent's sockets."""


@cache
def tls_context() -> ssl.SSLContext:
    """Loading the system's certificates is slow, so all connections share one context."""
    return ssl.create_default_context()


def manager_for(url: str) -> PoolManager:
    """Threads can share the result. It does not limit the connections in use, because each client limits its own requests."""
    scheme, host, *_ = urlsplit(url)
    key = os.getpid(), scheme, host
    origin = _ORIGINS.get(key) or _ORIGINS.setdefault(key, _Origin(_create_manager(scheme, host), time.monotonic()))
    now = time.monotonic()
    if now - origin.used_at > IDLE_MAX_S:
        origin.manager.clear()
    origin.used_at = now
    return origin.manager


def _create_manager(scheme: str, host: str) -> PoolManager:
    address = getproxies().get(scheme)
    if not address or proxy_bypass(host):
        return PoolManager(maxsize=IDLE_CONNECTIONS_MAX, ssl_context=tls_context())
    proxy = parse_url(address if "://" in address else f"http://{address}")
    return ProxyManager(
        proxy._replace(auth=None).url,
        proxy_headers=make_headers(proxy_basic_auth=unquote(proxy.auth)) if proxy.auth else None,
        proxy_ssl_context=tls_context(),
        maxsize=IDLE_CONNECTIONS_MAX,
        ssl_context=tls_context(),
    )
