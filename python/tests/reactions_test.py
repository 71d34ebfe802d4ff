"""The reactions of a history page, from totals and from the single events of a 0.6.0 node."""

import unittest

from hubbub.models import Json
from hubbub.realtime import ReactionTotal
from hubbub.realtime.events import history_page


def event(seq: int, user: str, body: Json) -> Json:
    return {"room": "room", "seq": seq, "ordinal": 1, "at": 0, "user": user, "cmid": "cmid", "body": body}


def react(seq: int, user: str, emoji: str, *, on: bool = True) -> Json:
    return event(seq, user, {"react": {"target": 1, "emoji": emoji, "on": on}})


PAGE: Json = {"from": 1, "events": [event(1, "ann", {"message": {"text": "news"}})], "authors": []}


class ReactionsTest(unittest.TestCase):
    def test_totals_list_the_user(self) -> None:
        totals = [{"emoji": "👍", "count": 900, "users": ["ann"], "own": True}, {"emoji": "🎉", "count": 1, "users": ["me"], "own": True}]
        page = history_page({**PAGE, "reactions": [{"seq": 1, "as_of": 902, "totals": totals}]}, "me")
        self.assertEqual(page.messages[0].reactions, {"👍": ReactionTotal(900, ("ann", "me")), "🎉": ReactionTotal(1, ("me",))})

    def test_single_events_are_counted(self) -> None:
        marks = [react(2, "ann", "👍"), react(3, "ann", "🎉"), react(4, "me", "👍"), react(5, "ann", "🎉", on=False)]
        page = history_page({**PAGE, "marks": marks}, "me")
        self.assertEqual(page.messages[0].reactions, {"👍": ReactionTotal(2, ("ann", "me"))})
