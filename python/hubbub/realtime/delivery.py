"""Pure. Turns frames and history pages into each room's events: once, in order and without holes.

An event is accepted only if it is the next of its room and the queue has space. Any other event merely raises the room's head, and is
fetched from history later. Memory is therefore bounded although the socket is always read, so a full queue never delays an `ok`.

A viewer gets totals instead of reactions. It catches up by subscribing again, which replays the other events, and
reads history, which has every reaction, only for what the node cannot replay.
"""

from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass
from itertools import islice

from ..models import Json
from .errors import RealtimeError, backoff
from .events import membership_after, message_of, room_event_of
from .join_search import JoinSearch
from .models import InstallationChanged, Message, Notice, PositionChanges, Positions, Reaction, RoomClosed, RoomEvent

PAGE_EVENTS = 200
HALVINGS_MAX = 7
"""Halving `PAGE_EVENTS` this often leaves one event."""
FETCHES_MAX = 4
RESUME_ROOMS_MAX = 200
"""Keeps `hello` small. Other rooms with news are fetched."""
JOIN_MARGIN_MS = 60_000
REFUSALS_MAX = 4
"""A node can refuse a new member for a moment, so one refusal does not prove a removal."""
LEFT_ROOMS_MAX = 1000
"""The position in a room that was left shortens the search after a return. Without it, the search ends at the user's removal."""
REPLAY_ATTEMPTS_MAX = 3
"""History is the fallback, because it needs no viewer token, and that may have expired."""


@dataclass(frozen=True, slots=True)
class Replay:
    """A request to subscribe to the room again."""

    room: str


@dataclass(slots=True)
class Room:
    seq: int = 0
    """Every event up to here was queued or skipped."""
    head: int = 0
    is_member: bool = False
    may_be_member: bool = False
    """No event or `ready` has shown a removal. If only refusals suggest one, forgetting `seq` could repeat messages."""
    member_at: int = 0
    """The highest head at which the user is known to have been a member."""
    removed_at: int = 0
    """The user's removal while `seq` lies between it and their return, and otherwise 0."""
    is_viewer: bool = False
    is_subscribed: bool = False
    """The viewer's subscription exists on the current connection."""
    wants_reactions: bool = False
    """The viewer reads the reactions that totals stand for from history."""
    missed_totals: bool = False
    """The server sent `behind` after the latest snapshot."""
    history_to: int = 0
    """A replay cannot supply the events up to here."""
    must_fetch: bool = False
    """After `behind`, the server withholds events until it has sent a page, even an empty one."""
    search: JoinSearch | None = None
    failures: int = 0
    refusals: int = 0
    retry_at: float = 0
    read_marker: Json | None = None

    @property
    def skips_reactions(self) -> bool:
        return self.is_viewer and not self.is_member and not self.wants_reactions

    @property
    def needs_replay(self) -> bool:
        has_missed = self.missed_totals or (self.skips_reactions and self.seq < self.head)
        return self.is_subscribed and has_missed and self.seq >= self.history_to

    @property
    def needs_fetch(self) -> bool:
        lags = self.search is not None or self.must_fetch or self.seq < self.head
        return self.needs_replay or ((self.is_member or self.is_subscribed) and lags)


