"""End-to-end encryption, drafts, statuses and delivery receipts. The scripts in web/e2e create them with the release's browser code."""

import json
import os
import subprocess
from pathlib import Path

from .checks import Checks
from .session import LEVEL, PASSWORD, Session

E2E = Path(__file__).resolve().parents[3] / "web/e2e"
# The element runs on a page of another origin.
ENVIRONMENT = {"HUBBUB_EDGE_ORIGINS": "*"}


def populate(s: Session, directory: Path) -> None:
    """Writes the storage of the web client to `browser.json` in the directory, and that of the components to `components.json`."""
    s.create("ada", "group", "secret", ["ben"])
    room = s.create("ada", "group", "cached", ["ben"])
    document = s.call("ada", "POST", f"{room}/documents", {"title": "Minutes", "text": "Saved text."})["id"]
    s.create("ada", "group", "uploads", ["ben"])
    s.sign_up("wendy")
    s.create("ada", "group", "widget", ["ben", "wendy"])
    s.call("ada", "PUT", f"{s.create('ada', 'group', 'stream', ['ben'])}/access", {"viewers": "anyone", "post": True})
    task = {"url": s.url, "password": PASSWORD, "rooms": s.rooms, "document": document, "directory": str(directory)}
    env = os.environ | {"HUBBUB_RECORD": json.dumps(task)}
    subprocess.run(["npx", "vitest", "run", "--dir", "src/release"], cwd=E2E, env=env, check=True)
    s.saved["backup"] = s.get("ben", "/v1/keys/backup")["backup"]["version"]
    # Enough to fill a log segment. They are in another user's backup, because a client cannot decrypt them.
    s.saved["long backup"] = s.call("olga", "PUT", "/v1/keys/backup", {"auth_data": "{}", "secrets": "opaque"})["version"]
    for number in range(4):
        s.call("olga", "POST", f"/v1/keys/backup/{s.saved['long backup']}/entries", {"id": str(number), "data": f"entry {number} " * 1_500})
    seq = next(event["seq"] for event in s.get("ben", f"{s.room('secret')}/messages")["events"] if "message" in event["body"])
    report = {"room": s.rooms["secret"], "seq": seq, "category": "other", "revealed": "revealed text"}
    s.saved["revealing report"] = s.call("ben", "POST", "/v1/reports", report)["id"]


def check(s: Session, c: Checks) -> None:
    c.get("ben", f"{s.room('secret')}/messages?level={LEVEL}", "encrypted_edit")
    c.get("ben", f"{s.room('secret')}/messages", '"erased"')
    c.request("ben", "POST", "/v1/keys/query", {"users": [s.users["ada"], s.users["ben"]]}, "self_signing")
    c.get("ada", f"{s.room('cached')}/receipts", s.users["ada"])
    c.get("ben", "/v1/keys/backup", "auth_data")
    c.get("ben", f"/v1/keys/backup/{s.saved['backup']}/entries", "ciphertext")
    c.get("olga", f"/v1/keys/backup/{s.saved['long backup']}/entries", "entry 0")
    c.get("ada", f"/v1/reports/{s.saved['revealing report']}", "revealed text")
