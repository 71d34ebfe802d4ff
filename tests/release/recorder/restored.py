"""Records a data directory that `restore --pause-outbound` filled. It has the pause, and a signing key of its own."""

import shutil
from pathlib import Path

from . import chat, coverage
from .checks import Checks
from .data import ENVIRONMENT, RECORDING, pack, preserving, write_manifest
from .jobs import add_operator
from .node import Node
from .session import Session


def record(binary: Path, output: Path, work: Path) -> None:
    node = Node(binary, work, ENVIRONMENT | RECORDING)
    s = Session()
    with node.serve({}, crash=False) as s.url:
        add_operator(node, s)
        room = s.create("ada", "group", "group", ["ben"])
        chat.converse(s, room)
        node.run("backup", "backup")
    shutil.rmtree(work / "data")
    node.run("restore", "backup", "--pause-outbound")
    with node.serve({}, crash=False) as s.url:
        s.post("ada", room, "after the restore")
    checks = Checks(s)
    with preserving(work / "data"), node.serve({}, crash=True) as s.url:
        node.run("backup", "restored-backup")
        coverage.require_rows(work / "restored-backup", "outbound pause")
        checks.get("ben", f"{room}/messages", "after the restore")
        checks.request(None, "POST", "/v1/auth/refresh", {"refresh": s.saved["refresh"]}, s.users["ben"])
    write_manifest(work, s, {"restored": checks}, ENVIRONMENT)
    pack(work, output / "restored.tar.gz", "data")
