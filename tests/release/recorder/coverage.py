"""Fails a recording that leaves a table empty or an event kind unused."""

import re
import struct
from collections.abc import Iterator
from pathlib import Path

from .session import LEVEL, Session

UNUSED_TABLES = {
    "ChannelNames": "no release writes it",
    "Grants": "only a node on a database or a store process writes it",
    "ImportCursors": "only the importer of 0.1.0 wrote it",
    "JobCursors": "only nodes below feature level 2 write it",
    "UserSearch": "only nodes below feature level 2 write it",
}
UNUSED_EVENTS = {"room_deleted": "it is stored, but no route returns the history of a deleted channel"}
END_OF_ROWS = b"\xff" * 4
TOMBSTONE_OFFSET = 4


def live_rows(backup: Path) -> Iterator[tuple[bytes, bytes]]:
    """Yields keys, which start with their table's number, and values. `store/src/embedded/backup.rs` defines the format."""
    with (backup / "records").open("rb") as rows:
        while (length := rows.read(4)) != END_OF_ROWS:
            key, value = map(rows.read, struct.unpack(">II", length + rows.read(4)))
            if not value[TOMBSTONE_OFFSET]:
                yield key, value


def require_rows(backup: Path, *texts: str) -> None:
    """Each text must occur in the key or the value of an unencrypted row."""
    rows = b"".join(key + value for key, value in live_rows(backup))
    require("rows", set(texts), {text for text in texts if text.encode() in rows}, {})


def require_all_tables(source: Path, backup: Path) -> None:
    tables = re.findall(r'^ +(\w+) = (\d+), \w+, "', (source / "schema/src/record/mod.rs").read_text(), re.MULTILINE)
    used = {key[0] for key, _ in live_rows(backup)}
    require("tables", {name for name, _ in tables}, {name for name, number in tables if int(number) in used}, UNUSED_TABLES)


def require_all_events(source: Path, s: Session) -> None:
    variants = (source / "schema/src/event.rs").read_text().partition("pub enum EventBody {")[2].partition("\n}")[0]
    kinds = {re.sub("(?<=.)(?=[A-Z])", "_", name).lower() for name in re.findall(r"^    ([A-Z]\w+)", variants, re.MULTILINE)}
    pages = [s.get("ben", f"{s.room(name)}/messages?limit=200&level={LEVEL}") for name in s.rooms if name != "deleted"]
    bodies = [event["body"] for page in pages for event in page["events"]]
    require("event kinds", kinds, {body if isinstance(body, str) else next(iter(body)) for body in bodies}, UNUSED_EVENTS)


def require(what: str, declared: set[str], used: set[str], excused: dict[str, str]) -> None:
    if not declared:
        raise AssertionError(f"found no {what} in the release's source")
    if missing := declared - used - excused.keys():
        raise AssertionError(f"unused {what}: {sorted(missing)}; use them in a recorder module, or list them in {__name__} with a reason")
