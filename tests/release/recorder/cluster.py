"""Records a cluster of three nodes on a store process: once after a shutdown, and once after a crash."""

import json
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from . import chat, offboarding
from .checks import Checks
from .data import ENVIRONMENT, pack, preserving, write_manifest
from .jobs import add_operator
from .mocks import ADDRESS
from .node import Node
from .session import Session, wait_for
from .store import Store, free_port

NODES = ["node1", "node2", "node3"]
# Enough for every node to own some.
ROOMS = 16
# Fewer than the default, so that the nodes start quickly on a busy machine.
SLOTS = 64


def record(binary: Path, output: Path, work: Path) -> None:
    store = Store(binary, work)
    nodes = [store.node(name) for name in NODES]
    for node in nodes:
        # The tests listen on other addresses, so that concurrent copies of the cluster cannot find each other.
        node.environment["HUBBUB_CLUSTER_LISTEN"] = f"{ADDRESS}:{free_port(ADDRESS)}"
        node.environment["HUBBUB_CLUSTER_SLOTS"] = str(SLOTS)
    s = Session()
    with store.serve():
        found(nodes)
        with serve(nodes, s) as processes:
            populate(nodes[0], s)
            processes[2].kill()
            wait_for("the list of down nodes", lambda: store.has_written("down nodes"))
        with serve(nodes, s) as processes:
            compact_raft_logs(nodes)
            for process in processes:
                process.terminate()
            for process in processes:
                process.wait()
    save(store, nodes, s, work, output / "cluster.tar.gz")
    crash(store, nodes, s)
    save(store, nodes, s, work, output / "crashed-cluster.tar.gz")


def crash(store: Store, nodes: list[Node], s: Session) -> None:
    """The first node outlives the others, and removes members whose sessions it cannot notify."""
    members = [f"{s.room(name)}/members/{s.users[f'customer {index}']}" for index, name in enumerate(s.rooms)]
    with ThreadPoolExecutor(ROOMS) as pool, store.serve(), serve(nodes, s) as processes:
        for member in members:
            s.call("ada", "PUT", member, {})
        for process in processes[1:]:
            process.kill()
        # Only the requests for the first node's rooms succeed.
        for member in members:
            pool.submit(s.send, "ada", "DELETE", member)
        wait_for("the mark of unconfirmed changes", lambda: store.has_written("unconfirmed changes"))


def found(nodes: list[Node]) -> None:
    """Peers pin the certificate with which a node first activates, so each is extended before that."""
    founder, *others = nodes
    with founder.serve({}, crash=False):
        pass
    extend_certificate(founder)
    with founder.serve({}, crash=True):
        for node in others:
            join_without_activating(node)
            extend_certificate(node)


def join_without_activating(node: Node) -> None:
    unreachable = {
        "HUBBUB_CLUSTER_ADVERTISE": node.environment["HUBBUB_CLUSTER_LISTEN"],
        "HUBBUB_CLUSTER_LISTEN": f"{ADDRESS}:{free_port(ADDRESS)}",
    }
    with node.spawn(["serve"], unreachable, crash=True):
        wait_for("the node to miss its leader", lambda: "quorum" in node.log())


def extend_certificate(node: Node) -> None:
    """Signs the certificate again for a century. The release's lasts a year, after which a stopped node cannot reconnect."""
    directory = node.directory / "data/cluster"
    x509 = ["openssl", "x509", "-copy_extensions", "copy"]
    request = subprocess.check_output([*x509, "-x509toreq", "-in", "node.pem", "-key", "node.key"], cwd=directory)
    sign = [*x509, "-req", "-CA", "authority.pem", "-CAkey", "authority.key", "-days", "36500", "-out", "node.pem"]
    subprocess.run(sign, input=request, cwd=directory, check=True)


def compact_raft_logs(nodes: list[Node]) -> None:
    """Appends entries until every node has a snapshot as well as a log."""
    for node in nodes:
        while not any(b"snapshot_meta" in file.read_bytes() for file in (node.directory / "data/cluster").iterdir()):
            with ThreadPoolExecutor(16) as pool:
                list(pool.map(lambda _: nodes[0].run("cluster", "token"), range(100)))


def status(node: Node) -> Any:
    return json.loads(node.run("--json", "cluster", "status"))["status"]


def is_settled(node: Node) -> bool:
    view = status(node)
    return not view["moving"] and all(entry["votes"] and entry["slots"] > view["slots"] // 4 for entry in view["nodes"])


@contextmanager
def serve(nodes: list[Node], s: Session) -> Iterator[list[subprocess.Popen[bytes]]]:
    """Starts the nodes together, because none is ready without a quorum. They end with SIGKILL."""
    with ExitStack() as stack:
        processes = [stack.enter_context(node.spawn(["serve"], {}, crash=True)) for node in nodes]
        s.url, *_ = [node.wait_for_url() for node in nodes]
        wait_for("the cluster to settle", lambda: all(map(is_settled, nodes)), 300)
        yield processes


def populate(node: Node, s: Session) -> None:
    add_operator(node, s)
    for index in range(ROOMS):
        chat.converse(s, s.create("ada", "group", f"room {index}", ["ben"]))
        s.users[f"customer {index}"] = s.call("api-key", "POST", "/v1/server/users", {"external_id": str(index)})["id"]
    tenant = s.saved["suspended tenant"] = offboarding.create(s, "suspended")
    s.call("api-key", "PATCH", tenant.path, {"suspended": True})


def save(store: Store, nodes: list[Node], s: Session, work: Path, archive: Path) -> None:
    reads = Checks(s)
    with preserving(store.data, *(node.directory for node in nodes)), store.serve(), serve(nodes, s):
        for name in s.rooms:
            reads.get("ben", f"{s.room(name)}/messages", "a typo")
            # The room's owner stored the receipt, whichever node received it.
            reads.get("ada", f"{s.room(name)}/receipts", s.users["ben"])
        reads.get("ben", "/v1/rooms", "room 0", omit=("online",))
        offboarding.check_suspended(reads, s.saved["suspended tenant"])
        group = {"slots": status(nodes[0])["slots"], "nodes": {node.directory.name: status(node)["node"] for node in nodes}}
    (work / "cluster.json").write_text(json.dumps(group))
    write_manifest(work, s, {"cluster": reads}, ENVIRONMENT)
    pack(work, archive, "cluster.json", *(f"{name}/data" for name in ["store", *NODES]))
