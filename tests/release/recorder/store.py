"""Runs the release's store process, and configures nodes for it."""

import socket
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from .data import ENVIRONMENT, RECORDING
from .node import Node
from .session import wait_for


def free_port(host: str) -> int:
    with socket.create_server((host, 0)) as listener:
        return int(listener.getsockname()[1])


class Store:
    def __init__(self, binary: Path, work: Path) -> None:
        self.process = Node(binary, work / "store", ENVIRONMENT | RECORDING)
        self.data = work / "store/data"
        self.address = f"127.0.0.1:{free_port('127.0.0.1')}"

    def node(self, name: str) -> Node:
        remote = {
            "HUBBUB_STORE_BACKEND": "remote",
            "HUBBUB_STORE_ADDRESS": self.address,
            "HUBBUB_STORE_SECRET_FILE": "../store/data/secret",
        }
        return Node(self.process.binary, self.process.directory.with_name(name), self.process.environment | remote)

    @contextmanager
    def serve(self) -> Iterator[None]:
        with self.process.spawn(["store", "serve", "--data", "data", "--listen", self.address, "--admin", "127.0.0.1:0"], {}, crash=False):
            wait_for("the store process", lambda: "serving the store" in self.process.log())
            yield

    def has_written(self, text: str) -> bool:
        """Searches the write-ahead log, which is not compressed."""
        return any(text.encode() in log.read_bytes() for log in self.data.glob("store/db/*.jnl"))
