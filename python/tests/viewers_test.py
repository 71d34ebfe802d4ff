"""Subscriptions: delivery without reactions, and the state of a room."""

import asyncio
import json
import random
import unittest
from uuid import uuid4

from delivery_test import ME, World, created, text
from hubbub.realtime import Reaction, RealtimeClient, RealtimeError, RoomSignal
from hubbub.realtime.delivery import REPLAY_ATTEMPTS_MAX, Replay
from hubbub.realtime.events import SYSTEM_USER
from hubbub.realtime.views import TOTALS_MAX, Views
from websockets.asyncio.server import serve

ROOM = str(uuid4())
LIKE = {"react": {"target": 1, "emoji": "👍", "on": True}}


def event(seq, body):
    return {"room": ROOM, "seq": seq, "ordinal": 0, "at": 0, "user": "u", "cmid": "c", "body": body}


def likes(seq, count):
    return {"seq": seq, "counts": [{"emoji": "👍", "count": count}] if count else []}


def snapshot(head, start="recent", first=1, **fields):
    empty = {name: [] for name in ("messages", "events", "pins", "totals", "authors")}
    state = {"installation": "first", "heartbeat_ms": 600_000, "options": {}, "viewers": 0, "totals_from": first}
    return {"room": ROOM, "head": head, "start": start, "from": first, **state, **empty, **fields}


class Stage(World):
    """An open room on a node that can replay `window` events."""

    def __init__(self, founder="u", window=500, **options):
        super().__init__(**options)
        self.window, self.requests = window, []
        self.append(ROOM, created(founder))
        self.log = self.logs[ROOM]
        self.ready(*[ROOM] * (founder == ME))
        self.delivery.subscribed(snapshot(1), self.now)

    def like(self, times, live=True):
        self.append(ROOM, *[LIKE] * times)
        first = max(each["seq"] for each in self.log if each["body"] is not LIKE) + 1
        if live:
            self.receive("reaction_totals", {"room": ROOM, "from": first, "to": len(self.log), "totals": []})

    def resubscribe(self):
        after = self.delivery.viewer_position(ROOM)
        events = [each for each in self.log[after:] if each["body"] is not LIKE]
        resumed = snapshot(len(self.log), "resumed", after + 1, events=events)
        self.delivery.subscribed(resumed if len(events) <= self.window else snapshot(len(self.log), "skipped"), self.now)

    def step(self):
        requests = self.delivery.fetches(self.now)
        for request in requests:
            self.requests.append("replay" if isinstance(request, Replay) else "history")
            if isinstance(request, Replay):
                self.resubscribe()
                self.delivery.replayed(ROOM, None, self.now)
            else:
                self.delivery.fetched(ROOM, self.page(request), self.now)
        return requests

    def drain(self):
        items = []
        while self.delivery.queue or self.step():
            items += [self.delivery.take() for _ in range(len(self.delivery.queue))]
        return [item.emoji if isinstance(item, Reaction) else item.text for item in items]


class ViewerDeliveryTest(unittest.TestCase):
    def test_totals_advance_the_position_without_a_request(self):
        stage = Stage()
        stage.like(300)
        stage.like(300)
        self.assertEqual((stage.delivery.viewer_position(ROOM), stage.delivery.head(ROOM)), (601, 601))
        stage.append(ROOM, text("goal"), live=True)
        self.assertEqual((stage.drain(), stage.requests), (["goal"], []))

    def test_a_message_missed_among_likes_costs_one_replay(self):
        stage = Stage()
        stage.like(1000, live=False)
        stage.append(ROOM, text("missed"))
        stage.like(1000)
        self.assertEqual((stage.drain(), stage.requests), (["missed"], ["replay"]))

    def test_history_supplies_only_what_cannot_be_replayed(self):
        stage = Stage(window=1)
        stage.append(ROOM, text("1"), LIKE, text("2"))
        stage.resubscribe()
        stage.step()
        stage.append(ROOM, text("3"))
        stage.like(1000)
        self.assertEqual((stage.drain(), stage.requests), (["1", "2", "3"], ["history", "replay"]))

    def test_history_is_the_fallback_for_a_refused_replay(self):
        stage = Stage()
        stage.append(ROOM, text("missed"))
        stage.receive("behind", {"room": ROOM, "head": 2})
        for _ in range(REPLAY_ATTEMPTS_MAX):
            self.assertEqual(stage.delivery.fetches(stage.now), [Replay(ROOM)])
            stage.delivery.replayed(ROOM, RealtimeError("", "token_expired"), stage.now)
            stage.now += 20
        self.assertEqual((stage.drain(), stage.requests, stage.notices), (["missed"], ["history"], []))

    def test_a_viewer_that_wants_each_reaction_reads_it_from_history(self):
        stage = Stage()
        stage.delivery.subscribed(snapshot(1), stage.now, wants_reactions=True)
        stage.like(2)
        self.assertEqual((stage.drain(), stage.requests), (["👍", "👍"], ["history"]))

    def test_a_member_keeps_its_reactions_and_renews_its_totals_after_behind(self):
        stage = Stage(founder=ME)
        stage.like(1)
        stage.receive("event", stage.log[-1])
        stage.append(ROOM, LIKE, text("missed"))
        stage.receive("behind", {"room": ROOM, "head": 4})
        self.assertEqual((stage.drain(), stage.requests), (["👍", "👍", "missed"], ["replay", "history"]))

    def test_each_message_arrives_once_and_in_order_under_random_faults(self):
        for seed in range(50):
            rng = random.Random(seed)
            stage = Stage(window=rng.choice([0, 3, 500]), capacity=rng.choice([1, 50]), page_size=rng.choice([1, 20]))
            expected, received = [], []
            for step in range(150):
                match rng.choice(["post", "post", "like", "like", "take", "fetch", "reconnect"]):
                    case "post":
                        expected.append(str(step))
                        stage.append(ROOM, text(str(step)), live=rng.random() < 0.8)
                    case "like":
                        stage.like(rng.randrange(4), live=rng.random() < 0.8)
                    case "take" if stage.delivery.queue:
                        received.append(stage.delivery.take().text)
                    case "fetch":
                        stage.step()
                    case "reconnect":
                        stage.ready()
                        stage.resubscribe()
            stage.like(1)
            self.assertEqual(received + stage.drain(), expected, seed)


