"""Follows docs/operate/compose.md with each profile. HUBBUB_BIN names the server. containers/launch.py chooses the engine."""

import contextlib
import http.client
import json
import resource
import secrets
import shutil
import socket
import sys
import tempfile
from pathlib import Path

from containers import images, launch, sandbox
from containers.chat import Chat, request
from containers.manual import Shell, manual
from machines import ROOT, eventually

EXAMPLE_ARCHIVE = "/srv/backups/2026-01-31T030000Z.tar"
# More than limits.connections_per_address_max.
CLIENTS = 230


class Compose(launch.WithLogs):
    def setUp(self) -> None:
        images.build_server()
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for directory in ("deploy/compose", "monitoring", "grafana"):
            shutil.copytree(ROOT / directory, self.home / directory, ignore=shutil.ignore_patterns(".env*", "*.override.*"))
        self.shell = Shell(self.home / "deploy/compose")
        self.dotenv = self.shell.directory / ".env"
        self.service = "node"
        self.port = 8080
        self.set(COMPOSE_PROJECT_NAME=f"hubbub-test-{secrets.token_hex(4)}", HUBBUB_IMAGE=images.REPOSITORY, HUBBUB_VERSION=images.TAG)
        self.set(HUBBUB_OUTBOUND_ALLOW_PUBLIC="false", HUBBUB_CLUSTER_SLOTS="16", HUBBUB_STORE_CALL_MS="20000")
        self.addCleanup(self.shell.run, "docker compose --profile '*' down --volumes --timeout 0")

    def logs(self) -> str:
        return self.shell.attempt("docker compose --profile '*' logs --tail 25").stdout

    def set(self, **variables: str) -> None:
        with self.dotenv.open("a") as file:
            file.writelines(f"{name}={value}\n" for name, value in variables.items())

    def override(self, service: str, **settings: object) -> Path:
        file = self.shell.directory / "compose.override.yaml"
        file.write_text(json.dumps({"services": {service: settings}}))
        return file

    def hubbub(self, arguments: str) -> str:
        return self.shell.run(f"docker compose exec -T {self.service} hubbub {arguments}")

    def start_chat(self) -> Chat:
        return Chat(self.hubbub, lambda: contextlib.nullcontext(f"http://127.0.0.1:{self.port}"))

    def install(self) -> Chat:
        self.assertIn("/signup#setup_", self.shell.run(manual("compose", "signup#")))
        return self.start_chat()

    def back_up(self) -> Path:
        directory = Path(tempfile.mkdtemp(dir=self.home))
        self.shell.run(manual("compose", "./backup.sh", {"node /srv/backups": f"{self.service} {directory}"}))
        [archive] = directory.iterdir()
        return archive

    def restore(self, backup: Path | str) -> str:
        return self.shell.run(manual("compose", "./restore.sh", {f"node {EXAMPLE_ARCHIVE}": f"{self.service} {backup}"}))

    def expect_refused(self, arguments: str, reason: str) -> None:
        """Nothing is restarted or changed."""
        state = "cat .env; docker inspect --format '{{.State.StartedAt}} {{.State.Running}}' " + f"$(docker compose ps -q {self.service})"
        before = self.shell.run(state)
        self.assertIn(reason, self.shell.refusal(f"./restore.sh {arguments}"))
        self.assertEqual(self.shell.run(state), before)

    def test_a_proxy_on_the_host_serves_more_clients_than_one_address_may_have(self) -> None:
        self.shell.run(manual("compose", "signup#"))
        statuses = set()
        for number in range(CLIENTS):
            connection = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)))
            connection.request("GET", "/v1/server", headers={"X-Forwarded-For": f"198.51.100.{number}"})
            statuses.add(connection.getresponse().status)
        self.assertEqual(statuses, {200})

    def test_mistakes_during_a_restore_lose_nothing(self) -> None:
        chat = self.install()
        archive = self.back_up()
        chat.change_after_backup()
        truncated = self.home / "truncated.tar"
        truncated.write_bytes(archive.read_bytes()[:9000])
        self.expect_refused(f"node {truncated}", "unchanged")
        self.expect_refused(f"node {archive} --ledger /data/mistyped.jsonl", "unchanged")
        self.expect_refused("node s3://backups/monday", "unchanged")
        self.expect_refused(f"node {archive} --trial", "not supported")
        self.expect_refused(f"node-on-cassandra {archive}", "the running service is node")

        override = self.override("node", command=["${HUBBUB_NODE_DATA_DIR:+cannot-}serve"])
        self.assertIn("the previous data is served again", self.shell.refusal(f"./restore.sh node {archive}"))
        chat.expect_whole()
        self.override("node", ports=["127.0.0.1:8080:9090"])
        self.assertIn("neither the restored nor the previous data", self.shell.refusal(f"./restore.sh node {archive}"))
        override.unlink()
        self.shell.run("docker compose up -d --wait")
        chat.expect_whole()

        before = list(chat.texts)
        output = self.restore(archive)
        self.shell.run("docker compose up -d --wait --force-recreate")
        chat.expect_restored()
        self.shell.run(output.splitlines()[-1])
        chat.texts = before
        chat.expect_whole()

    def test_redis_turn_and_prometheus(self) -> None:
        services = ["redis", "turn", "prometheus"]
        for service in services:
            images.provide(service)
        self.set(COMPOSE_PROFILES="core,redis,turn,livekit,observability", HUBBUB_REDIS_URL="redis://redis:6379")
        self.set(HUBBUB_PUBLIC_IP="127.0.0.1", HUBBUB_CALLS_TURN_URLS="turn:127.0.0.1:3478", HUBBUB_CALLS_TURN_SECRET=secrets.token_hex())
        if sandbox.is_inside():
            print("LiveKit and Grafana have no stand-in, and start only on Docker", file=sys.stderr)
        else:
            self.set(HUBBUB_CALLS_LIVEKIT_URL="ws://127.0.0.1:7880", HUBBUB_CALLS_LIVEKIT_SECRET=secrets.token_hex())
            services += ["livekit", "grafana"]
        self.shell.run(f"docker compose up -d --wait node {' '.join(services)}")
        self.start_chat().expect_whole()
        self.hubbub("config check --connect")

        def expect_series(query: str) -> None:
            self.assertTrue(json.loads(request(f"http://127.0.0.1:9095/api/v1/query?query={query}"))["data"]["result"], query)

        eventually(lambda: expect_series('up{job="hubbub"}==1'))
        self.assertIn("HubbubBackupOverdue", request("http://127.0.0.1:9095/api/v1/rules"))
        with socket.create_connection(("127.0.0.1", 3478), timeout=60) as turn:
            # A STUN binding request, and the type of its success response (RFC 8489, section 5).
            turn.sendall(bytes.fromhex("000100002112a442") + secrets.token_bytes(12))
            self.assertEqual(turn.recv(2), b"\x01\x01")
        if "grafana" in services:
            eventually(lambda: request("http://127.0.0.1:3000/api/health"))
            eventually(lambda: request("http://127.0.0.1:7880"))

    def test_scylla_s3_and_opensearch_with_a_backup_in_a_bucket(self) -> None:
        for service in ("scylla", "s3", "opensearch"):
            images.provide(service)
        if sandbox.is_inside():
            # The file asks for more open files than some machines allow.
            self.override("opensearch", ulimits={"nofile": resource.getrlimit(resource.RLIMIT_NOFILE)[1]})
        self.service = "node-on-scylla"
        self.shell.run(manual("compose", "services.env"))
        eventually(lambda: self.hubbub("config check --connect"), 300)
        chat = self.start_chat()
        self.shell.run("echo s3.bucket.create -name backups | docker compose exec -T s3 weed shell -master=127.0.0.1:9333")
        self.hubbub("backup s3://backups/monday")
        chat.change_after_backup()
        self.restore("s3://backups/monday")
        chat.expect_restored()

    def test_one_node_grows_to_a_cluster_on_cassandra(self) -> None:
        images.provide("cassandra")
        chat = self.install()
        self.shell.run(manual("compose", "store copy"))
        self.service = "node-on-cassandra"
        chat.expect_whole()
        self.shell.run(manual("compose", "cluster.yaml"))
        chat.expect_members(3)
        for self.port in (8080, 8082, 8083):
            chat.post(f"through port {self.port}")
            chat.expect_whole()

        archive = self.back_up()
        chat.change_after_backup()
        self.expect_refused(f"{self.service} {archive} --ledger /data/mistyped.jsonl", "unchanged")
        self.restore(archive)
        chat.expect_restored()
        chat.expect_members(3)


if __name__ == "__main__":
    launch.main(needs_cluster=False)
