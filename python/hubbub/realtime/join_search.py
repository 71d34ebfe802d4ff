"""Pure. Finds where delivery starts in a new room, by reading its history backwards to the event that added the user."""

from dataclasses import dataclass

from ..models import Json
from .events import membership_after


@dataclass(slots=True)
class JoinSearch:
    """A role change looks like a join, so the search takes the earliest one since `since`, and otherwise the latest one.

    Attributes:
        floor: The seq up to which the room was delivered before.
        head: A head at which the user was a member.
        since: A server time at which the user was not a member, if one is known.
        before: The position of the next page, or None for the newest.
        start: The seq after which delivery starts, as far as the pages so far show.
    """

    user: str | None
    floor: int
    head: int
    since: float | None
    before: int | None = None
    start: int | None = None

    def read(self, page: Json) -> int | None:
        """Return the seq after which delivery starts, or None if another page is needed."""
        for event in reversed(page["events"]):
            seq, is_member = int(event["seq"]), membership_after(event, self.user)
            is_old = self.since is None or event["at"] < self.since
            if seq <= self.floor:
                return self.floor if self.start is None else self.start
            if self.start is not None and (is_old or is_member is False):
                return self.start
            if is_member is not None:
                # If the user has been removed again, delivery starts at the removal and ends with it.
                self.start = seq - 1
                if is_old or not is_member:
                    return self.start
        self.before = page["from"]
        if page["from"] > 1:
            return None
        return self.head if self.start is None else self.start
