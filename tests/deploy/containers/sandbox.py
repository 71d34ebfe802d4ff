"""A private network, file system, process tree and control group for a container engine, which leave nothing behind. Needs root."""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from machines import eventually, isolated

from .tools import installed, prepend_to_path, run

# The sandbox's own address, which `isolated` assigns. No route leads to any other network.
ADDRESS = "10.0.9.1"
CGROUPS = Path("/sys/fs/cgroup")
VARIABLE = "CONTAINERS_SANDBOX"


def is_inside() -> bool:
    return VARIABLE in os.environ


def scratch(name: str) -> Path:
    directory = Path(os.environ[VARIABLE], name)
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def rerun_inside() -> int:
    """Runs this program again in a sandbox, and returns its exit code."""
    # The exception ends the sandbox, and lets the clean-up below run.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    groups = create_groups(f"hubbub-test-{os.getpid()}")
    try:
        with tempfile.TemporaryDirectory(prefix="hubbub-containers-") as directory:
            join = "".join(f"echo $$ > {group}/cgroup.procs; " for group in groups)
            # An init process must reap the containers' monitors, which detach from their parents.
            command = [str(installed("catatonit")), "--", "sh", "-ec", f'{join}exec unshare --cgroup "$@"', "sh", sys.executable, *sys.argv]
            return isolated(command, {VARIABLE: directory})
    finally:
        for group in groups:
            remove_group(group)


def hierarchies() -> dict[Path, str]:
    """Maps each mounted hierarchy to its controllers, as /proc/self/cgroup names them. Those of cgroup v2 are empty."""
    names = [line.split(":")[1] for line in Path("/proc/self/cgroup").read_text().splitlines()]
    if names == [""]:
        return {CGROUPS: ""}
    mounts = {CGROUPS / (name.removeprefix("name=") or "unified"): name for name in names}
    return {mount: name for mount, name in mounts.items() if mount.exists()}


def create_groups(name: str) -> list[Path]:
    """With cgroup v1, each group is below this process's own, whose limits therefore still apply."""
    current = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    groups = []
    for mount, controllers in hierarchies().items():
        # With cgroup v2, a group that has processes cannot pass its controllers on.
        parent = mount if mount == CGROUPS else mount / current[controllers].lstrip("/")
        group = parent / name
        group.mkdir()
        groups.append(group)
        if controllers == "cpuset":
            for setting in ("cpuset.cpus", "cpuset.mems"):
                (group / setting).write_text((parent / setting).read_text())
    return groups


def remove_group(group: Path) -> None:
    for directory, _, _ in os.walk(group, topdown=False):
        eventually(Path(directory).rmdir, 30)


def prepare() -> None:
    """Hides the machine's own container state and credentials. It must run first in the sandbox."""
    mounts = hierarchies()
    run("umount", "--recursive", CGROUPS)
    if CGROUPS not in mounts:
        run("mount", "-t", "tmpfs", "tmpfs", CGROUPS)
    for mount, controllers in mounts.items():
        mount.mkdir(exist_ok=True)
        kind = ["cgroup", "-o", controllers] if controllers else ["cgroup2"]
        run("mount", "-t", *kind, "cgroup", mount)
    if CGROUPS in mounts:
        delegate_controllers()
    for directory in ("/var/lib", "/var/log", "/var/tmp", "/var/cache"):
        run("mount", "--bind", scratch(directory.lstrip("/")), directory)
    for directory in ("/run", "/dev/shm"):
        run("mount", "-t", "tmpfs", "tmpfs", directory)
    resolver = Path("/etc/resolv.conf").resolve()
    if resolver.is_relative_to("/run"):
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    replace_file(resolver, "nameserver 127.0.0.1\n")
    # The kubelet mounts volumes that containers must see. These mounts have no peer outside the sandbox.
    run("mount", "--make-rshared", "/")
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ["TMPDIR"] = str(scratch("temporary"))
    tempfile.tempdir = None
    os.environ["DOCKER_CONFIG"] = str(scratch("docker"))
    prepend_to_path(scratch("bin"))


def delegate_controllers() -> None:
    leaf = CGROUPS / "tests"
    leaf.mkdir()
    for process in (CGROUPS / "cgroup.procs").read_text().split():
        (leaf / "cgroup.procs").write_text(process)
    controllers = (CGROUPS / "cgroup.controllers").read_text().split()
    (CGROUPS / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in controllers))


def replace_file(path: Path, text: str) -> None:
    """Changes what the sandbox sees, and leaves the machine's file alone."""
    replacement = scratch("replaced") / path.name
    replacement.write_text(text)
    run("mount", "--bind", replacement, path)


def start(program: Path, *arguments: str) -> None:
    """Starts a daemon, which ends with the sandbox."""
    with (scratch("logs") / program.name).open("ab") as log:
        subprocess.Popen([program, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def daemon_logs() -> str:
    return "".join(f"--- {log.name}\n{log.read_text(errors='replace')[-1500:]}\n" for log in scratch("logs").iterdir())
