"""Runs a file's tests on Docker where it has what they need, and otherwise in the sandbox."""

import functools
import shutil
import subprocess
import sys
import unittest

from machines import EXIT_SKIPPED, isolated

from . import images, kubernetes, podman, sandbox


class WithLogs(unittest.TestCase):
    """Adds the containers' logs to a failure, before the clean-up removes them."""

    def __init__(self, name: str = "runTest") -> None:
        super().__init__(name)
        test = getattr(self, name)

        @functools.wraps(test)
        def logged() -> None:
            try:
                test()
            except Exception as error:
                error.add_note(self.logs())
                raise

        setattr(self, name, logged)

    def logs(self) -> str:
        return ""


def has_docker() -> bool:
    """Whether an engine with Compose runs on this machine. Published ports and mounted files would not work with a remote one."""
    if not shutil.which("docker"):
        return False
    endpoint = subprocess.run(["docker", "context", "inspect", "--format={{.Endpoints.docker.Host}}"], capture_output=True, text=True)
    checks = (["docker", "version"], ["docker", "compose", "version"])
    return endpoint.stdout.startswith("unix:") and all(subprocess.run(check, capture_output=True).returncode == 0 for check in checks)


def main(*, needs_cluster: bool) -> None:
    if sandbox.is_inside():
        sandbox.prepare()
        podman.configure()
        if not needs_cluster:
            podman.serve_docker_api()
    elif not has_docker() or (needs_cluster and not shutil.which("kind")):
        if isolated(["true"], {}) == EXIT_SKIPPED:
            sys.exit(EXIT_SKIPPED)
        print("running in a sandbox, with stand-ins for the images of a registry", file=sys.stderr)
        # The sandbox has no route to a package repository.
        podman.fetch()
        images.fetch()
        if needs_cluster:
            kubernetes.fetch()
        sys.exit(sandbox.rerun_inside())
    unittest.main(warnings="ignore")
