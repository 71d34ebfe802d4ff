"""Podman as the sandbox's Docker engine, behind the real Docker client and Compose."""

import json
import os
import resource
import subprocess
import threading
import time
from pathlib import Path

from machines import eventually

from . import sandbox
from .tools import conda_package, installed, run

PODMAN = "podman=5.8"
COMPOSE = "docker-compose=5.5"
CLIENT = "docker-cli=29"
SOCKET = "unix:///run/podman.sock"


def fetch() -> None:
    for spec in (PODMAN, COMPOSE, CLIENT):
        conda_package(spec)


def configure() -> None:
    """Makes `podman` usable, which is enough to build images."""
    prefix = conda_package(PODMAN)
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    settings: dict[str, dict[str, object]] = {
        # Podman's defaults exceed the hard limits of a machine that may not raise them.
        "containers": {"default_ulimits": [f"nofile={files_max}:{files_max}", "nproc=8192:8192"], "log_driver": "k8s-file"},
        "network": {"firewall_driver": "nftables", "network_config_dir": str(sandbox.scratch("networks"))},
        "engine": {
            "cgroup_manager": "cgroupfs",
            "events_logger": "file",
            "runtime": str(prefix / "bin/runc"),
            "conmon_path": [str(prefix / "bin/conmon")],
            # The package has no DNS server, so Debian's is used.
            "helper_binaries_dir": [str(prefix / "lib/podman"), "/usr/lib/podman"],
        },
    }
    write_settings("CONTAINERS_CONF", settings)
    write_settings("CONTAINERS_STORAGE_CONF", {"storage": {"driver": "overlay", "graphroot": "/var/lib/images", "runroot": "/run/images"}})
    os.environ["PODMAN_IGNORE_CGROUPSV1_WARNING"] = "1"
    (sandbox.scratch("bin") / "podman").symlink_to(prefix / "bin/podman")


def write_settings(variable: str, sections: dict[str, dict[str, object]]) -> None:
    lines = []
    for section, settings in sections.items():
        lines += [f"[{section}]", *(f"{key} = {json.dumps(value)}" for key, value in settings.items())]
    file = sandbox.scratch("podman") / variable
    file.write_text("\n".join(lines))
    os.environ[variable] = str(file)


def serve_docker_api() -> None:
    (sandbox.scratch("bin") / "docker").symlink_to(conda_package(CLIENT) / "bin/docker")
    (sandbox.scratch("docker/cli-plugins") / "docker-compose").symlink_to(conda_package(COMPOSE) / "bin/docker-compose")
    os.environ["DOCKER_HOST"] = SOCKET
    os.environ.pop("DOCKER_CONTEXT", None)
    sandbox.start(installed("podman"), "system", "service", "--time=0", SOCKET)
    eventually(lambda: run("docker", "version"))
    threading.Thread(target=run_health_checks, args=(installed("podman"),), daemon=True).start()


def run_health_checks(podman: Path) -> None:
    """Podman leaves this to systemd's timers. A container is checked until it is healthy, which is all that Compose waits for."""
    while True:
        listing = [str(podman), "ps", "--quiet", "--filter=health=starting", "--filter=health=unhealthy"]
        for container in subprocess.run(listing, capture_output=True, text=True).stdout.split():
            subprocess.run([podman, "healthcheck", "run", container], capture_output=True)
        time.sleep(5)  # poll: for containers that are not healthy yet
