"""The realtime client's error, and how long to wait after a temporary one."""

import random

from ..models import Json

TEMPORARY_CODES = frozenset(
    {"out_of_order", "busy", "rate_limited", "unavailable", "read_only", "draining", "too_many_connections", "internal"}
)


class RealtimeError(Exception):
    """A request failed, or the client stopped.

    Attributes:
        code: The server's error code, or one of the client's: `closed` after `close`, `offline` for a failed connection,
            `token_callback` for a failed token callback, and `protocol_error` if the server is too old or rejected the client's frames.
        temporary: Whether the client retries. Temporary errors arrive in `Retrying` notices, and only `sign_out` raises them.
        retry_after: The delay that the server asked for, in seconds.
        reason: Tells apart errors that share a code, such as `banned`, `timed_out`, `slow_mode` or `over_budget`.
    """

    def __init__(
        self, detail: str, code: str = "offline", *, temporary: bool = False, retry_after: float = 0, reason: str | None = None
    ) -> None:
        super().__init__(detail)
        self.code = code
        self.temporary = temporary or code == "offline"
        self.retry_after = retry_after
        self.reason = reason


def error_of(frame: Json) -> RealtimeError:
    """Convert an `error` frame. An unknown code is permanent."""
    code, retry_after = frame["code"], frame.get("retry_after_ms", 0) / 1000
    return RealtimeError(frame["message"], code, temporary=code in TEMPORARY_CODES, retry_after=retry_after, reason=frame.get("reason"))


def backoff(failures: int, first: float = 0.2, longest: float = 10) -> float:
    """Return the seconds to wait after this many earlier failures, with jitter."""
    return min(first * 2.0 ** min(failures, 16), longest) * random.uniform(0.5, 1.5)
