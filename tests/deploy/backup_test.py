"""Runs the backup and restore commands of the systemd units, the Compose scripts and the Helm chart against real servers."""

import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

import helm_python
import kubernetes_validate
from chart_test import EVERYTHING, KUBERNETES, one, rendered
from machines import ROOT, eventually
from units import Unit

BINARY = str(Path(os.environ["HUBBUB_BIN"]).resolve())
SYSTEMD = ROOT / "deploy/systemd"
PORTS = {"HUBBUB_LISTEN_HTTP": "127.0.0.1:0", "HUBBUB_LISTEN_ADMIN": "127.0.0.1:0"}
# Stands in for `docker compose exec -T SERVICE hubbub`. containers_compose_test.py runs both scripts on a real engine.
DOCKER = f"""#!/bin/sh
shift 5
cd "$(dirname "$0")" && exec {shlex.quote(BINARY)} "$@"
"""


class WithServers(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.enterContext((self.home / "log").open("ab"))

    def hubbub(self, *arguments: str, **variables: str) -> str:
        done = subprocess.run([BINARY, *arguments], env=variables, cwd=self.home, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def adopt(self, process: subprocess.Popen) -> None:
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def serve(self, **variables: str) -> subprocess.Popen:
        process = subprocess.Popen([BINARY, "serve"], env=PORTS | variables, cwd=self.home, stdout=self.log, stderr=self.log)
        self.adopt(process)
        admin = self.home / variables.get("HUBBUB_NODE_DATA_DIR", "data") / "admin"
        eventually(lambda: self.assertTrue(any(admin.iterdir())))
        return process


class Systemd(WithServers):
    def unit(self, name: str) -> Unit:
        """The unit for the current user, with its files in the test's directory."""
        text = (SYSTEMD / name).read_text().replace("\nUser=hubbub", "")
        text = re.sub(r"/etc/hubbub|/etc(?=/default)|/var/lib", str(self.home), text)
        # A link needs no quotes at any depth of a unit's command, whereas the binary's own path may contain spaces.
        link = self.home / "binary"
        if not link.exists():
            link.symlink_to(BINARY)
        return Unit(text.replace("/usr/bin/hubbub", str(link)))

    def configure(self, unit: str, text: str) -> None:
        (self.home / "hubbub.toml").touch()
        (self.home / "default").mkdir(exist_ok=True)
        (self.home / "default" / unit).write_text(text)

    def start_store(self) -> tuple[subprocess.Popen, dict[str, str]]:
        """Returns the process and the settings of its nodes."""
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        self.configure("hubbub-store", f"STORE_OPTIONS=--listen {address}\n")
        store = self.unit("hubbub-store.service").start(self.log)
        self.adopt(store)
        return store, {"HUBBUB_STORE_BACKEND": "remote", "HUBBUB_STORE_ADDRESS": address, "HUBBUB_STORE_SECRET_FILE": "hubbub-store/secret"}

    def test_systemd_accepts_the_units(self) -> None:
        for source in SYSTEMD.glob("hubbub-*"):
            (self.home / source.name).write_text(source.read_text().replace("=/usr/bin/hubbub ", "=/bin/true "))
        done = subprocess.run(["systemd-analyze", "verify", *self.home.glob("hubbub-*")], capture_output=True, text=True, timeout=30)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_installing_the_package_turns_none_of_them_on(self) -> None:
        self.assertEqual([self.unit(source.name).is_enabled() for source in SYSTEMD.glob("hubbub-*")], [False] * 3)

    def test_the_store_process_has_the_sandbox_of_a_node(self) -> None:
        node, store = (self.unit(name).lines for name in ("hubbub.service", "hubbub-store.service"))
        first = ("CapabilityBoundingSet", "")
        self.assertEqual(store[store.index(first) :], node[node.index(first) :])

    def test_a_backup_without_a_destination_fails(self) -> None:
        self.configure("hubbub-backup", "")
        self.assertRaises(RuntimeError, self.unit("hubbub-backup.service").start, self.log)
        self.assertIn("BACKUP_TO", (self.home / "log").read_text())

    def test_a_scheduled_backup_of_the_store_process_restores_into_an_empty_one(self) -> None:
        store, remote = self.start_store()
        node = self.serve(**remote)
        self.hubbub("user", "add", "ada")
        (self.home / "backups").mkdir()
        self.configure("hubbub-backup", f"BACKUP_TO={self.home}/backups\nHUBBUB_NODE_DATA_DIR={self.home}/hubbub-store\n")
        self.unit("hubbub-backup.service").start(self.log)
        backup, ledger = sorted((self.home / "backups").iterdir())
        self.assertEqual(ledger.name, "erasures.jsonl")
        self.assertRegex(backup.name, r"^\d{4}-\d\d-\d\dT\d{6}Z$")

        restore = ("restore", str(backup), "--to-store")
        self.assertRaisesRegex(AssertionError, "already holds an installation", self.hubbub, *restore, **remote)
        self.assertRaisesRegex(AssertionError, "needs a database or a store process", self.hubbub, *restore)
        for process in (node, store):
            process.terminate()
            self.assertEqual(process.wait(), 0)
        for directory in ("data", "hubbub-store"):
            shutil.rmtree(self.home / directory)

        _, remote = self.start_store()
        self.assertIn("store process", json.loads(self.hubbub("--json", *restore, **remote))["into"])
        self.assertEqual([path.name for path in (self.home / "data").iterdir() if path.is_dir()], [])
        self.serve(**remote)
        self.assertIn("ada", self.hubbub("user", "list"))

    def test_a_running_store_process_adds_an_erasure_to_the_ledger_beside_its_backup(self) -> None:
        _, remote = self.start_store()
        self.serve(**remote)
        for name in ("ada", "grace"):
            self.hubbub("user", "add", name)
        (self.home / "backups").mkdir()
        self.hubbub("backup", f"{self.home}/backups/monday", HUBBUB_NODE_DATA_DIR=f"{self.home}/hubbub-store")
        self.hubbub("user", "delete", "grace", "--yes")
        ledger = self.home / "backups/erasures.jsonl"
        eventually(lambda: self.assertEqual(len(ledger.read_text().splitlines()), 1))


class Compose(WithServers):
    def script(self, name: str, *arguments: str) -> int:
        (self.home / "docker").write_text(DOCKER)
        (self.home / "docker").chmod(0o755)
        command = [ROOT / "deploy/compose" / name, *arguments]
        environment = {"PATH": f"{self.home}:{os.environ['PATH']}"}
        return subprocess.run(command, env=environment, cwd=self.home, stdout=self.log, stderr=self.log, timeout=120).returncode

    def test_an_archive_is_private_and_complete(self) -> None:
        self.serve()
        self.hubbub("user", "add", "ada")
        self.assertEqual(self.script("backup.sh", "node", "."), 0)
        [archive] = self.home.glob("*Z.*")
        self.assertEqual((archive.suffix, archive.stat().st_mode & 0o777), (".tar", 0o600))
        self.hubbub("backup", "verify", archive.name)

    def test_a_failed_backup_leaves_no_file(self) -> None:
        self.assertNotEqual(self.script("backup.sh", "node", "."), 0)
        self.assertEqual(list(self.home.glob("*Z.*")), [])


class Helm(WithServers):
    BACKUP = {"backup": {"to": "s3://backups/"}}
    RESTORE = {"restore": {"from": "s3://backups/monday"}}

    def pod(self, values: dict, kind: str, name: str) -> dict:
        [spec] = [each["spec"] for each in rendered(values) if (each["kind"], each["metadata"]["name"]) == (kind, name)]
        return spec.get("jobTemplate", {"spec": spec})["spec"]["template"]["spec"]

    def test_the_objects_are_valid_and_optional(self) -> None:
        self.assertEqual([each for each in rendered({}) if each["kind"] in ("CronJob", "Job", "PersistentVolumeClaim")], [])
        for values in (self.BACKUP, self.RESTORE, EVERYTHING | self.BACKUP, EVERYTHING | self.RESTORE):
            for each in rendered(values):
                if each["kind"] in ("CronJob", "Job", "PersistentVolumeClaim", "StatefulSet"):
                    kubernetes_validate.validate(each, KUBERNETES, strict=True)
        self.assertRaises(helm_python.HelmError, rendered, {"backup": {"to": "/data/backups"}})

    def test_both_jobs_have_the_settings_and_the_volume_of_the_first_node(self) -> None:
        node = self.pod(EVERYTHING, "StatefulSet", "chat")
        claim = {"name": "data", "persistentVolumeClaim": {"claimName": "data-chat-0"}}
        for job in (
            self.pod(EVERYTHING | self.BACKUP, "CronJob", "chat-backup"),
            self.pod(EVERYTHING | self.RESTORE, "Job", "chat-restore"),
        ):
            self.assertEqual(job["volumes"], [claim, *node["volumes"]])
            self.assertEqual(job["securityContext"], node["securityContext"])
            for key in ("env", "envFrom", "volumeMounts"):
                self.assertEqual(job["containers"][0][key], node["containers"][0][key])

    def test_the_backup_runs_beside_the_first_node(self) -> None:
        [term] = self.pod(self.BACKUP, "CronJob", "chat-backup")["affinity"]["podAffinity"][
            "requiredDuringSchedulingIgnoredDuringExecution"
        ]
        self.assertEqual(term["labelSelector"]["matchLabels"], {"statefulset.kubernetes.io/pod-name": "chat-0"})

    def test_no_node_or_backup_runs_during_a_restore(self) -> None:
        objects = rendered(EVERYTHING | self.BACKUP | self.RESTORE | {"ingress": {"enabled": True, "host": "chat.example.org"}})
        nodes = one("StatefulSet", objects)["spec"]
        self.assertEqual(nodes["replicas"], 0)
        self.assertEqual([each for each in objects if each["kind"] in ("CronJob", "Ingress")], [])
        self.assertEqual(one("PersistentVolumeClaim", objects)["spec"], nodes["volumeClaimTemplates"][0]["spec"])
        self.assertIn("--to-store", self.pod(EVERYTHING | self.RESTORE, "Job", "chat-restore")["containers"][0]["args"])

    def test_the_restore_job_reads_what_the_backup_job_writes(self) -> None:
        def run(pod: dict, **variables: str) -> None:
            arguments = [each.replace("s3://", "").replace("$(POD_NAME)", "monday") for each in pod["containers"][0]["args"]]
            self.hubbub(*arguments, **variables)

        self.serve()
        self.hubbub("user", "add", "ada")
        (self.home / "backups").mkdir()
        run(self.pod(self.BACKUP, "CronJob", "chat-backup"))
        run(self.pod(self.RESTORE, "Job", "chat-restore"), HUBBUB_NODE_DATA_DIR="restored")
        self.assertIn("ada", self.hubbub("user", "list", HUBBUB_NODE_DATA_DIR="restored"))


if __name__ == "__main__":
    unittest.main()
