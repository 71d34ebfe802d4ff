"""Idempotent, ordered sends, against a model of the server."""

import random
import unittest
from functools import partial

from hubbub.realtime import RealtimeError
from hubbub.realtime.outbox import POSTS_IN_FLIGHT_MAX, Outbox, Post


def add(outbox, room, cmid, outcomes):
    post = Post({"room": room, "cmid": cmid}, partial(lambda cmid, outcome: outcomes.append((cmid, outcome)), cmid))
    outbox.add(post)
    return post


class OutboxTest(unittest.TestCase):
    def test_posts_are_stored_and_settled_once_and_in_order(self):
        for seed in range(100):
            with self.subTest(seed=seed):
                self.simulate(random.Random(seed))

    def simulate(self, rng):
        logs, outcomes, first_attempts, in_flight = {room: [] for room in range(12)}, [], {}, []
        outbox = Outbox(lambda room: len(logs[room]))
        posts = [add(outbox, rng.choice(list(logs)), cmid, outcomes) for cmid in range(60)]
        refused = set(rng.sample(range(60), 5))
        for now in range(5000):
            due = outbox.due(now)
            self.assertLessEqual(len(due), POSTS_IN_FLIGHT_MAX)
            in_flight += due
            for post in due:
                self.assertEqual(first_attempts.setdefault(post, dict(post.request)), post.request)
            if not in_flight:
                if len(outcomes) == len(posts):
                    break
                continue
            post = in_flight.pop(rng.randrange(len(in_flight)))
            log, cmid = logs[post.request["room"]], post.request["cmid"]
            reply = rng.choice([RealtimeError("closed"), RealtimeError("", "unavailable", temporary=True)])
            if cmid in refused:
                reply = rng.choice([reply, RealtimeError("", "forbidden")])
            elif rng.random() < 0.7:
                if cmid not in log[post.request["after"] :]:
                    log.append(cmid)
                event = {**post.request, "seq": log.index(cmid) + 1, "ordinal": 0, "at": 0}
                if rng.random() < 0.3:
                    outbox.seen(event)
                reply = rng.choice([reply, event])
            outbox.answered(post, reply, now)
        self.assertCountEqual([cmid for cmid, _ in outcomes], range(60))
        for room, log in logs.items():
            self.assertEqual(log, [cmid for cmid, post in enumerate(posts) if post.request["room"] == room and cmid not in refused])
        for cmid, outcome in outcomes:
            self.assertEqual(
                outcome.code if cmid in refused else logs[outcome.room][outcome.seq - 1], "forbidden" if cmid in refused else cmid
            )

    def test_a_rate_limit_pauses_all_rooms_for_the_stated_time(self):
        outbox = Outbox(lambda _: 0)
        first = add(outbox, "a", 1, [])
        outbox.due(0)
        outbox.answered(first, RealtimeError("", "rate_limited", temporary=True, retry_after=5), 0)
        second = add(outbox, "b", 2, [])
        self.assertEqual((outbox.due(4.9), outbox.due(5)), ([], [first, second]))

    def test_only_a_post_that_never_left_can_be_withdrawn(self):
        outbox = Outbox(lambda _: 0)
        sent, waiting, last = (add(outbox, "a", cmid, []) for cmid in range(3))
        outbox.due(0)
        outbox.withdraw(sent)
        outbox.withdraw(waiting)
        outbox.answered(sent, RealtimeError("closed"), 0)
        self.assertEqual(outbox.due(0), [sent])
        outbox.answered(sent, {"seq": 1, "ordinal": 1, "at": 0}, 0)
        self.assertEqual(outbox.due(0), [last])
