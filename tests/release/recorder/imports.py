"""Imported authors who can be invited, and an import that a crash interrupts."""

import contextlib
import gzip
import http.client
import json
import threading

from .checks import Checks
from .session import Session, wait_for

MATTERMOST = [
    {"type": "version", "version": 1},
    {"type": "team", "team": {"name": "initech", "display_name": "Initech", "type": "O"}},
    {"type": "channel", "channel": {"team": "initech", "name": "lobby", "display_name": "Lobby", "type": "O"}},
    {"type": "user", "user": {"username": "milton", "email": "milton@example.org", "teams": [{"name": "initech"}]}},
    {"type": "post", "post": {"team": "initech", "channel": "lobby", "user": "milton", "message": "my stapler", "create_at": 17 * 10**11}},
]


def populate(s: Session) -> None:
    s.call("ada", "POST", "/v1/admin/imports?owner=ada", "".join(f"{json.dumps(line)}\n" for line in MATTERMOST).encode())
    s.call("ada", "POST", "/v1/admin/import-invitations", {"send": True})


def leave_running(s: Session) -> None:
    """Starts a dry run that outlasts the node, which leaves its heartbeat behind."""
    history = gzip.compress(b'{"ts": 1700000000, "user": "lin", "text": "counted"}\n' * 3_000_000)

    def run() -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            s.send("ada", "POST", "/v1/admin/imports?workspace=unfinished&room=history&dry_run=true", history)

    threading.Thread(target=run, daemon=True).start()
    wait_for("the import's heartbeat", lambda: s.get("ada", "/v1/admin/imports")["imports"])


def check(s: Session, c: Checks) -> None:
    c.get("ada", "/v1/search?type=messages&q=stapler", "my stapler", omit=("indexed_percent",))
    c.request("ada", "POST", "/v1/admin/import-invitations", {}, "milton@example.org", omit=("code",))
    c.get("ada", "/v1/admin/imports", '"imports": []')