class ViewsTest(unittest.TestCase):
    def setUp(self):
        self.views = Views()
        self.views.subscribed(snapshot(10, first=5, pins=[{"event": event(2, text("rules"))}], totals=[likes(2, 1), likes(5, 7)]))

    def receive(self, kind, **frame):
        self.views.receive(kind, {"room": ROOM, **frame})

    def counts(self):
        return {seq: counts["👍"] for seq, counts in self.views.get(ROOM).reactions.items()}

    def test_new_options_replace_the_denied_rights(self) -> None:
        self.views.subscribed(snapshot(10, options={"denied": ["post", "edit"]}))
        self.assertEqual(self.views.get(ROOM).denied, ("post", "edit"))
        self.receive("viewer_options", options={"custom": {"score": 1}})
        self.assertEqual((self.views.get(ROOM).denied, self.views.get(ROOM).custom), ((), {"score": 1}))

    def test_the_newest_totals_win(self):
        self.receive("reaction_totals", to=20, totals=[likes(3, 4), likes(5, 0)])
        self.receive("viewer_page", head=15, messages=[{"event": event(seq, text(""))} for seq in (2, 3)], totals=[likes(3, 1)])
        self.assertEqual(self.counts(), {3: 4})

    def test_a_snapshot_replaces_the_totals_that_it_covers(self):
        self.receive("reaction_totals", to=20, totals=[likes(3, 4), likes(4, 1)])
        events = [event(21, {"delete": {"target": 4}})]
        self.views.subscribed(snapshot(30, "resumed", totals_from=5, events=events, pins=[{"event": event(2, text("rules"))}]))
        self.assertEqual(self.counts(), {3: 4})
        self.views.subscribed(snapshot(40, "skipped", first=35))
        self.assertEqual((self.counts(), self.views.get(ROOM).pins), ({}, ()))

    def test_pins_follow_edits_and_removals(self):
        for seq in (4, 3, 1):
            self.receive("pinned", head=10, message={"event": event(seq, text(str(seq)))}, totals=likes(seq, 2))
        changes = [{"edit": {"target": 3, "text": "new"}}, {"pin": {"target": 4, "on": False}}, {"delete": {"target": 2}}]
        for seq, body in enumerate([*changes, {"history_dropped": {"through": 1}}], 11):
            self.views.receive("event", event(seq, body))
        self.assertEqual(([pin.text for pin in self.views.get(ROOM).pins], self.counts()), (["new"], {3: 2, 4: 2, 5: 7}))

    def test_totals_are_bounded_and_those_of_pins_stay(self):
        self.receive("reaction_totals", to=5000, totals=[likes(seq, 1) for seq in range(100, 100 + TOTALS_MAX)])
        self.assertEqual(list(self.counts()), [2, *range(101, 100 + TOTALS_MAX)])


class AnonymousViewerTest(unittest.IsolatedAsyncioTestCase):
    async def test_a_viewer_gets_state_and_signals_and_subscribes_again_after_a_gap(self):
        requests = []

        async def accept(socket):
            async def answer(*frames):
                requests.append(json.loads(await socket.recv())["subscribe"])
                for frame in ({"ok": {"id": requests[-1]["id"], "room": ROOM}}, *frames):
                    await socket.send(json.dumps(frame))

            signal = {"room": ROOM, "user": SYSTEM_USER, "kind": "floating_reactions", "data": '{"counts": {"🎉": 4}}'}
            await answer(
                {"snapshot": snapshot(2, messages=[{"event": event(2, text("recent"))}])},
                {"signal": {**signal, "user": "u", "data": "forged"}},
                {"signal": signal},
                {"reaction_totals": {"room": ROOM, "from": 3, "to": 600, "totals": [likes(2, 598)]}},
                {"event": event(602, text("live"))},
            )
            events = [event(601, text("missed")), event(602, text("live"))]
            await answer({"snapshot": snapshot(700, "resumed", 601, events=events, totals_from=2, totals=[likes(2, 696)])})
            await socket.wait_closed()

        server = await self.enterAsyncContext(serve(accept, "127.0.0.1", 0))
        async with asyncio.timeout(60), RealtimeClient(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}") as client:
            subscription = await client.subscribe(name="stage", workspace="acme", token="secret")
            self.assertEqual([message.text for message in subscription.recent.messages], ["recent"])
            self.assertEqual([(await anext(client.messages())).text for _ in range(2)], ["missed", "live"])
            self.assertEqual((await anext(client.views())).reactions, {2: {"👍": 696}})
            self.assertEqual(await anext(client.signals()), RoomSignal(ROOM, "floating_reactions", '{"counts": {"🎉": 4}}', {"🎉": 4}))
        self.assertEqual((requests[0]["name"], requests[1]["after"], requests[1]["token"]), ("acme\nstage", 600, "secret"))