class Delivery:
    """Tracks each room's position and the events that the application has not taken. `now` is monotonic time in seconds."""

    def __init__(self, capacity: int, notify: Callable[[Notice], None], saved: Positions | None = None) -> None:
        self.user: str | None = None
        self.queue: deque[RoomEvent] = deque()
        # None until the application has chosen.
        self._has_changes: bool | None = None
        self._capacity = capacity
        self._notify = notify
        self._installation = saved.installation if saved else None
        self._has_positions = saved is not None
        saved_rooms = saved.rooms.items() if saved else ()
        # Ordered by latest activity.
        self._rooms = defaultdict(Room, {room: Room(seq, is_member=True, may_be_member=True) for room, seq in saved_rooms})
        self._saved_rooms = list(self._rooms)
        # The rooms whose position may have changed. None until the application first asks.
        self._changed: set[str] | None = None
        # The seqs in `queue` by room, without outdated ones.
        self._queued: defaultdict[str, deque[int]] = defaultdict(deque)
        # Pages shrink while they are lost with the connection, because a slow network may never carry a full one in time.
        self._halvings = 0
        self._left: OrderedDict[str, None] = OrderedDict()
        self._lagging: dict[str, None] = {}
        self._fetching: dict[str, JoinSearch | None] = {}
        self._paused_until = 0.0
        self._clock_offset_ms = 0.0
        self._last_frame_ms: float | None = None
        # The number of queued events that belong to an earlier installation.
        self._outdated = 0

    def select(self, *, changes: bool) -> None:
        """Choose, once, whether the queue holds changes to messages. Unwanted ones would take the space of messages."""
        if self._has_changes not in (None, changes):
            raise RuntimeError("use either messages() or events(), which includes the messages")
        if self._has_changes is None and not changes:
            self._outdated = sum(isinstance(event, Message) for event in islice(self.queue, self._outdated))
            messages = [event for event in self.queue if isinstance(event, Message)]
            self.queue.clear()
            self.queue.extend(messages)
            self._mark_changed(*self._queued)
            self._queued.clear()
            for message in messages[self._outdated :]:
                self._queued[message.room].append(message.seq)
        self._has_changes = changes

    def take(self) -> RoomEvent:
        event = self.queue.popleft()
        if self._outdated:
            self._outdated -= 1
            return event
        self._queued[event.room].popleft()
        if not self._queued[event.room]:
            del self._queued[event.room]
        self._mark_changed(event.room)
        return event

    def positions(self) -> Positions | None:
        if self._installation is None or not self._has_positions:
            return None
        return Positions(self._installation, {key: seq for key in self._rooms if (seq := self._position(key)) is not None})

    def take_position_changes(self) -> PositionChanges | None:
        if self._installation is None or not self._has_positions:
            return None
        keys = [*self._saved_rooms, *self._rooms] if self._changed is None else self._changed
        self._changed, self._saved_rooms = set(), []
        return PositionChanges(self._installation, {key: self._position(key) for key in keys})

    def resume(self) -> list[Json]:
        """Return the positions for `hello`."""
        rooms = ({"room": key, "seq": room.seq} for key, room in reversed(self._rooms.items()) if room.is_member and not room.search)
        return list(islice(rooms, RESUME_ROOMS_MAX))

    def viewer_position(self, key: str) -> int | None:
        room = self._rooms.get(key)
        return room.seq if room and room.is_viewer and not room.search else None

    def head(self, key: str) -> int | None:
        """Return the known head, or None while requests for the room must wait for its subscription to be restored."""
        room = self._rooms.get(key) or Room()
        return None if room.is_viewer and not room.is_subscribed and not room.is_member else room.head

    def marked_read(self, marker: Json) -> None:
        room = self._rooms.get(marker["room"])
        if room and (room.read_marker is None or marker["seq"] > room.read_marker["seq"]):
            room.read_marker = marker

    def lost_read_markers(self, states: list[Json]) -> list[Json]:
        """Return the markers that are ahead of the rooms in `ready`. A node that crashes can lose the latest ones."""
        return [
            marker
            for state in states
            if (marker := self._rooms[state["room"]].read_marker) and marker["seq"] > state["read_seq"] and "unread_from" not in state
        ]

    def receive(self, kind: str, frame: Json, now: float) -> None:
        """Apply a frame that is not a response."""
        if kind == "ready":
            self._ready(frame, now)
        elif kind == "room":
            self._joined(frame["room"], frame["head"], self._server_ms(now))
        elif kind in ("event", "events"):
            for event in frame["events"] if kind == "events" else [frame]:
                self._accept(event, now, has_space=len(self.queue) < self._capacity)
        elif kind == "gap":
            self._raise_head(frame["room"], frame["to"])
        elif kind == "reaction_totals":
            self._skip_reactions(frame["room"], frame["from"], frame["to"])
        elif kind == "behind":
            room = self._rooms[frame["room"]]
            room.must_fetch = True
            room.missed_totals = room.is_viewer
            self._raise_head(frame["room"], frame["head"])
        if self.user:
            self._last_frame_ms = self._server_ms(now)

    def subscribed(self, frame: Json, now: float, *, wants_reactions: bool = False) -> None:
        """Apply a `snapshot` frame."""
        self._check_installation(frame["installation"])
        room = self._rooms[frame["room"]]
        if not room.is_member and not room.is_viewer:
            room.seq = max(room.seq, frame["head"])
        room.is_viewer = room.is_subscribed = True
        room.wants_reactions = wants_reactions
        room.missed_totals = False
        if room.skips_reactions:
            room.must_fetch = False
        if frame["start"] != "resumed" or frame["head"] < room.head:
            room.history_to = max(room.head, frame["head"])
        if frame["start"] == "resumed":
            self._resume(frame, now)
        self._raise_head(frame["room"], frame["head"])

    def unsubscribed(self, key: str, reason: str | None = None) -> None:
        """End a subscription. `reason` is None if the application ended it."""
        room = self._rooms[key]
        room.is_viewer = room.is_subscribed = False
        self._classify(key)
        if reason and not room.is_member:
            self._notify(RoomClosed(key, room.seq, reason))

    def disconnected(self) -> None:
        """The next `ready` or `snapshot` shows which rooms lag."""
        self._lagging.clear()
        for room in self._rooms.values():
            room.is_subscribed = room.must_fetch = False
            room.retry_at = 0

    def fetches(self, now: float) -> list[Json | Replay]:
        """Return the `history` requests and replays to send. The caller must pass the outcome of each to `fetched` or `replayed`."""
        # Pages get half of the queue, so that other rooms' live events still find space.
        if len(self.queue) * 2 >= self._capacity or now < self._paused_until:
            return []
        due = (key for key in self._lagging if key not in self._fetching and self._rooms[key].retry_at <= now)
        requests: list[Json | Replay] = []
        for key in list(islice(due, FETCHES_MAX - len(self._fetching))):
            room = self._rooms[key]
            self._fetching[key] = room.search
            if room.needs_replay:
                requests.append(Replay(key))
            else:
                room.must_fetch = False
                position = {"before": room.search.before} if room.search else {"after": room.seq}
                requests.append({"room": key, "limit": PAGE_EVENTS >> self._halvings, **position})
            # A room that is still behind after its page goes to the back of the line.
            del self._lagging[key]
        return requests

    def fetched(self, key: str, page: Json | RealtimeError, now: float) -> None:
        room, search = self._rooms[key], self._fetching.pop(key)
        if isinstance(page, RealtimeError):
            self._fetch_failed(key, page, now)
        elif (search and page["head"] < search.head) or (not page["events"] and room.seq < room.head):
            self._fetch_failed(key, RealtimeError("the node lags behind", "unavailable", temporary=True), now)
        else:
            room.failures = room.refusals = 0
            self._halvings = max(self._halvings - 1, 0)
            room.head = max(room.head, page["head"])
            if search and search is room.search and (start := search.read(page)) is not None:
                room.seq, room.search = start, None
            for event in page["events"]:
                self._accept(event, now, has_space=True)
        self._classify(key)

    def replayed(self, key: str, error: RealtimeError | None, now: float) -> None:
        """Without an error, `subscribed` has applied the response."""
        room = self._rooms[key]
        del self._fetching[key]
        if error is None:
            room.failures = 0
        elif error.code != "offline":
            room.retry_at = now + max(error.retry_after, backoff(room.failures))
            room.failures += 1
            if room.failures >= REPLAY_ATTEMPTS_MAX:
                room.history_to = room.head
                room.missed_totals = False
        self._classify(key)

    def _position(self, key: str) -> int | None:
        room = self._rooms.get(key)
        if room is None or not room.is_member or room.search:
            return None
        # A client that continues during an absence has to see the removal again.
        seq = room.removed_at - 1 if room.removed_at else room.seq
        return min(seq, self._queued[key][0] - 1) if key in self._queued else seq

    def _mark_changed(self, *keys: str) -> None:
        if self._changed is not None:
            self._changed.update(keys)

    def _resume(self, snapshot: Json, now: float) -> None:
        """Every seq between a snapshot's events is a reaction. Like a page, a replay may overfill the queue, so that it makes progress."""
        key, first = snapshot["room"], snapshot["from"]
        for event in snapshot["events"]:
            self._skip_reactions(key, first, event["seq"] - 1)
            self._accept(event, now, has_space=len(self.queue) < self._capacity + PAGE_EVENTS)
            first = event["seq"] + 1
        self._skip_reactions(key, first, snapshot["head"])

    def _skip_reactions(self, key: str, first: int, last: int) -> None:
        """Pass the seqs from `first` to `last`, unless their events are wanted. A member gets those live, and a viewer from history."""
        room = self._rooms.get(key)
        if room and room.is_viewer and not room.is_member:
            if room.skips_reactions and first <= room.seq + 1:
                room.seq = max(room.seq, last)
            self._raise_head(key, last)

    def _fetch_failed(self, key: str, error: RealtimeError, now: float) -> None:
        if error.code == "offline":
            self._halvings = min(self._halvings + 1, HALVINGS_MAX)
            return
        room = self._rooms[key]
        room.must_fetch = True
        room.retry_at = now + max(error.retry_after, backoff(room.failures))
        room.failures += 1
        room.refusals += not error.temporary
        if error.code == "rate_limited":
            self._paused_until = room.retry_at
        # In a bulk change, the user's removal follows a gap that they can no longer read.
        is_removed = room.refusals >= REFUSALS_MAX or not room.may_be_member
        if room.is_member and is_removed and error.code in ("not_found", "not_member", "forbidden"):
            self._removed(key)

    def _ready(self, frame: Json, now: float) -> None:
        self._check_installation(frame["installation"])
        self.user, self._clock_offset_ms = frame["user"], frame["now"] - now * 1000
        heads = {state["room"]: state["head"] for state in frame["rooms"]}
        for key, room in list(self._rooms.items()):
            if (room.is_member or room.may_be_member) and key not in heads:
                room.may_be_member = False
                self._removed(key)
        for key, head in heads.items():
            if not self._has_positions:
                self._rooms[key] = Room(head, head, is_member=True)
            self._joined(key, head, self._last_frame_ms)
        self._has_positions = True

    def _check_installation(self, installation: str) -> None:
        if self._installation not in (None, installation):
            self._mark_changed(*self._rooms)
            self._rooms.clear()
            self._queued.clear()
            self._left.clear()
            self._lagging.clear()
            self._has_positions, self._outdated = False, len(self.queue)
            self._notify(InstallationChanged(installation))
        self._installation = installation

    def _joined(self, key: str, head: int, absent_ms: float | None) -> None:
        """Record that the user is a member at `head`. If that is news, they were not one at the server time `absent_ms`."""
        room = self._rooms[key]
        if not room.is_member and not room.is_viewer:
            room.search = JoinSearch(self.user, room.seq, head, None if absent_ms is None else absent_ms - JOIN_MARGIN_MS)
        room.is_member = room.may_be_member = True
        room.member_at = max(room.member_at, head)
        room.refusals = 0
        self._raise_head(key, head)

    def _removed(self, key: str) -> None:
        room = self._rooms[key]
        if room.is_member and not room.is_viewer:
            self._notify(RoomClosed(key, room.seq, "removed"))
        room.is_member, room.removed_at, room.search = False, 0, None
        self._classify(key)

    def _accept(self, event: Json, now: float, *, has_space: bool) -> None:
        key, seq = event["room"], event["seq"]
        room = self._rooms[key] = self._rooms.pop(key) if key in self._rooms else Room()
        is_member = membership_after(event, self.user)
        if is_member and seq > room.seq:
            self._joined(key, seq, self._server_ms(now))
        elif is_member is False and seq >= room.member_at:
            room.may_be_member = False
        if (room.is_member or room.is_viewer) and not room.search and seq == room.seq + 1:
            convert = message_of if self._has_changes is False else room_event_of
            item = convert(event) if room.is_viewer or not room.removed_at else None
            if room.skips_reactions and isinstance(item, Reaction):
                item = None
            if has_space or not item:
                room.seq = seq
                if item:
                    self.queue.append(item)
                    self._queued[key].append(seq)
                if is_member is not None:
                    room.removed_at = 0 if is_member else seq
                if room.removed_at and seq >= room.member_at:
                    self._removed(key)
        self._raise_head(key, seq)

    def _raise_head(self, key: str, head: int) -> None:
        room = self._rooms[key]
        room.head = max(room.head, head)
        self._classify(key)

    def _classify(self, key: str) -> None:
        """File a room that has changed as lagging, as left or as neither, and forget the oldest left one."""
        room = self._rooms[key]
        self._mark_changed(key)
        if room.needs_fetch:
            self._lagging[key] = None
        else:
            self._lagging.pop(key, None)
        self._left.pop(key, None)
        if not (room.is_member or room.may_be_member or room.is_viewer):
            self._left[key] = None
            if len(self._left) > LEFT_ROOMS_MAX:
                del self._rooms[self._left.popitem(last=False)[0]]

    def _server_ms(self, now: float) -> float:
        return now * 1000 + self._clock_offset_ms
