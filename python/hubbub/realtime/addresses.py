"""Pure. Decides which node to connect to next, and when."""

import math
import random
from collections.abc import Sequence

from .errors import RealtimeError, backoff

QUICK_RETRY_S = 0.25
QUICK_RETRY_INTERVAL_S = 10
"""A connection that is lost again within this time backs off like a failed attempt."""
RETRY_AFTER_MAX_S = 86_400


class Addresses:
    """Tries the addresses in a random order. `lost`, `failed` and `moved` change `current`. `now` is monotonic time in seconds."""

    def __init__(self, urls: Sequence[str]) -> None:
        self._not_before = dict.fromkeys(urls, -math.inf)
        self._order = random.sample(list(self._not_before), len(self._not_before))
        self._failures = 0
        self._lost_at = -math.inf
        self._fruitless = 0

    @property
    def current(self) -> str:
        return self._order[0]

    def lost(self, error: RealtimeError, now: float, *, was_useful: bool = True) -> float:
        """Return the seconds to wait after a working connection has ended. Only a useful one resets the back-off."""
        self._fruitless = 0 if was_useful else self._fruitless + 1
        is_repeated = now - self._lost_at < QUICK_RETRY_INTERVAL_S
        self._lost_at = now
        self._restart()
        if is_repeated or self._fruitless > 1:
            self._failures = max(self._fruitless - 2, 0)
            return self.failed(error, now)
        self._hold(error, now)
        return self._advance(random.uniform(0, QUICK_RETRY_S), now)

    def failed(self, error: RealtimeError, now: float) -> float:
        """Return the seconds to wait after a failed attempt."""
        self._hold(error, now)
        self._failures += 1
        return self._advance(backoff(self._failures - 1, 0.5, 30), now)

    def moved(self, now: float, named: str | None = None) -> float:
        """Return the least number of seconds to wait after `reconnect`. The node that it `named` is next if it is one of the others."""
        self._restart()
        self._order[1:] = sorted(self._order[1:], key=lambda url: url != named)
        return self._advance(0, now)

    def _restart(self) -> None:
        self._failures = 0
        self._order[1:] = random.sample(self._order[1:], len(self._order) - 1)

    def _hold(self, error: RealtimeError, now: float) -> None:
        until = now + min(error.retry_after, RETRY_AFTER_MAX_S) * random.uniform(1, 1.25)
        # A rate limit concerns the client, and any other refusal only the node.
        for url in self._order if error.code == "rate_limited" else [self.current]:
            self._not_before[url] = max(self._not_before[url], until)

    def _advance(self, delay: float, now: float) -> float:
        """Choose the address that has waited longest among those that can be tried first."""
        self._order.append(self._order.pop(0))
        waits = {url: max(self._not_before[url] - now, delay) for url in self._order}
        chosen = min(waits, key=waits.__getitem__)
        self._order.remove(chosen)
        self._order.insert(0, chosen)
        return waits[chosen]
