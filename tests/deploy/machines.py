"""Machines on one bridge, each with its own network and its own copy-on-write /etc, /usr and /var. Needs root."""

import os
import shlex
import subprocess
import sys
import time
import tomllib
from collections.abc import Callable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXIT_SKIPPED = 77
TIMEOUT_S = 600
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/sbin:/usr/bin", "HOME": "/root"}
SUDO = """#!/bin/sh
[ "$1" = -u ] || exec "$@"
user=$2
shift 2
exec setpriv --reuid "$user" --regid "$user" --init-groups "$@"
"""


def isolated(command: list[str], variables: dict[str, str]) -> int:
    """Runs a command without a route to any other network. Everything that it starts ends with it."""
    if subprocess.run([*UNSHARE, "grep", "-qw", "overlay", "/proc/filesystems"]).returncode != 0:
        print("this test needs root, namespaces and overlayfs", file=sys.stderr)
        return EXIT_SKIPPED
    network = "ip link add name lan type bridge && ip address add 10.0.9.1/16 dev lan && ip link set lan up && ip link set lo up"
    return subprocess.run([*UNSHARE, "sh", "-c", f'{network} && exec "$@"', "sh", *command], env=os.environ | variables).returncode


def eventually[T](attempt: Callable[[], T], seconds: float = 120) -> T:
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except AssertionError, OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)  # poll: until the attempt succeeds


class Machine:
    def __init__(self, name: str, address: str, scratch: Path) -> None:
        self.name = name
        self.address = address
        layers = scratch / name
        layers.mkdir()
        script = f"""
            mount -t tmpfs tmpfs {layers}
            for top in etc usr var; do
                mkdir {layers}/$top {layers}/$top-work
                mount -t overlay overlay -o lowerdir=/$top,upperdir={layers}/$top,workdir={layers}/$top-work /$top
            done
            mount -t tmpfs -o mode=755 tmpfs /run
            ip link set lo up
            echo ready
            exec sleep infinity
        """
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", script], env=ENVIRONMENT, stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline() == b"ready\n", f"cannot create {name}"
        self.holder.stdout.close()
        cable = f"ip link add name {name} master lan up type veth peer name eth0 netns {self.holder.pid}"
        subprocess.run(cable.split(), env=ENVIRONMENT, check=True)
        self.run(f"ip address add {address}/16 dev eth0\nip link set eth0 up")
        self.write("/usr/local/sbin/sudo", SUDO, 0o755)
        systemctl = shlex.join([sys.executable, str(ROOT / "tests/deploy/units.py")])
        self.write("/usr/local/sbin/systemctl", f'#!/bin/sh\nexec {systemctl} "$@"\n', 0o755)

    def path(self, name: str) -> Path:
        return Path(f"/proc/{self.holder.pid}/root", name.lstrip("/"))

    def write(self, name: str, text: str, mode: int = 0o644) -> None:
        """Writes from the inside, where an absolute symbolic link cannot lead to a file of the host."""
        script = f'mkdir -p "$(dirname "$0")" && rm -f "$0" && cat > "$0" && chmod {mode:o} "$0"'
        subprocess.run(self.inside("sh", "-c", script, name), env=ENVIRONMENT, input=text, text=True, check=True)

    def inside(self, *command: str) -> list[str]:
        return ["nsenter", "--target", str(self.holder.pid), "--net", "--mount", *command]

    def run(self, script: str) -> str:
        """Runs a shell script as root in the repository, and returns its standard output."""
        command = self.inside("bash", "--norc", "-eo", "pipefail", "-c", f"cd {shlex.quote(str(ROOT))}\n{script}")
        done = subprocess.run(command, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S)
        assert done.returncode == 0, f"{self.name}: {script}\n{done.stdout}{done.stderr}{self.journal()[-3000:]}"
        return done.stdout

    def spawn(self, name: str, command: list[str], variables: dict[str, str]) -> None:
        with self.path(f"/var/log/{name}.journal").open("ab") as log:
            subprocess.Popen(self.inside(*command), env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def journal(self, unit: str = "*") -> str:
        files = sorted(self.path("/var/log").glob(f"{unit}.journal"), key=lambda file: file.stat().st_mtime)
        return "".join(file.read_text(errors="replace") for file in files)

    def install_package(self, binary: Path) -> None:
        """Installs what Cargo.toml lists for the Debian package, and starts the service as the package does."""
        assets = tomllib.loads((ROOT / "Cargo.toml").read_text())["package"]["metadata"]["deb"]["assets"]
        for pattern, target, mode in [*assets, ["deploy/systemd/hubbub.service", "usr/lib/systemd/system/", "644"]]:
            for source in ROOT.glob(pattern) if pattern.startswith("deploy/") else []:
                self.write(f"/{target}{source.name if target.endswith('/') else ''}", source.read_text(), int(mode, 8))
        self.run(f"touch /usr/bin/hubbub\nmount --bind {shlex.quote(str(binary))} /usr/bin/hubbub")
        self.run("systemd-sysusers hubbub.conf\nsystemctl start hubbub")
