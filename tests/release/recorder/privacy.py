"""Erasure, data exports and retention."""

from .checks import Checks
from .session import LEVEL, Session, login, wait_for

CENTURY_S = 100 * 365 * 86_400
# Long enough for the recorder to save the crashed state and take the backup first.
PENDING_S = 45
# Retention raises a room's floor once that frees 64 events.
DROPPED_MESSAGES = 70


def add_users_to_erase(s: Session) -> None:
    for name in ["eve", "zed"]:
        s.sign_up(name)
    room = s.create("ada", "group", "erasure", ["ben", "eve", "zed"])
    for name in ["eve", "zed"]:
        attachment = s.call(name, "POST", f"{room}/files?name={name}.txt", f"a file of {name}".encode())["attachment"]
        s.post(name, room, f"confidential words of {name}", attachments=[attachment])
        s.saved[f"{name} file"] = attachment["id"]


def populate(s: Session) -> None:
    add_users_to_erase(s)
    erase(s, "eve")
    s.call("ada", "PATCH", f"{s.room('erasure')}/retention", {"max_age_s": CENTURY_S})
    s.call("olga", "POST", "/v1/me/export")
    wait_for("the data export", lambda: s.get("olga", "/v1/me/export")["state"] == "ready")
    s.create("ada", "group", "disappearing", ["ben"])
    drop_history(s)


def drop_history(s: Session) -> None:
    room = s.create("ada", "group", "dropped", ["ben"])
    for _ in range(DROPPED_MESSAGES):
        s.post("ada", room, "below the floor")
    s.call("ada", "PATCH", f"{room}/retention", {"max_age_s": 1})

    def is_dropped() -> bool:
        page = str(s.get("ben", f"{room}/messages?limit=200&level={LEVEL}"))
        return "history_dropped" in page and "below the floor" not in page

    wait_for("the floor to rise", is_dropped)
    s.call("ada", "PATCH", f"{room}/retention", {"max_age_s": 0})
    s.post("ada", room, "above the floor")


def erase(s: Session, name: str) -> None:
    receipt = s.saved[f"{name} receipt"] = s.call("ada", "DELETE", f"/v1/admin/users/{s.users[name]}")["receipt"]
    wait_for(f"the erasure of {name}", lambda: s.get(None, f"/v1/erasures/{receipt}")["stage"] == "done")


def leave_pending_job(s: Session) -> None:
    """Posts a message that the next start must delete."""
    s.call("ada", "PATCH", f"{s.room('disappearing')}/retention", {"disappear_after_s": PENDING_S})
    s.post("ada", s.room("disappearing"), "about to disappear")


def check_erased(s: Session, c: Checks, name: str) -> None:
    c.request(None, "POST", "/v1/auth/login", login(name), "", status=401)
    c.get("ben", f"/v1/users?ids={s.users[name]}", "Deleted user")
    c.get("ben", f"{s.room('erasure')}/messages", '"erased"', lacks=f"words of {name}", omit=("at", "cmid"))
    c.get("ben", f"/v1/search?type=messages&q=confidential+{name}", '"messages": []', omit=("indexed_percent",))
    c.request("ben", "GET", f"/v1/files/{s.saved[f'{name} file']}", None, "not_found", status=404)


def check_not_erased(s: Session, c: Checks, name: str) -> None:
    c.download("ben", f"/v1/files/{s.saved[f'{name} file']}", "/url", f"a file of {name}".encode())


def check(s: Session, c: Checks) -> None:
    check_erased(s, c, "eve")
    check_not_erased(s, c, "zed")
    c.get(None, f"/v1/erasures/{s.saved['eve receipt']}", "done")
    c.get("ben", f"{s.room('erasure')}/retention", str(CENTURY_S))
    c.get("ben", f"{s.room('dropped')}/messages?level={LEVEL}", "history_dropped")
    c.get("ben", f"{s.room('dropped')}/messages?limit=200", "above the floor", lacks="below the floor")
    c.get("ben", f"{s.room('disappearing')}/messages", "expired", lacks="about to disappear", omit=("at", "cmid"))
