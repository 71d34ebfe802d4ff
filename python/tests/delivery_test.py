"""Ordered delivery, against a model of the server's rooms."""

import random
import unittest

from hubbub.realtime import Deletion, Edit, HistoryDropped, InstallationChanged, Positions, Reaction, RealtimeError, RoomClosed
from hubbub.realtime.delivery import FETCHES_MAX, LEFT_ROOMS_MAX, PAGE_EVENTS, REFUSALS_MAX, Delivery
from hubbub.realtime.events import history_page

ME = "me"
JOIN, LEAVE = {"member": {"user": ME, "role": "member"}}, {"member": {"user": ME, "role": None}}
PROMOTION = {"member": {"user": ME, "role": "moderator"}}


def created(*members):
    return {"created": {"members": [{"user": user, "role": "member"} for user in members]}}


def text(value):
    return {"message": {"text": value}}


class World:
    """The rooms' logs, and one client's `Delivery`."""

    def __init__(self, capacity=1000, page_size=PAGE_EVENTS):
        self.logs, self.notices, self.now, self.page_size = {}, [], 1000.0, page_size
        self.delivery = Delivery(capacity, self.notices.append)

    def append(self, room, *bodies, live=False):
        log = self.logs.setdefault(room, [])
        for body in bodies:
            log.append({"room": room, "seq": len(log) + 1, "ordinal": 0, "at": self.now * 1000, "user": "u", "cmid": "c", "body": body})
            if live:
                self.receive("event", log[-1])

    def receive(self, kind, frame):
        self.delivery.receive(kind, frame, self.now)

    def ready(self, *rooms, installation="first"):
        self.delivery.disconnected()
        states = [{"room": room, "head": len(self.logs[room])} for room in rooms]
        self.receive("ready", {"user": ME, "installation": installation, "now": self.now * 1000, "rooms": states})

    def announce(self, room):
        self.receive("room", {"room": room, "head": len(self.logs[room])})

    def subscribed(self, room, start):
        frame = {"room": room, "installation": "first", "head": len(self.logs[room]), "start": start, "events": self.logs[room][-1:]}
        self.delivery.subscribed(frame, self.now)

    def page(self, request):
        log = self.logs[request["room"]]
        if "after" in request:
            start, end = request["after"], request["after"] + self.page_size
        else:
            end = (request["before"] or len(log) + 1) - 1
            start = max(end - self.page_size, 0)
        return {"from": start + 1, "head": len(log), "events": log[start:end]}

    def drain(self):
        """Answer all fetches, and return the texts that the application gets."""
        texts = []
        while True:
            while self.delivery.queue:
                texts.append(self.delivery.take().text)
            requests = self.delivery.fetches(self.now)
            if not requests:
                return texts
            for request in requests:
                self.delivery.fetched(request["room"], self.page(request), self.now)


class PositionChangesTest(unittest.TestCase):
    def test_applying_the_changes_gives_the_positions(self) -> None:
        for seed in range(50):
            rng, world, rooms, installation = random.Random(seed), World(capacity=8), ["a", "b", "c"], "first"
            saved = {"lost": 3}
            world.delivery = Delivery(8, world.notices.append, Positions(installation, saved))
            for room in rooms:
                world.append(room, created(ME))
            world.ready(*rooms)
            for step in range(200):
                action = rng.randrange(20)
                if action < 10:
                    world.append(rng.choice(rooms), rng.choice([text("t"), text("t"), LEAVE, JOIN]), live=action < 8)
                elif action < 16 and world.delivery.queue:
                    world.delivery.take()
                elif action < 19:
                    world.drain()
                else:
                    installation = rng.choice([installation, installation, str(step)])
                    world.ready(*rng.sample(rooms, 2), installation=installation)
                changes = world.delivery.take_position_changes()
                saved = {room: seq for room, seq in (saved | changes.rooms).items() if seq is not None}
                self.assertEqual(Positions(changes.installation, saved), world.delivery.positions(), seed)

    def test_a_message_changes_only_its_room(self) -> None:
        world = World()
        for room in "abc":
            world.append(room, created(ME))
        world.ready(*"abc")
        self.assertEqual(world.delivery.take_position_changes().rooms, {"a": 1, "b": 1, "c": 1})
        world.append("b", text("one"), text("two"), live=True)
        world.delivery.take()
        self.assertEqual(world.delivery.take_position_changes().rooms, {"b": 2})


