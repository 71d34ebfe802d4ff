"""Runs systemd units without systemd: their conditions, environment, user and commands, but not their sandbox.

As a program, it is the `systemctl` of the machines in machines.py.
"""

import os
import pwd
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import IO

TIMEOUT_S = 300
# Portable builds of Python lack `os.pidfd_open`, with which one could wait for an exit.
POLL_INTERVAL_S = 0.05
UNITS = Path("/usr/lib/systemd/system")


class Unit:
    def __init__(self, text: str) -> None:
        self.lines: list[tuple[str, str]] = re.findall(r"^(\w+)=(.*)$", text, re.MULTILINE)

    def values(self, key: str) -> list[str]:
        return [value for name, value in self.lines if name == key]

    def is_enabled(self) -> bool:
        return all(Path(path).exists() for path in self.values("ConditionPathExists"))

    def environment(self) -> dict[str, str]:
        assignments = [word for line in self.values("Environment") for word in shlex.split(line)]
        for name in self.values("EnvironmentFile"):
            path = Path(name.removeprefix("-"))
            if path.exists() or not name.startswith("-"):
                assignments += re.findall(r"^\w+=.*$", path.read_text(), re.MULTILINE)
        variables = {name: value.strip('"') for name, _, value in (each.partition("=") for each in assignments)}
        return {"PATH": "/usr/sbin:/usr/bin:/bin", **variables}

    def command(self) -> list[str]:
        [line] = self.values("ExecStart")
        words: list[str] = []
        for word in shlex.split(line):
            if re.fullmatch(r"\$\w+", word):
                words += self.environment().get(word[1:], "").split()
            else:
                assert not re.search(r"\$\{|%", re.sub(r"\$\$|%%", "", word)), f"systemd would expand a part of {word}"
                words.append(word.replace("$$", "$").replace("%%", "%"))
        return words

    def start(self, log: IO[bytes]) -> subprocess.Popen[bytes]:
        """Returns when `systemctl start` would. Raises if the unit fails."""
        assert self.is_enabled(), "the unit's condition is not met"
        [kind] = self.values("Type") or ["simple"]
        user = next((pwd.getpwnam(name) for name in self.values("User")), None)
        with tempfile.TemporaryDirectory() as directory, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
            address = f"{directory}/notify"
            notifications.bind(address)
            os.chmod(directory, 0o755)
            os.chmod(address, 0o666)
            process = subprocess.Popen(
                self.command(),
                env=self.environment() | ({"NOTIFY_SOCKET": address} if kind == "notify" else {}),
                user=user.pw_uid if user else None,
                group=user.pw_gid if user else None,
                extra_groups=[] if user else None,
                cwd="/",
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
            if kind == "notify":
                wait_for_readiness(process, notifications)
        if kind in ("oneshot", "forking") and process.wait(TIMEOUT_S) != 0:
            raise RuntimeError(f"{process.args!r} exited with {process.returncode}")
        return process


def wait_for_readiness(process: subprocess.Popen[bytes], notifications: socket.socket) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    is_ready = False
    while not is_ready and process.poll() is None and time.monotonic() < deadline:
        if select.select([notifications], [], [], POLL_INTERVAL_S)[0]:
            is_ready = b"READY=1" in notifications.recv(4096)
    if not is_ready:
        process.kill()
        raise RuntimeError(f"{process.args!r} did not report readiness, and exited with {process.wait()}")


def is_running(pid: int) -> bool:
    """An exited process stays a zombie until it is reaped, and its main thread becomes one while the others may still run."""
    try:
        status = Path(f"/proc/{pid}/status").read_text()
    except FileNotFoundError, ProcessLookupError:
        return False
    return "\nState:\tZ" not in status or "\nThreads:\t1\n" not in status


def stop(name: str, how: signal.Signals) -> None:
    pid_file = Path(f"/run/{name}.pid")
    if pid_file.exists():
        pid = int(pid_file.read_text())
        os.kill(pid, how)
        deadline = time.monotonic() + TIMEOUT_S
        while is_running(pid):
            assert time.monotonic() < deadline, f"{name} did not stop"
            time.sleep(POLL_INTERVAL_S)
        pid_file.unlink(missing_ok=True)


def start(name: str) -> None:
    unit = Unit((UNITS / f"{name}.service").read_text())
    for directory in unit.values("StateDirectory"):
        Path("/var/lib", directory).mkdir(mode=0o700, exist_ok=True)
        shutil.chown(Path("/var/lib", directory), *unit.values("User"), *unit.values("Group"))
    with open(f"/var/log/{name}.journal", "ab") as log:
        process = unit.start(log)
    if process.returncode is None:
        Path(f"/run/{name}.pid").write_text(str(process.pid))


def systemctl(arguments: list[str]) -> None:
    match arguments:
        case ["start", name]:
            start(name)
        case ["stop", name]:
            stop(name, signal.SIGTERM)
        case ["kill", "--signal=KILL", name]:
            stop(name, signal.SIGKILL)
        case ["restart", name]:
            stop(name, signal.SIGTERM)
            start(name)
        case ["enable", "--now", timer] if timer.endswith(".timer"):
            assert Unit((UNITS / timer).read_text()).is_enabled(), "the timer's condition is not met"
            Path("/run", timer).touch()
        # Not a command of systemd: the time of every active timer has come.
        case ["elapse"]:
            for active in Path("/run").glob("*.timer"):
                start(active.stem)
        case _:
            raise ValueError(f"unsupported command: {arguments}")


if __name__ == "__main__":
    systemctl(sys.argv[1:])
