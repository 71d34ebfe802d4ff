"""Pure. Keeps the pins, reaction totals and other state of subscribed rooms."""

from dataclasses import dataclass, field

from ..models import Json
from .events import apply_change, body_of, finished_messages, room_event_of
from .models import Deletion, Edit, HistoryDropped, Message, RoomView

PINS_MAX = 50
TOTALS_MAX = 1000
"""The messages per room whose totals are kept."""


@dataclass(slots=True)
class _State:
    installation: str
    seq: int
    """The events up to here are applied."""
    viewers: int
    options: Json
    pins: dict[int, Message]
    totals: dict[int, tuple[int, dict[str, int]]] = field(default_factory=dict)
    """The version and the counts by seq, least recently updated first."""

    def count(self, entries: list[Json], version: int) -> None:
        for entry in entries:
            seq = entry["seq"]
            if seq not in self.totals or self.totals[seq][0] <= version:
                self.totals.pop(seq, None)
                self.totals[seq] = version, {each["emoji"]: each["count"] for each in entry["counts"]}
        while len(self.totals) > TOTALS_MAX:
            del self.totals[next(seq for seq in self.totals if seq not in self.pins)]

    def apply(self, event: Json) -> bool:
        """Return whether the event may have changed the state."""
        if event["seq"] <= self.seq:
            return False
        self.seq = event["seq"]
        if (pin := body_of(event, "pin")) and not pin["on"]:
            return self.pins.pop(pin["target"], None) is not None
        match room_event_of(event):
            case Edit() as edit if edit.target in self.pins:
                apply_change(self.pins, edit)
            case Deletion(target=target) if target in self.pins or target in self.totals:
                self.pins.pop(target, None)
                self.totals.pop(target, None)
            case HistoryDropped(through=through):
                self.pins = {seq: message for seq, message in self.pins.items() if seq > through}
                self.totals = {seq: entry for seq, entry in self.totals.items() if seq > through}
            case _:
                return False
        return True


class Views:
    """Applies frames as they arrive, so the state can be ahead of the events that the application has taken."""

    def __init__(self) -> None:
        self.changed: dict[str, None] = {}
        """The rooms whose latest state the application has not taken."""
        self._rooms: dict[str, _State] = {}

    def get(self, room: str) -> RoomView | None:
        return self._view(room) if room in self._rooms else None

    def take(self) -> RoomView:
        room = next(iter(self.changed))
        del self.changed[room]
        return self._view(room)

    def subscribed(self, frame: Json) -> None:
        room = frame["room"]
        pins = finished_messages(frame["pins"])
        state = _State(frame["installation"], frame["head"], frame["viewers"], frame["options"], pins)
        previous = self._rooms.get(room)
        if previous and previous.installation == state.installation and frame["start"] == "resumed":
            state.totals = {seq: entry for seq, entry in previous.totals.items() if seq < frame["totals_from"] and seq not in pins}
            for event in frame["events"]:
                if deletion := body_of(event, "delete"):
                    state.totals.pop(deletion["target"], None)
        state.count(frame["totals"], frame["head"])
        self._rooms[room] = state
        self.changed[room] = None

    def remove(self, room: str) -> None:
        self._rooms.pop(room, None)
        self.changed.pop(room, None)

    def receive(self, kind: str, frame: Json) -> None:
        room = str(frame.get("room"))
        state = self._rooms.get(room)
        if state is None:
            return
        if kind in ("event", "events"):
            changes = [state.apply(event) for event in (frame["events"] if kind == "events" else [frame])]
            if not any(changes):
                return
        elif kind == "reaction_totals" and frame["totals"]:
            state.count(frame["totals"], frame["to"])
        elif kind == "pinned":
            pins = state.pins | finished_messages([frame["message"]])
            state.pins = dict(sorted(pins.items())[-PINS_MAX:])
            state.count([frame["totals"]], frame["head"])
        elif kind == "viewer_page":
            omitted = [{"seq": entry["event"]["seq"], "counts": []} for entry in frame["messages"] if entry["event"]["seq"] in state.totals]
            state.count(omitted + frame["totals"], frame["head"])
        elif kind == "viewers":
            state.viewers = frame["count"]
        elif kind == "viewer_options":
            state.options = frame["options"]
        else:
            return
        self.changed[room] = None

    def _view(self, room: str) -> RoomView:
        state = self._rooms[room]
        reactions = {seq: dict(counts) for seq, (_, counts) in state.totals.items() if counts}
        denied = tuple(state.options.get("denied", ()))
        return RoomView(room, tuple(state.pins.values()), reactions, state.viewers, state.options.get("custom"), denied)
