"""Fails a recording that leaves a table empty, or lacks an event kind or a stored kind of a feature level."""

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
# The kinds in `schema/src/level.rs`, in snake case, each with the bytes that one row's key and value must contain.
KIND_MARKERS = {
    "data_center": [b"data center", b"generation"],
    "store_identity": [b"store", b"origin", b"claim"],
    # The byte after the field's name is MessagePack's `true` or `false`.
    "receipt_position": [b"positions", b"is_read\xc3"],
    "receipt_position of a delivery": [b"positions", b"is_read\xc2"],
    "room_summary": [b"slot", b"settings", b"members", b"removed"],
    "shared_cursor": [b"shared", b"consumers", b"seq"],
    "feed_handover": [b"feed", b"consumers", b"block"],
    "push_claim": [b"push claim", b"digest"],
    "push_backfill": [b"push backfill", b"finished_at"],
    "room_head_extra": [b"head", b"ordinal", b"sent_at"],
    "notify_account_extra": [b"devices", b"data_only"],
    "webhook_batch": [b"others_start", b"batch\xc3"],
    "owned_shard": [b"shard", b"files", b"pages"],
    "owned_page": [b"pages", b"revision", b"files"],
    "message_silent": [b"silent\xc3"],
}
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


def require_kinds_in_backup(source: Path, backup: Path) -> None:
    """The backup must not be encrypted."""
    require_kinds(source, [key + value for key, value in live_rows(backup)], {"data_center": "only a node on a database writes it"})


def require_kinds_in_keyspace(source: Path, statements: list[str]) -> None:
    require_kinds(source, [bytes.fromhex("".join(re.findall(r"\b0x([0-9a-f]*)", statement))) for statement in statements], {})


def require_kinds(source: Path, rows: list[bytes], excused: dict[str, str]) -> None:
    listed = re.findall(r'"(?:type|record|event) (\w+)"', (source / "schema/src/level.rs").read_text())
    found = {kind for kind, markers in KIND_MARKERS.items() if any(all(marker in row for marker in markers) for row in rows)}
    require("stored kinds", {*map(snake_case, listed), *KIND_MARKERS}, found, excused)


def snake_case(name: str) -> str:
    return re.sub("(?<=.)(?=[A-Z])", "_", name).lower()


def require_all_events(source: Path, s: Session) -> None:
    variants = (source / "schema/src/event.rs").read_text().partition("pub enum EventBody {")[2].partition("\n}")[0]
    kinds = {snake_case(name) for name in re.findall(r"^    ([A-Z]\w+)", variants, re.MULTILINE)}
    pages = [s.get("ben", f"{s.room(name)}/messages?limit=200&level={LEVEL}") for name in s.rooms if name != "deleted"]
    bodies = [event["body"] for page in pages for event in page["events"]]
    require("event kinds", kinds, {body if isinstance(body, str) else next(iter(body)) for body in bodies}, UNUSED_EVENTS)


def require(what: str, declared: set[str], used: set[str], excused: dict[str, str]) -> None:
    if not declared:
        raise AssertionError(f"found no {what} in the release's source")
    if missing := declared - used - excused.keys():
        raise AssertionError(f"unused {what}: {sorted(missing)}; use them in a recorder module, or list them in {__name__} with a reason")