class RandomFaultsTest(unittest.TestCase):
    def test_each_message_of_a_membership_arrives_once_and_in_order(self):
        for seed in range(200):
            with self.subTest(seed=seed):
                self.simulate(random.Random(seed))

    def simulate(self, rng):
        capacity = rng.choice([1, 4, 50])
        world = World(capacity, page_size=rng.choice([1, 3, 20]))
        expected, received, in_flight = {"r0": []}, [], []
        world.append("r0", created(ME), text("old"))
        world.ready("r0")
        for step in range(300):
            world.now += rng.random()
            room, delivery = rng.choice(list(expected)), world.delivery
            match rng.choices(["post", "other", "repeat", "join", "absence", "answer", "take", "reconnect"], [9, 2, 2, 1, 1, 9, 9, 1])[0]:
                case "post":
                    expected[room].append(f"{room} {step}")
                    world.append(room, text(f"{room} {step}"), live=rng.random() < 0.8)
                case "other":
                    world.append(room, rng.choice(["erased", {"unknown": 1}]), live=True)
                case "repeat":
                    world.receive("events", {"room": room, "events": world.logs[room][-3:]})
                case "join" if len(expected) < 8:
                    room = f"r{len(expected)}"
                    expected[room] = [f"{room} first"]
                    world.append(room, created("u"), text("before the join"))
                    world.append(room, JOIN, text(f"{room} first"), PROMOTION, live=rng.random() < 0.5)
                    world.announce(room)
                case "absence" if room in delivery.positions().rooms:
                    world.append(room, LEAVE, text("while absent"), JOIN)
                    world.announce(room)
                case "answer" if in_flight:
                    request, page = in_flight.pop(rng.randrange(len(in_flight)))
                    delivery.fetched(request["room"], page if rng.random() < 0.8 else RealtimeError("", "busy", temporary=True), world.now)
                case "take" if delivery.queue:
                    received.append(delivery.take().text)
                case "reconnect":
                    while in_flight:
                        delivery.fetched(in_flight.pop()[0]["room"], RealtimeError("closed"), world.now)
                    world.ready(*expected)
            in_flight += [(request, world.page(request)) for request in delivery.fetches(world.now)]
            self.assertLessEqual(len(in_flight), FETCHES_MAX)
            self.assertLessEqual(len(delivery.queue), capacity + FETCHES_MAX * world.page_size)
        for request, page in in_flight:
            world.delivery.fetched(request["room"], page, world.now)
        world.ready(*expected)
        received += world.drain()
        self.assertEqual({room: [each for each in received if each.startswith(room)] for room in expected}, expected)
        self.assertEqual(len(received), sum(map(len, expected.values())))


