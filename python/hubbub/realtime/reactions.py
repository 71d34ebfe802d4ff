"""Pure. Reads the reactions of a page of messages, and pages of the users who have reacted."""

from collections import defaultdict
from collections.abc import Iterable, Mapping

from ..models import Json
from .models import Reaction, ReactionTotal, Reactor, ReactorPage


def totals_by_seq(entries: list[Json], events: Iterable[Reaction], user: str | None) -> dict[int, Mapping[str, ReactionTotal]]:
    """Return the totals in a page's `reactions`, which were counted for `user`. A 0.6.0 node sends only `events`, in seq order."""
    reactors: defaultdict[tuple[int, str], dict[str, None]] = defaultdict(dict)
    for event in events:
        users = reactors[event.target, event.emoji]
        if event.on:
            users[event.user] = None
        else:
            users.pop(event.user, None)
    counted: defaultdict[int, dict[str, ReactionTotal]] = defaultdict(dict)
    for (seq, emoji), users in reactors.items():
        if users:
            counted[seq][emoji] = ReactionTotal(len(users), tuple(users))
    return {**counted, **{entry["seq"]: {total["emoji"]: _total(total, user) for total in entry["totals"]} for entry in entries}}


def reactor_page(body: Json) -> ReactorPage:
    return ReactorPage(tuple(Reactor(each["emoji"], each["user"]) for each in body["reactions"]), body.get("cursor"))


def _total(total: Json, user: str | None) -> ReactionTotal:
    own = [user] if user and total.get("own") and user not in total["users"] else []
    return ReactionTotal(total["count"], (*total["users"], *own))
