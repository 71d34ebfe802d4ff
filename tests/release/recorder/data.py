"""Records one data set with every feature in use."""

import base64
import gzip
import json
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from . import (
    accounts,
    applications,
    browser,
    chat,
    content,
    coverage,
    custom_events,
    history,
    imports,
    integrations,
    moderation,
    offboarding,
    personal,
    privacy,
    push,
    quota,
    recovery,
    room_types,
    tenants,
)
from .checks import Checks
from .cql import KEYSPACE, dump_keyspace
from .mocks import Mocks
from .node import Node
from .session import Session

# The tests start their nodes with these variables too.
ENVIRONMENT = {
    "HUBBUB_AUTH_REFRESH_DAYS": "36500",
    "HUBBUB_JWT_ISSUER": accounts.JWT_ISSUER,
    "HUBBUB_JWT_SECRET": accounts.JWT_SECRET,
    "HUBBUB_OUTBOUND_ALLOW_PUBLIC": "false",
    # Otherwise a scrub would be due at the start of every test, from the day after the recording.
    "HUBBUB_STORE_SCRUB_INTERVAL_S": "0",
}
ENCRYPTION = {"HUBBUB_ENCRYPTION_KEY": base64.b64encode(b"the key of the release fixtures.").decode()}
RECORDING = {
    "HUBBUB_AUTH_SIGNUP": "open",
    "HUBBUB_AUTH_SIGNUPS_PER_ADDRESS_BURST": "1000",
    "HUBBUB_LIMITS_USER_EVENTS_BURST": "1000",
    "HUBBUB_STORE_BALLAST_BYTES": "0",
}


def record(binary: Path, source: Path, output: Path, work: Path, kind: str, cassandra: str) -> None:
    """`kind` is `embedded`, `encrypted` or `cql`. `work` is an empty directory."""
    mocks = Mocks()
    # The assistant's routes exist only while it is configured. No test asks it a question.
    environment = ENVIRONMENT | mocks.assistant | (ENCRYPTION if kind == "encrypted" else {})
    node, s = Node(binary, work, environment | RECORDING), Session()
    node.environment["HUBBUB_NODE_WEB_DIR"] = str(source / "web/app/dist")
    if kind == "cql":
        node.environment |= {"HUBBUB_STORE_BACKEND": "cql", "HUBBUB_CQL_CONTACT_POINTS": cassandra, "HUBBUB_CQL_KEYSPACE": KEYSPACE}
        node.environment["HUBBUB_FILES_DIR"] = "data/files"
        node.run("schema", "migrate", "--replication", "1")
    populate(node, s, mocks)
    if kind != "cql":
        # A scrub flushes every record to table files, and empties both logs.
        node.run("store", "scrub")
    crash(node, s, mocks)
    # The responses come from a restart on the crashed state, which is saved first.
    subprocess.run(["cp", "-a", "data", "crashed"], cwd=work, check=True)
    if kind == "cql":
        statements = dump_keyspace(cassandra)
        coverage.require_kinds_in_keyspace(source, statements)
        (work / "rows.json").write_text(json.dumps(statements))
    elif kind == "embedded":
        with preserving(work / "data"):
            node.run("backup", "crashed-backup")
        coverage.require_kinds_in_backup(source, work / "crashed-backup")
    with node.serve({}, crash=False) as s.url:
        node.run("backup", "backup")
        coverage.require_all_tables(source, work / "backup")
        coverage.require_all_events(source, s)
        if kind == "embedded":
            coverage.require_kinds_in_backup(source, work / "backup")
        manifest = observe(s) | {"environment": environment}
        if kind == "embedded":
            node.run("export", s.rooms["acme"], "--archive", str(output / "archive.zip"))
    (work / "manifest.json").write_text(json.dumps(manifest, indent=1, ensure_ascii=False))
    (work / "data").rename(work / "restarted")
    (work / "crashed").rename(work / "data")
    if kind == "cql":
        pack(work, output / "cql.tar.gz", "data", "rows.json")
        return
    pack(work, output / f"{kind}.tar.gz", "data", *(["browser.json", "components.json"] if kind == "embedded" else []))
    pack(work, output / ("backup.tar.gz" if kind == "embedded" else f"{kind}-backup.tar.gz"), "backup")


