"""Records pending jobs: e-mail of every purpose, a security notice, a photo's conversion and a tenant's erasure."""

import subprocess
from pathlib import Path

from . import accounts, coverage, imports, integrations, offboarding
from .checks import Checks
from .data import ENVIRONMENT, RECORDING, pack, preserving, write_manifest
from .mocks import Mocks
from .node import Node
from .session import Session, wait_for

QUEUES = ["urgent_mail", "bulk_mail", "credential_notices", "photos", "offboarding"]


def record(binary: Path, output: Path, work: Path) -> None:
    mocks = Mocks()
    node = Node(binary, work, ENVIRONMENT | RECORDING | mocks.environment)
    s = Session()
    (work / "vips").write_text("#!/bin/sh\nkill -KILL $$\n")
    (work / "vips").chmod(0o755)
    with node.serve({"HUBBUB_FILES_VIPS": "./vips", "HUBBUB_MAIL_DIGEST_INTERVAL_S": "1"}, crash=True) as s.url:
        add_operator(node, s)
        tenant = offboarding.create(s, "leaving")
        leave_mail(s, mocks)
        leave_photo(s, work)
        s.call("api-key", "DELETE", tenant.path)
    # Without a running node, the notice stays in its own queue.
    node.run("user", "password", "olga")
    checks = Checks(s)
    with preserving(work / "data"):
        node.run("backup", "backup")
        coverage.require_rows(work / "backup", *QUEUES)
        with node.serve({}, crash=True) as s.url:
            offboarding.check_erased(checks, tenant)
    write_manifest(work, s, {"jobs": checks}, ENVIRONMENT)
    pack(work, output / "jobs.tar.gz", "data")


def add_operator(node: Node, s: Session) -> None:
    """Adds the administrator `ada`, her API key, and the user `ben`."""
    s.sign_up("ada")
    node.run("user", "promote", "ada")
    s.saved["refresh"] = s.sign_up("ben")["refresh"]
    s.bearers["api-key"] = s.call("ada", "POST", "/v1/admin/api-keys", {"name": "api-key", "scopes": integrations.SCOPES})["secret"]


def leave_mail(s: Session, mocks: Mocks) -> None:
    for name in ["cleo", "olga"]:
        s.sign_up(name)
    for name in ["ada", "ben", "olga"]:
        accounts.verify_address(s, mocks, name)
    s.call("ben", "PATCH", "/v1/notifications/preferences", {"email_digest": True})
    mocks.smtp.is_deferring = True
    s.post("ada", s.create("ada", "direct", "direct", ["ben"]), f"<@{s.users['ben']}> for the digest")
    wait_for("the digest", lambda: "ben" in mocks.smtp.deferred)
    accounts.request_address(s, "cleo")
    s.call(None, "POST", "/v1/email/password-reset", {"account": "olga"})
    s.call("ada", "POST", "/v1/admin/api-keys", {"name": "noticed", "scopes": ["rooms"]})
    code = s.call("ada", "POST", "/v1/invites", {})["code"]
    s.call("ada", "POST", "/v1/email/invitations", {"address": "guest@example.org", "code": code})
    imports.populate(s)
    wait_for("each e-mail's first attempt", lambda: mocks.smtp.deferred >= {"ada", "cleo", "olga", "guest", "milton"})


def leave_photo(s: Session, work: Path) -> None:
    room = s.create("ada", "group", "group", ["ben"])
    subprocess.run(["vips", "black", "scan.tif", "48", "48"], cwd=work, check=True)
    tiff = (work / "scan.tif").read_bytes()
    s.post("ada", room, "", attachments=[s.call("ada", "POST", f"{room}/files?name=scan.tif", tiff)["attachment"]])
