"""Rules, sanctions, reports, blocks and the audit log."""

from .checks import Checks
from .session import Session, wait_for


def populate(s: Session) -> None:
    for name in ["rex", "tim"]:
        s.sign_up(name)
        s.call("ada", "PUT", f"{s.room('acme')}/members/{s.users[name]}", {})
    room, scope = s.create("ada", "channel", "moderated", ["ben", "rex", "tim"]), f"/v1/moderation/{s.rooms['acme']}"
    rules = [{"name": word, "kind": "words", "values": [word], "action": word} for word in ["block", "flag"]]
    s.call("ada", "POST", f"{scope}/rules", {"rules": rules})
    s.post("tim", room, "please flag this")
    wait_for("the flagged message's report", lambda: s.get("ada", f"/v1/reports?scope={s.rooms['acme']}")["reports"])
    for state in ["open", "resolved"]:
        report = {"room": s.rooms["moderated"], "seq": s.post("rex", room, f"spam that is {state}")["seq"], "category": "spam"}
        s.saved[f"{state} report"] = s.call("ben", "POST", "/v1/reports", report)["id"]
    s.call("ada", "POST", f"/v1/reports/{s.saved['resolved report']}/resolve", {"outcome": "deleted"})
    s.call("ada", "PUT", f"{scope}/sanctions/{s.users['rex']}", {"kind": "ban", "reason": "Repeated spam"})
    s.call("ada", "PUT", f"/v1/moderation/server/sanctions/{s.users['tim']}", {"kind": "timeout", "seconds": 3_600})
    s.call("ada", "PUT", f"{room}/posting", {"slow_mode_seconds": 30})
    s.saved["profile report"] = s.call("ben", "POST", f"/v1/users/{s.users['tim']}/report", {"category": "inappropriate"})["id"]
    s.call("ben", "PUT", f"/v1/me/blocks/{s.users['rex']}")


def check(s: Session, c: Checks) -> None:
    room, scope = s.room("moderated"), f"/v1/moderation/{s.rooms['acme']}"
    c.get("ada", f"{scope}/rules", "flag")
    c.request("ben", "POST", f"{room}/messages", {"text": "please block this"}, "forbidden", status=403)
    c.get("ada", f"{scope}/sanctions", "Repeated spam")
    c.get("ada", f"{scope}/audit", s.users["rex"])
    c.get("ada", f"/v1/reports?scope={s.rooms['acme']}", s.saved["open report"])
    c.get("ada", f"/v1/reports?scope={s.rooms['acme']}&resolved=true", s.saved["resolved report"])
    c.get("ada", f"/v1/reports/{s.saved['open report']}", "spam that is open")
    c.get("ada", f"/v1/reports/{s.saved['profile report']}", s.users["tim"])
    c.get("ben", f"{room}/posting", "30")
    c.get("ben", f"{room}/messages", "please flag this")
    c.get("ben", "/v1/me/blocks", s.users["rex"])