def populate(node: Node, s: Session, mocks: Mocks) -> None:
    with node.serve({"HUBBUB_JWT_ISSUER": "", "HUBBUB_JWT_SECRET": ""}, crash=False) as s.url:
        s.sign_up("ada")
        node.run("user", "promote", "ada")
        chat.populate(s)
    with node.serve(mocks.environment | browser.ENVIRONMENT, crash=False) as s.url:
        accounts.populate(s, mocks)
        content.populate(s)
        moderation.populate(s)
        privacy.populate(s)
        integrations.populate(s, mocks)
        applications.populate(s, mocks)
        tenants.populate(s)
        imports.populate(s)
        history.populate(s)
        custom_events.populate(s)
        quota.populate(s)
        browser.populate(s, node.directory)
    with node.serve(mocks.environment | mocks.sign_on | push.configure(node.directory, mocks), crash=False) as s.url:
        room_types.populate(s)
        offboarding.populate(s)
        recovery.populate(s, mocks)
        push.populate(s)
        personal.populate(s)


def crash(node: Node, s: Session, mocks: Mocks) -> None:
    """Leaves unflushed records, pending jobs, and an event that exists only in the journal."""
    with node.serve(mocks.environment, crash=True) as s.url:
        imports.leave_running(s)
        privacy.leave_pending_job(s)
        personal.leave_pending_jobs(s)
        s.post("ada", s.room("general"), chat.CRASH_TEXT)


def observe(s: Session) -> dict[str, Any]:
    """Returns the manifest."""
    responses, checks = chat.responses(s), Checks(s)
    # The first two wait for their pending jobs, which change the room list.
    for feature in [privacy, personal, chat, accounts, content, moderation, browser, applications, imports, integrations, tenants]:
        feature.check(s, checks)
    for feature in [room_types, offboarding, recovery, push, history, custom_events, quota]:
        feature.check(s, checks)
    return {
        "users": s.users,
        "rooms": s.rooms,
        "refresh": s.saved["refresh"],
        "api_keys": {name: secret for name, secret in s.bearers.items() if name not in s.users},
        "totp_secrets": {"tess": s.saved["totp"]},
        "webhook": s.saved["webhook"],
        "batch_webhook": s.saved["batch webhook"],
        "push_tokens": push.TOKENS,
        "data_only_token": push.DATA_ONLY_TOKEN,
        "responses": responses,
        "checks": {"features": checks.recorded},
    }


def write_manifest(work: Path, s: Session, checks: dict[str, Checks], environment: dict[str, str]) -> None:
    """Writes the manifest of a small data set. `checks` is by scenario."""
    manifest = {
        "users": s.users,
        "rooms": s.rooms,
        "refresh": s.saved["refresh"],
        "api_keys": {name: secret for name, secret in s.bearers.items() if name not in s.users},
        "environment": environment,
        "responses": {},
        "checks": {scenario: each.recorded for scenario, each in checks.items()},
    }
    (work / "manifest.json").write_text(json.dumps(manifest, indent=1, ensure_ascii=False))


@contextmanager
def preserving(*directories: Path) -> Iterator[None]:
    """Undoes the changes to the directories, so that a fixture holds the state from before its responses were recorded."""
    for directory in directories:
        subprocess.run(["cp", "-a", directory, directory.with_suffix(".saved")], check=True)
    yield
    for directory in directories:
        shutil.rmtree(directory)
        directory.with_suffix(".saved").rename(directory)


def pack(work: Path, archive: Path, *members: str) -> None:
    options = ["--sparse", "--numeric-owner", "--owner=0", "--group=0", "--exclude=data/admin"]
    tar = subprocess.check_output(["tar", *options, "-c", "manifest.json", *members], cwd=work)
    require_anonymous(archive.name, tar, work)
    archive.write_bytes(gzip.compress(tar, mtime=0))


def require_anonymous(name: str, content: bytes, work: Path) -> None:
    for private in [str(work), f"{Path.home()}/", socket.gethostname()]:
        # A very short host name would match random bytes.
        if len(private) > 4 and private.encode() in content:
            raise AssertionError(f"{name} would contain {private!r}")
