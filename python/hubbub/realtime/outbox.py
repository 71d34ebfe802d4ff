"""Pure. Posts that are not confirmed yet. Each room has one in flight at a time, which keeps their order without `prev`."""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from ..models import Json
from .errors import RealtimeError, backoff
from .link import encode
from .models import Sent

POSTS_IN_FLIGHT_MAX = 8


@dataclass(eq=False, slots=True)
class Post:
    request: Json
    """Gains `after` when it is first sent, and never changes afterwards."""
    settle: Callable[[Sent | RealtimeError], None]
    failures: int = 0
    retry_at: float = 0


class Outbox:
    """Settles each post once: with its position, or with a permanent error. `now` is monotonic time in seconds."""

    def __init__(self, head: Callable[[str], int | None]) -> None:
        """`head` returns a room's known head, or None while its posts must wait."""
        self._head = head
        self._rooms: dict[str, deque[Post]] = {}
        self._in_flight: set[Post] = set()
        # The posts that were in flight when the connection closed, until the next one takes posts.
        self._interrupted: list[Post] = []
        self._paused_until = 0.0

    def add(self, post: Post) -> None:
        self._rooms.setdefault(post.request["room"], deque()).append(post)

    def withdraw(self, post: Post) -> None:
        """Drop a post that was never sent. One that was sent may be stored, so it continues, and later ones cannot overtake it."""
        if "after" not in post.request:
            self._remove(post)

    def due(self, now: float) -> list[Post]:
        """Return the posts to send. The caller must pass the outcome of each to `answered`."""
        self._interrupted.clear()
        posts: list[Post] = []
        for room, queue in self._rooms.items():
            if len(self._in_flight) >= POSTS_IN_FLIGHT_MAX or now < self._paused_until:
                break
            post = queue[0]
            if post not in self._in_flight and post.retry_at <= now and (head := self._head(room)) is not None:
                post.request.setdefault("after", head)
                self._in_flight.add(post)
                posts.append(post)
        return posts

    def answered(self, post: Post, reply: Json | RealtimeError, now: float) -> None:
        if post not in self._in_flight:
            return
        self._in_flight.remove(post)
        if not isinstance(reply, RealtimeError) or not reply.temporary:
            self._settle(post, reply)
        elif reply.code == "offline":
            self._interrupted.append(post)
        else:
            post.retry_at = now + max(reply.retry_after, backoff(post.failures))
            post.failures += 1
            if reply.code == "rate_limited":
                # The limit is per user, so posts to other rooms would fail too.
                self._paused_until = max(self._paused_until, now + reply.retry_after)

    def reject_largest(self) -> bool:
        """Fail the largest interrupted post, after the server closed the connection over its size. Return whether there was one."""
        post = max(self._interrupted, key=lambda each: len(encode("post", each.request)), default=None)
        self._interrupted.clear()
        if post:
            self._settle(post, RealtimeError("the message exceeds the server's size limit", "too_long"))
        return post is not None

    def seen(self, event: Json) -> None:
        """Confirm the post that produced this event, if any."""
        queue = self._rooms.get(event["room"])
        if queue and queue[0].request["cmid"] == event["cmid"]:
            self._settle(queue[0], event)

    def _settle(self, post: Post, reply: Json | RealtimeError) -> None:
        self._in_flight.discard(post)
        if post in self._interrupted:
            self._interrupted.remove(post)
        self._remove(post)
        post.settle(reply if isinstance(reply, RealtimeError) else Sent(post.request["room"], reply["seq"], reply["ordinal"], reply["at"]))

    def _remove(self, post: Post) -> None:
        # Reinserting the room gives other rooms their turn.
        queue = self._rooms.pop(post.request["room"])
        queue.remove(post)
        if queue:
            self._rooms[post.request["room"]] = queue
