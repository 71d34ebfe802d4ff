"""A real node to test against: one process on a folder of its own. Tests nothing itself. HUBBUB_BIN names the node's program."""

import itertools
import os
import random
import re
import signal
import socket
import subprocess
import tempfile
import time
import urllib.request

DEADLINE_S = 90
# What tests choose as passwords, and what is long and random as tokens and keys are: as in loadtest/src/canary.rs.
SECRET = re.compile(rb"canary-q7x|(?<![\w-])(?=[\w-]*\d)(?=[\w-]*[a-z])(?=[\w-]*[A-Z])[\w-]{40,}")


# Below the ephemeral range and apart from the other suites' ports, so that a stopped node's port stays free.
PORTS = itertools.cycle(random.sample(range(32_000, 32_768), 768))


def free_port():
    for port in itertools.islice(PORTS, 768):
        with socket.socket() as listener:
            try:
                listener.bind(("127.0.0.1", port))
                return port
            except OSError:
                continue
    raise RuntimeError("no free port")


class Node:
    """One node on a folder of its own, which may be killed and started again."""

    def __init__(self):
        self.folder = tempfile.TemporaryDirectory()
        self.log = open(f"{self.folder.name}.log", "ab")
        self.http, self.admin = free_port(), free_port()
        self.address = f"127.0.0.1:{self.http}"
        self.is_set_up = False
        self.start()

    def start(self):
        environment = os.environ | {
            "HUBBUB_NODE_DATA_DIR": self.folder.name,
            "HUBBUB_LISTEN_HTTP": self.address,
            "HUBBUB_LISTEN_ADMIN": f"127.0.0.1:{self.admin}",
            "HUBBUB_AUTH_SIGNUP": "open",
            "HUBBUB_LIMITS_USER_EVENTS_PER_MINUTE": "1000000",
            "HUBBUB_LIMITS_USER_EVENTS_BURST": "10000",
            # A test that reads slowly on purpose is not to be cut off because the machine is slow too.
            "HUBBUB_LIMITS_SLOW_MS": "600000",
            "HUBBUB_LOG_LEVEL": "debug",
        }
        self.process = subprocess.Popen([os.environ["HUBBUB_BIN"], "serve"], env=environment, stdout=self.log, stderr=self.log)
        deadline = time.monotonic() + DEADLINE_S
        while not self.is_ready():
            assert self.process.poll() is None, "the node ended by itself"
            assert time.monotonic() < deadline, "the node does not get ready"
            time.sleep(0.05)  # poll

    def is_ready(self):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.admin}/readyz", timeout=5) as answer:
                return answer.status == 200
        except OSError:
            return False

    def take_setup_code(self) -> str | None:
        """Returns the code of the set-up link once. A sign-up that passes it as `invite` becomes the administrator."""
        if self.is_set_up:
            return None
        self.is_set_up = True
        with open(self.log.name) as log:
            return next(iter(re.findall(r"/signup#(setup_[\w-]+)", log.read())), None)

    def api_key(self) -> str:
        environment = os.environ | {"HUBBUB_NODE_DATA_DIR": self.folder.name}
        return subprocess.check_output([os.environ["HUBBUB_BIN"], "apikey", "create"], env=environment, text=True).strip()

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def close(self):
        if self.process.poll() is None:
            self.kill()
        self.log.close()
        with open(self.log.name, "rb") as log:
            leaks = [line for line in log if SECRET.search(line)]
        os.unlink(self.log.name)
        self.folder.cleanup()
        assert not leaks, f"a secret is in the node's log: {leaks[0]}"