class DeliveryTest(unittest.TestCase):
    def setUp(self):
        self.world = World()
        self.world.append("a", created(ME), text("old"))
        self.world.ready("a")

    def test_a_reconnect_fetches_only_rooms_with_news(self):
        world = World()
        for room in range(10_000):
            world.append(room, created(ME))
        world.ready(*world.logs)
        world.append(77, text("news"))
        world.ready(*world.logs)
        self.assertEqual([request["room"] for request in world.delivery.fetches(world.now)], [77])

    def test_a_room_that_catches_up_does_not_hold_up_another(self):
        world = self.world
        world.append("b", created(ME), live=True)
        world.drain()
        world.append("a", *[text("gap")] * 5000)
        world.receive("gap", {"room": "a", "from": 3, "to": 5002})
        while requests := world.delivery.fetches(world.now):
            world.delivery.fetched("a", world.page(requests[0]), world.now)
        world.append("b", text("live"), live=True)
        self.assertEqual(world.delivery.queue[-1].text, "live")

    def test_behind_is_answered_even_if_nothing_is_missing(self):
        self.world.receive("behind", {"room": "a", "head": 1})
        self.assertEqual(self.world.delivery.fetches(self.world.now), [{"room": "a", "after": 2, "limit": PAGE_EVENTS}])

    def test_an_old_role_change_is_not_taken_for_the_join_and_a_recent_one_hides_nothing(self):
        world = self.world
        world.append("b", created(ME), text("earlier membership"), PROMOTION, LEAVE, text("absent"), JOIN, text("1"), PROMOTION, text("2"))
        world.now += 3600
        world.ready("a", "b")
        self.assertEqual(world.drain(), ["1", "2"])

    def test_nothing_between_a_removal_and_a_return_is_delivered(self):
        world = self.world
        world.append("a", text("1"), LEAVE, live=True)
        world.append("a", text("absent"), JOIN, text("2"))
        world.announce("a")
        self.assertEqual((world.drain(), world.notices), (["1", "2"], [RoomClosed("a", 4, "removed")]))

    def test_positions_in_the_middle_of_an_absence_lose_nothing_and_skip_it(self):
        for taken, expected in [(0, ["1", "2"]), (1, ["2"])]:
            world = World(page_size=3)
            world.append("a", created(ME))
            world.ready("a")
            world.append("a", text("1"), LEAVE, text("absent"), text("absent"), JOIN, text("2"))
            world.ready("a")
            world.delivery.fetched("a", world.page(world.delivery.fetches(world.now)[0]), world.now)
            for _ in range(taken):
                world.delivery.take()
            world.delivery = Delivery(10, world.notices.append, world.delivery.positions())
            world.ready("a")
            self.assertEqual(world.drain(), expected)

    def test_a_room_that_keeps_refusing_is_reported(self):
        world = self.world
        world.receive("gap", {"room": "a", "from": 3, "to": 9})
        for _ in range(REFUSALS_MAX):
            self.assertEqual((len(world.delivery.fetches(world.now)), world.notices), (1, []))
            world.delivery.fetched("a", RealtimeError("", "not_found"), world.now)
            self.assertEqual(world.delivery.fetches(world.now), [])
            world.now += 20
        self.assertEqual((world.delivery.fetches(world.now), world.notices), ([], [RoomClosed("a", 2, "removed")]))

    def test_a_removal_after_a_gap_is_reported_at_the_first_refusal(self):
        world = self.world
        world.append("a", *[{"member": {"user": f"other{n}", "role": None}} for n in range(7)])
        world.receive("gap", {"room": "a", "from": 3, "to": 9})
        world.append("a", LEAVE, live=True)
        self.assertEqual(len(world.delivery.fetches(world.now)), 1)
        world.delivery.fetched("a", RealtimeError("", "not_found"), world.now)
        self.assertEqual(world.notices, [RoomClosed("a", 2, "removed")])

    def test_positions_count_only_what_was_taken(self):
        world = self.world
        world.append("a", text("1"), text("2"), live=True)
        world.delivery.take()
        self.assertEqual(world.delivery.positions(), Positions("first", {"a": 3}))
        world.append("b", created("u"), text("before the join"), JOIN, text("3"))
        world.delivery = Delivery(10, world.notices.append, world.delivery.positions())
        world.ready("a", "b")
        self.assertEqual(world.drain(), ["2", "3"])

    def test_changes_arrive_in_order_with_the_messages_live_or_from_history(self):
        world = self.world
        world.append("a", text("1"), {"edit": {"target": 3, "text": ""}}, live=True)
        world.append("a", {"edit_custom": {"target": 3, "custom": {}}}, {"encrypted_edit": {"target": 3}}, {"pin": {"target": 3}})
        world.append("a", {"react": {"target": 3, "emoji": "👍", "on": False}}, {"delete": {"target": 3, "reason": "spam"}})
        world.append("a", {"history_dropped": {"through": 2}}, live=True)
        world.delivery.select(changes=True)
        world.delivery.fetched("a", world.page(world.delivery.fetches(world.now)[0]), world.now)
        self.assertEqual((world.delivery.take().text, world.delivery.positions().rooms), ("1", {"a": 3}))
        expected = [
            Edit("a", 4, 1_000_000, "u", 3, text=""),
            Edit("a", 5, 1_000_000, "u", 3, custom={}),
            Edit("a", 6, 1_000_000, "u", 3, encrypted=True),
            Reaction("a", 8, 1_000_000, "u", 3, "👍", False),
            Deletion("a", 9, 1_000_000, "u", 3, "spam"),
            HistoryDropped("a", 10, 1_000_000, "u", 2),
        ]
        self.assertEqual(list(world.delivery.queue), expected)
        self.assertRaises(RuntimeError, world.delivery.select, changes=False)

    def test_changes_take_no_space_from_a_reader_of_messages(self):
        world, like = self.world, {"react": {"target": 2, "emoji": "👍", "on": True}}
        world.append("a", text("1"), like, live=True)
        world.delivery.select(changes=False)
        world.append("a", *[like] * 1000, text("2"), live=True)
        self.assertEqual([message.text for message in world.delivery.queue], ["1", "2"])

    def visit(self, rooms):
        """Join, read and leave each room, as a support bot does."""
        for room in rooms:
            self.world.append(room, created(ME), text("question"), live=True)
            self.assertEqual(self.world.drain(), ["question"])
            self.world.delivery.marked_read({"room": room, "seq": 2, "ordinal": 1})
            self.world.append(room, LEAVE, live=True)

    def test_only_the_latest_left_rooms_are_remembered_and_a_return_to_a_forgotten_one_repeats_nothing(self):
        world, rooms = self.world, range(LEFT_ROOMS_MAX + 500)
        self.visit(rooms)
        self.assertEqual([room for room in ["a", *rooms] if world.delivery.head(room)], ["a", *rooms[500:]])
        world.append(0, text("absent"), JOIN, text("back"))
        world.announce(0)
        self.assertEqual(world.drain(), ["back"])

    def test_a_room_that_only_refused_history_keeps_its_position(self):
        world = self.world
        world.append("a", text("missed"))
        world.receive("gap", {"room": "a", "from": 3, "to": 3})
        while world.delivery.fetches(world.now):
            world.delivery.fetched("a", RealtimeError("", "not_found"), world.now)
            world.now += 20
        self.visit(range(LEFT_ROOMS_MAX + 1))
        world.ready("a")
        self.assertEqual(world.drain(), ["missed"])

    def test_a_read_marker_that_the_server_lost_is_found(self):
        markers = [{"room": "a", "seq": seq, "ordinal": seq - 1} for seq in (2, 1)]
        for marker in markers:
            self.world.delivery.marked_read(marker)
        states = [{"read_seq": 1}, {"read_seq": 2}, {"read_seq": 1, "unread_from": 2}]
        self.assertEqual([self.world.delivery.lost_read_markers([{"room": "a", **state}]) for state in states], [markers[:1], [], []])

    def test_another_installation_resets_the_positions(self):
        world = self.world
        world.append("a", text("queued"), live=True)
        world.logs.clear()
        world.append("a", created(ME), *[text("restored")] * 4)
        world.ready("a", installation="second")
        self.assertEqual((world.delivery.positions(), world.notices), (Positions("second", {"a": 5}), [InstallationChanged("second")]))
        world.append("a", text("new"), live=True)
        self.assertEqual(world.drain(), ["queued", "new"])

    def test_a_viewer_fetches_what_was_skipped_once_it_is_subscribed_again(self):
        world = self.world
        world.append("open", created("u"), text("recent"))
        world.subscribed("open", "recent")
        world.append("open", text("1"))
        world.append("open", text("2"), live=True)
        world.ready("a")
        self.assertEqual((world.drain(), world.delivery.head("open")), ([], None))
        world.subscribed("open", "skipped")
        self.assertEqual(world.drain(), ["1", "2"])
        world.delivery.unsubscribed("open")
        world.append("open", text("late"), live=True)
        self.assertEqual(world.drain(), [])

    def test_a_history_page_has_the_latest_custom_data(self):
        self.world.append("a", text("offer"), *[{"edit_custom": {"target": 3, "custom": {"price": price}}} for price in (40, 35)])
        log = self.world.logs["a"]
        page = history_page({"from": 3, "events": log[2:3], "marks": log[:2:-1], "authors": []})
        self.assertEqual([(message.text, message.custom) for message in page.messages], [("offer", {"price": 35})])

    def test_a_history_page_has_its_latest_edits_and_no_deleted_message(self):
        edits = [{"edit": {"target": 3, "text": version}} for version in ("second", "third")]
        self.world.append("a", text("first"), "erased", *edits, {"delete": {"target": 2}})
        log = self.world.logs["a"]
        page = history_page({"from": 2, "events": log[1:4], "marks": log[:3:-1], "authors": []})
        self.assertEqual(([message.text for message in page.messages], page.before), (["third"], 2))

    def test_an_imported_message_has_its_original_and_its_stored_time(self):
        body = {"message": {"text": "old", "origin": {"at": 1_000}}}
        event = {"room": "room", "seq": 2, "ordinal": 1, "at": 2_000, "user": "ada", "cmid": "", "body": body}
        [message] = history_page({"from": 1, "events": [event], "authors": []}).messages
        self.assertEqual((message.at, message.stored_at), (1_000, 2_000))
