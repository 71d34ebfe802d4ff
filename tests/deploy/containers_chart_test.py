"""Follows docs/operate/kubernetes.md under the restricted Pod Security Standard. HUBBUB_BIN names the server.

The values differ from the manual's in their addresses, in smaller requests, and in one database replica and no OpenSearch.
"""

import contextlib
import json
import re
import secrets
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path

from containers import cluster_services, images, kubernetes, launch
from containers.chat import Chat
from containers.manual import Shell, manual
from machines import ROOT, eventually

UPGRADE = "helm upgrade chat deploy/helm/hubbub --reuse-values"
REQUESTS = {"requests": {"cpu": "100m", "memory": "128Mi"}}
# Helm waits for 5 minutes by default, which a busy machine can exceed.
PATIENT = {"--wait": "--wait --timeout=15m"}


def setUpModule() -> None:
    unittest.enterModuleContext(kubernetes.cluster())


class Chart(launch.WithLogs):
    def setUp(self) -> None:
        self.shell = Shell(Path(self.enterContext(tempfile.TemporaryDirectory())))
        shutil.copytree(ROOT / "deploy/helm", self.shell.directory / "deploy/helm")
        self.name = f"test{secrets.token_hex(4)}"
        self.release = "chat"
        self.shell.run(f"kubectl create namespace {self.name} && kubectl config set-context --current --namespace {self.name}")
        self.addCleanup(self.shell.run, f"kubectl delete namespace {self.name} --wait=false")
        self.shell.run(f"kubectl label namespace {self.name} pod-security.kubernetes.io/enforce=restricted")
        self.values = {
            "image": {"repository": images.REPOSITORY, "tag": images.TAG},
            "resources": REQUESTS,
            "config": {"outbound": {"allow_public": False}, "cluster": {"slots": 16}, "store": {"call_ms": 20_000}},
            "loadTest": {"resources": REQUESTS, "args": ["--users=12", "--duration=4m"]},
        }
        self.write("values.yaml", self.values)

    def logs(self) -> str:
        logs = "kubectl get pods,pvc; for pod in $(kubectl get pods -o name); do kubectl logs --prefix --tail=10 $pod || true; done"
        return self.shell.attempt(logs).stdout

    def write(self, name: str, values: object) -> None:
        (self.shell.directory / name).write_text(json.dumps(values))

    def hubbub(self, arguments: str) -> str:
        return self.shell.run(f"kubectl exec {self.release}-0 -- hubbub {arguments}")

    @contextlib.contextmanager
    def connect(self) -> Iterator[str]:
        command = ["kubectl", "port-forward", "--address=127.0.0.1", f"service/{self.release}", ":80"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as tunnel:
            try:
                address = re.search(r"127\.0\.0\.1:\d+", tunnel.stdout.readline())
                assert address, "the service has no pod"
                yield f"http://{address[0]}"
            finally:
                tunnel.kill()

    def await_pods(self) -> None:
        self.shell.run(f"kubectl rollout status statefulset {self.release} --timeout=15m")

    def install_one_node(self) -> Chat:
        # The first lines build and push the image.
        commands = manual("kubernetes", "docker push", PATIENT).partition("> values.yaml\n")[2]
        self.assertIn("/signup#setup_", self.shell.run(commands))
        return Chat(self.hubbub, self.connect)

    def prepare_cluster_values(self) -> None:
        """The user's copies of the two files, and the inputs of the Secrets."""
        database = (ROOT / "deploy/helm/hubbub/values-scylladb.yaml").read_text()
        changes = {
            "scylla-client.scylla.svc:9042": cluster_services.database(),
            "user: hubbub": f"user: {cluster_services.SUPERUSER}",
            "replication: 3": f"replication: 1\n    keyspace: {self.name}",
        }
        for example, own in changes.items():
            database = database.replace(example, own)
        (self.shell.directory / "values-scylladb.yaml").write_text(database)
        (self.shell.directory / "password").write_text(cluster_services.SUPERUSER)
        files = {"s3_endpoint": cluster_services.bucket(self.name), "s3_bucket": self.name}
        self.write("values-services.yaml", {"config": {"files": files}, "envSecret": "hubbub-env"})
        keys = f"HUBBUB_FILES_S3_ACCESS_KEY={cluster_services.S3_KEY}\nHUBBUB_FILES_S3_SECRET={cluster_services.S3_SECRET}\n"
        (self.shell.directory / "hubbub.env").write_text(keys)

    def back_up(self) -> str:
        """Runs the CronJob once, and returns the backup's URL."""
        bucket = f"{self.name}-backups"
        service = {"s3_endpoint": cluster_services.bucket(bucket), "s3_access_key": cluster_services.S3_KEY}
        secret = [{"name": "HUBBUB_BACKUP_S3_SECRET", "value": cluster_services.S3_SECRET}]
        self.write("backup.yaml", {"backup": {"to": f"s3://{bucket}"}, "config": {"backup": service}, "extraEnv": secret})
        self.shell.run(f"{UPGRADE} -f backup.yaml")
        self.await_pods()
        self.shell.run(
            "kubectl create job backup --from=cronjob/chat-backup && kubectl wait --for=condition=complete --timeout=10m job/backup"
        )
        pod = self.shell.run("kubectl get pods -l job-name=backup --field-selector=status.phase=Succeeded -o name")
        return f"s3://{bucket}/{pod.strip().removeprefix('pod/')}"

    def restore_commands(self, backup: str) -> str:
        return manual(
            "kubernetes", "restore.from", {"s3://chat-backups/NAME": backup, "restored.yaml --wait": "restored.yaml --wait --timeout=15m"}
        )

    def expect_refused(self, backup: str, reason: str) -> None:
        """The first release is not touched, and the second cannot start without data."""
        state = "kubectl get pod chat-0 -o jsonpath='{.metadata.uid} {.metadata.deletionTimestamp} {..restartCount}'"
        before = self.shell.run(state)
        self.shell.refusal(self.restore_commands(backup))
        self.assertIn(reason, self.shell.run("kubectl logs job/restored-restore"))
        self.assertIn("has not succeeded", self.shell.refusal("helm upgrade restored deploy/helm/hubbub -f restored.yaml"))
        self.shell.run("helm uninstall restored")
        self.assertEqual(self.shell.run(state), before)

    def test_one_node_with_a_backup_and_a_restore(self) -> None:
        chat = self.install_one_node()
        self.assertIn("kubectl -n", self.shell.run(f"{UPGRADE} --set persistence.size=50Gi").partition("applies only when installing")[2])
        backup = self.back_up()
        chat.change_after_backup()
        self.shell.run(manual("kubernetes", "helm get values"))
        self.expect_refused(f"{backup}-mistyped", "cannot read a complete backup")
        chat.expect_whole()

        before = list(chat.texts)
        self.shell.run(self.restore_commands(backup))
        self.release = "restored"
        chat.expect_restored()
        self.shell.run("helm uninstall restored && helm install chat deploy/helm/hubbub -f values.yaml --wait")
        self.release = "chat"
        chat.texts = before
        chat.expect_whole()

    def test_one_node_grows_to_a_cluster(self) -> None:
        chat = self.install_one_node()
        self.prepare_cluster_values()
        self.shell.run(manual("kubernetes", "hubbub-env").partition("helm install")[0])
        grow = f"{UPGRADE} -f values-scylladb.yaml -f values-services.yaml"
        self.assertIn("would hide it", self.shell.refusal(grow))

        stop = "".join(manual("kubernetes", "maintenance.enabled=true").splitlines(keepends=True)[:3])
        self.shell.run(stop + grow)
        self.assertIn("would hide it", self.shell.refusal(f"{UPGRADE} --set maintenance.enabled=false"))
        self.shell.run(stop + manual("kubernetes", "store,copy", {'"--replication","3"': '"--replication","1"'}))
        self.await_pods()
        chat.expect_members(3)
        chat.post("in the cluster")
        chat.expect_whole()

        backup = self.back_up()
        chat.change_after_backup()
        self.shell.run(manual("kubernetes", "helm get values"))
        self.expect_refused(backup, "already holds an installation")
        self.shell.run("sed -i 's/keyspace: .*/&_restored/' restored.yaml")
        self.shell.run(self.restore_commands(backup))
        self.release = "restored"
        chat.expect_restored()
        chat.expect_members(3)

    def restart_under_load(self) -> None:
        start, _, stop = re.split(r"(kubectl logs .*\n)", manual("load-testing", "loadTest.enabled", {"workers=4": "workers=1"}))
        coordinator = "-l app.kubernetes.io/name=hubbub-load,app.kubernetes.io/component=coordinator"
        self.shell.run(start)
        eventually(lambda: self.assertIn("run started", self.shell.run(f"kubectl logs --tail=-1 {coordinator}")), 600)
        self.shell.run("kubectl rollout restart statefulset chat")
        self.await_pods()
        self.assertEqual(self.shell.run(f"kubectl get pods {coordinator} -o jsonpath='{{..phase}}'"), "Running", "the load ended too early")
        report = self.shell.run(f"kubectl logs --follow --tail=-1 {coordinator}")
        print(report)
        # A pod serves no metrics while it restarts. If the harness lost the pods, all gaps would last until the end.
        gap_ends = [end for _, end in set(re.findall(r"(\S+) served no metrics from \d+ to (\d+) s", report))]
        self.assertEqual(len(set(gap_ends)), len(gap_ends), report)
        self.assertEqual(self.shell.run(f"kubectl get pods {coordinator} -o jsonpath='{{..exitCode}}'"), "0", report)
        self.shell.run(stop)

    def test_three_nodes_restart_under_load_scale_in_and_lose_a_volume(self) -> None:
        self.prepare_cluster_values()
        self.shell.run(manual("kubernetes", "hubbub-env", PATIENT))
        chat = Chat(self.hubbub, self.connect)
        chat.expect_members(3)
        self.restart_under_load()
        chat.expect_whole()

        self.shell.run("kubectl delete pvc data-chat-1 --wait=false && kubectl delete pod chat-1")
        self.await_pods()
        chat.expect_members(3)
        chat.post("after a lost volume")

        for count in (1, 3):
            self.shell.run(f"{UPGRADE} --set replicaCount={count}")
            self.await_pods()
            chat.expect_members(count)
            chat.post(f"with {count} nodes")
        chat.expect_whole()


if __name__ == "__main__":
    launch.main(needs_cluster=True)
