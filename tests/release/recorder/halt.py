"""Records a store process that went back in time under a running node, which halted the installation."""

from contextlib import ExitStack
from pathlib import Path

from .checks import Checks
from .data import ENVIRONMENT, pack, preserving, write_manifest
from .jobs import add_operator
from .session import Session, wait_for
from .store import Store


def record(binary: Path, output: Path, work: Path) -> None:
    store = Store(binary, work)
    node = store.node("node1")
    s = Session()
    with ExitStack() as running:
        with store.serve():
            s.url = running.enter_context(node.serve({}, crash=True))
            add_operator(node, s)
            room = s.create("ada", "group", "group", ["ben"])
            s.post("ada", room, "before the snapshot")
        with preserving(store.data), store.serve():
            wait_for("a post", lambda: s.send("ada", "POST", f"{room}/messages", {"text": "after the snapshot"})[0] < 300)
        with store.serve():
            s.send("ada", "POST", f"{room}/messages", {"text": "after the rollback"})
            wait_for("the halt", lambda: store.has_written("has gone backwards"))
            running.close()
    checks = Checks(s)
    with preserving(store.data, node.directory), store.serve():
        node.run("store", "resume")
        with node.serve({}, crash=True) as s.url:
            checks.get("ben", f"{room}/messages", "before the snapshot", lacks="after the rollback")
            checks.request("ben", "POST", f"{room}/messages", {"text": "resumed"}, "seq", omit=("at", "cmid"))
    write_manifest(work, s, {"resumed": checks}, ENVIRONMENT)
    pack(work, output / "halted.tar.gz", "store/data", "node1/data")
