"""Runs the released binary."""

import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from .session import wait_for


@dataclass
class Node:
    """Runs in `directory` with relative paths, so that no path of the recording machine is stored."""

    binary: Path
    directory: Path
    environment: dict[str, str]

    def run(self, *arguments: str) -> str:
        return subprocess.check_output([self.binary, *arguments], cwd=self.directory, env=os.environ | self.environment, text=True)

    @contextmanager
    def serve(self, extra: dict[str, str], *, crash: bool) -> Iterator[str]:
        """Yields the node's URL. The node ends with SIGKILL if `crash` is set."""
        with self.spawn(["serve"], extra, crash=crash):
            yield self.wait_for_url()

    def log(self) -> str:
        return (self.directory / "log").read_text()

    def wait_for_url(self) -> str:
        return str(wait_for("the node to start", lambda: re.findall(r'"address":"(http://[^"]+)"', self.log()))[0])

    @contextmanager
    def spawn(self, arguments: list[str], extra: dict[str, str], *, crash: bool) -> Iterator[subprocess.Popen[bytes]]:
        """Runs a command in the background, without waiting until it is ready."""
        self.directory.mkdir(exist_ok=True)
        log = self.directory / "log"
        listen = {"HUBBUB_LISTEN_HTTP": "127.0.0.1:0", "HUBBUB_LISTEN_ADMIN": "127.0.0.1:0"}
        env = os.environ | self.environment | listen | extra
        with log.open("w") as stderr, subprocess.Popen([self.binary, *arguments], cwd=self.directory, env=env, stderr=stderr) as process:
            try:
                yield process
            except BaseException:
                print(log.read_text()[-3_000:])
                raise
            finally:
                (process.kill if crash else process.terminate)()
