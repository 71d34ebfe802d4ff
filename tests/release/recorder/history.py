"""An application's history, which the server API imports with its original times, and a direct room that a backend opens."""

from typing import Any

from .checks import Checks
from .session import LEVEL, Session

SYSTEM_USER = "ffffffff-ffff-ffff-ffff-ffffffffffff"
BATCH = "/v1/server/messages/batch"
# 13 September 2020, in milliseconds.
START = 1_600_000_000_000
END = START + 4_000
FILE = b"an imported invoice"


def populate(s: Session) -> None:
    hugo = s.sign_up("hugo")["user"]
    ben = s.users["ben"]
    # The inbox must list this room first, although the import comes later.
    direct = s.saved["backend direct"] = s.call("api-key", "POST", "/v1/server/rooms", {"kind": "direct", "members": [hugo, ben]})["id"]
    s.call("api-key", "POST", "/v1/server/messages", {"room": direct, "user": ben, "text": "opened by a backend"})
    room = s.rooms["migrated"] = s.call("api-key", "POST", "/v1/server/rooms", {"external_id": "migrated", "members": [hugo, ben]})["id"]
    invoice = s.call("api-key", "POST", f"/v1/server/rooms/{room}/users/{ben}/files?name=invoice.txt", FILE)["attachment"]
    messages: list[dict[str, Any]] = [
        {"user": SYSTEM_USER, "text": "The ticket was opened", "origin": {"at": START}},
        {"user": hugo, "text": "an antique question", "origin": {"at": START + 1_000}},
        {"user": ben, "text": "an old thread reply", "origin": {"at": START + 2_000, "thread": "old-1"}},
        {"user": ben, "text": "an old file", "attachments": [invoice], "origin": {"at": START + 3_000, "reply": "old-1"}},
        {"user": ben, "text": f"<@{hugo}> the last word &amp; more", "origin": {"at": END}},
    ]
    batch = {"messages": [{"room": room, "key": f"old-{index}", **message} for index, message in enumerate(messages)]}
    seqs = [result["seq"] for result in s.call("api-key", "POST", BATCH, batch)["results"]]
    s.saved["history"] = {"batch": batch, "root": seqs[1], "last": seqs[-1], "file": invoice["id"]}


def check(s: Session, c: Checks) -> None:
    room = s.room("migrated")
    saved = s.saved["history"]
    c.get("hugo", f"{room}/messages?level={LEVEL}", str(START))
    c.get("hugo", f"{room}/transcript", "the last word &amp; more")
    c.get("hugo", f"{room}/threads/{saved['root']}", "an old thread reply")
    c.download("hugo", f"/v1/files/{saved['file']}", "/url", FILE)
    c.get("hugo", "/v1/search?type=messages&q=antique", "an antique question", omit=("indexed_percent",))
    # The room's head has the original time of the last message, which orders the inbox.
    c.get("hugo", "/v1/inbox", f'"at": {END}', omit=("online",))
    c.get("hugo", "/v1/inbox?limit=1", "opened by a backend", lacks=s.rooms["migrated"], omit=("online",))
    c.get("hugo", "/v1/me/unread", s.saved["backend direct"], lacks=s.rooms["migrated"])
    # A repeated import finds its keys, and stores nothing.
    c.request("api-key", "POST", BATCH, saved["batch"], f'"seq": {saved["last"]}')
    pair = {"kind": "direct", "members": [s.users["ben"], s.users["hugo"]]}
    c.request("api-key", "POST", "/v1/server/rooms", pair, s.saved["backend direct"])
