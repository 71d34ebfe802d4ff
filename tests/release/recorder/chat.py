"""Rooms, messages, threads, calls, imported history and search."""

import json
import uuid
from typing import Any

from .checks import Checks
from .session import Session

CRASH_TEXT = "acknowledged just before the crash"


def populate(s: Session) -> None:
    s.saved["refresh"] = s.sign_up("ben")["refresh"]
    for name in ["cleo", "olga"]:
        s.sign_up(name)
    workspace = s.create("ada", "workspace", "acme", ["ben", "cleo", "olga"])
    general = s.create("ada", "channel", "general", ["cleo"], public=True)
    s.call("ada", "PUT", f"{workspace}/members/{s.users['cleo']}", {"role": "guest"})
    s.call("ben", "POST", f"{general}/join")
    archived = s.create("ada", "channel", "archived", ["ben"])
    for room in [general, archived, s.create("ada", "group", "group", ["ben", "olga"]), s.create("ada", "direct", "direct", ["ben"])]:
        converse(s, room)
    s.call("ada", "PATCH", archived, {"name": "archived", "workspace": s.rooms["acme"], "archived": True, "topic": "Finished"})
    s.call("ada", "DELETE", f"{s.room('group')}/members/{s.users['olga']}")
    s.post("ben", s.create("ada", "channel", "deleted", ["ben"]), "in a deleted channel")
    s.call("ada", "DELETE", s.room("deleted"))
    add_thread(s, general)
    add_call(s, s.room("direct"))
    lines = [{"ts": 1_700_000_000 + index, "user": user, "text": f"imported from {user}"} for index, user in enumerate(["lin", "ada.l"])]
    history = "".join(f"{json.dumps(line)}\n" for line in lines).encode()
    s.call("ada", "POST", "/v1/admin/imports?workspace=imported&room=history&owner=ada&map=ada.l%3Dada", history)


def converse(s: Session, room: str) -> None:
    first = s.post("ada", room, "Grüße, مرحبا, 東京, 👋\n**second line**")
    reply = s.post("ben", room, "a tpyo", reply=first["seq"])
    s.call("ben", "PATCH", f"{room}/messages/{reply['seq']}", {"text": "a typo"})
    s.call("ben", "PUT", f"{room}/messages/{first['seq']}/reactions/%F0%9F%91%8D")
    s.call("ada", "PUT", f"{room}/messages/{first['seq']}/pin")
    s.call("ada", "DELETE", f"{room}/messages/{s.post('ada', room, 'deleted text')['seq']}")
    s.call("ben", "PUT", f"{room}/read", {"seq": reply["seq"], "ordinal": reply["ordinal"]})
    s.post("ada", room, f"<@{s.users['ben']}> please read this")


def add_thread(s: Session, room: str) -> None:
    root = s.saved["thread"] = s.post("ben", room, "thread root", custom={"ticket": 7})["seq"]
    first = s.post("ada", room, "thread reply", thread={"root": root})
    s.post("ada", room, "broadcast reply", thread={"root": root, "broadcast": True})
    s.call("ben", "PUT", f"{room}/threads/{root}/follow")
    s.call("ben", "PUT", f"{room}/threads/{root}/read", {"seq": first["seq"]})
    s.call("ben", "PUT", f"/v1/me/saved/{s.rooms['general']}/{root}")
    # A reply after the follower's last change stays beside their list as an update.
    s.post("ada", room, "unread reply", thread={"root": root})


def add_call(s: Session, room: str) -> None:
    for user in ["ada", "ben"]:
        s.call(user, "POST", f"{room}/call", {"peer": str(uuid.uuid4())})
    s.call("ada", "DELETE", f"{room}/call")


def responses(s: Session) -> dict[str, Any]:
    """Returns the responses to `ben` that every release records."""
    paths = ["/v1/me", "/v1/users?q=cleo", f"/v1/workspaces/{s.rooms['acme']}/channels"]
    for room in map(s.room, ["acme", "general", "archived", "group", "direct"]):
        head = s.get("ben", f"{room}/messages")["head"]
        paths += [room + suffix for suffix in ["", "/members", "/messages", "/pins", "/receipts", f"/state_hash?from=1&to={head}"]]
    return {path: s.get("ben", path) for path in paths}


def check(s: Session, c: Checks) -> None:
    general = s.room("general")
    c.get("ben", "/v1/rooms", "a draft on the server", omit=("at",))
    c.get("ben", f"{general}/threads/{s.saved['thread']}", "broadcast reply")
    c.get("ben", f"{general}/threads?from=1&to=100", s.users["ada"])
    c.get("ben", "/v1/users?q=%C3%BCller", s.users["ada"])
    c.get("ben", "/v1/me/threads", "thread root")
    c.get("ada", f"{general}/threads/{s.saved['thread']}/receipts", s.users["ben"])
    c.get("ben", "/v1/me/saved", "thread root")
    c.get("ben", f"{s.room('direct')}/call", s.rooms["direct"])
    c.request("olga", "GET", f"{s.room('group')}/messages", None, "not_found", status=404)
    c.request("ben", "GET", f"{s.room('deleted')}/messages", None, "not_found", status=404)
    c.get("ada", "/v1/admin/search", '"backend": "embedded"', omit=("documents", "pending", "indexed_percent"))
    # This also finds the scheduled message, whose time is that of the start.
    c.get("ada", "/v1/search?type=messages&q=crash", CRASH_TEXT, omit=("at", "indexed_percent"))
    for query, text in [
        ("%E6%9D%B1%E4%BA%AC", "مرحبا"),
        ("typo+from:ben", "a typo"),
        ("import*", "imported from lin"),
        ("replies+-broadcast+-unread", "thread reply"),
        ("tpyo", '"messages": []'),
    ]:
        c.get("ada", f"/v1/search?type=messages&q={query}", text, omit=("indexed_percent",))
