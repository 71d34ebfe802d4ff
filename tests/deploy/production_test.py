"""Follows docs/operate/production.md on machines in network namespaces, with Cassandra, SeaweedFS, HAProxy and Prometheus.

HUBBUB_BIN names the server, and XTASK_BIN the launcher of Cassandra. The guide's text is changed only for each machine's address, for the
backup's name, and for a replication factor of 1, because there is one database server. units.py stands in for systemd.
HAProxy gets a lower `maxconn`, which fits any limit on open files.
"""

import json
import os
import re
import shlex
import ssl
import sys
import tempfile
import time
import tomllib
import unittest
import uuid
import warnings
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from listener import Listener
from machines import ROOT, Machine, eventually, isolated
from services import Services, find_weed

GUIDE = (ROOT / "docs/operate/production.md").read_text()
CONFIG = "/etc/hubbub/hubbub.toml"
# Enough that each node almost always owns some.
ROOMS = 12
LISTENERS = 12
ATTACHMENT = "the minutes of the launch meeting"


def blocks(info: str) -> list[str]:
    return re.findall(rf"^```{info}\n(.*?)^```$", GUIDE, re.MULTILINE | re.DOTALL)


class Production(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        # The machines' processes end with the namespace.
        warnings.simplefilter("ignore", ResourceWarning)
        cls.scratch = Path(os.environ["SCRATCH"])
        cls.services = Services(cls.scratch, os.environ["XTASK_BIN"], os.environ["WEED"])

    def setUp(self) -> None:
        self.nodes = [Machine(f"machine{number}", f"10.0.0.{number}", self.scratch) for number in (1, 2, 3)]
        self.monitor = Machine("monitor", "10.0.3.1", self.scratch)
        for machine in [*self.nodes, self.monitor]:
            self.services.provision(machine)
        for machine in self.nodes:
            machine.install_package(Path(os.environ["HUBBUB_BIN"]).resolve())
            machine.run("sed -i 's/maxconn .*/maxconn 1000/' /usr/share/hubbub/proxy/haproxy.cfg")
        # The machine's copy of /var would otherwise hold the data of the host's Prometheus.
        self.monitor.run("rm -rf /var/lib/prometheus/metrics2/*")
        for bucket in ("chat-files", "chat-backups", "chat-restored"):
            self.services.bucket("create", bucket)
        self.commands = blocks("sh test")
        [self.function] = re.findall(r"^hub\(\).*$", GUIDE, re.MULTILINE)
        self.posted: dict[str, list[str]] = {}

    def follow(self, last: str, backup: str = "") -> None:
        """Runs the guide's next blocks, up to the first that contains `last`."""
        places = {"every machine": self.nodes, "the monitoring machine": [self.monitor]}
        places |= {f"machine {number}": [machine] for number, machine in enumerate(self.nodes, 1)}
        block = ""
        while last not in block:
            block = self.commands.pop(0)
            place, *_, final = block.splitlines()
            print(f"{place}: {final}", file=sys.stderr)
            script = re.sub(r"s3://chat-backups/\S+", backup, block.replace("--replication 3", "--replication 1"))
            for machine in places[place.removeprefix("# On ")]:
                machine.run(f"{self.function}\n{script}")

    def hub(self, arguments: str) -> str:
        return self.nodes[0].run(f"{self.function}\nhub {arguments}")

    def sign_in(self) -> None:
        self.token = json.loads(self.hub("--json token ada"))["access"]

    def curl(self, path: str, *arguments: str, via: int = 0) -> str:
        """Sends a request from outside the cluster to the proxy of one machine, and verifies its certificate."""
        command = ["curl", "-sS", "--fail-with-body", "--max-time", "30", "--resolve", f"chat.example.org:443:{self.nodes[via].address}"]
        command += ["-H", f"Authorization: Bearer {self.token}", *arguments, f"https://chat.example.org{path}"]
        return self.monitor.run(shlex.join(command))

    def post(self, room: str, text: str, *, via: int = 0, key: str = "", **fields: object) -> None:
        body = json.dumps({"text": text, **fields})
        self.curl(f"/v1/rooms/{room}/messages", "-H", f"Idempotency-Key: {key or uuid.uuid4()}", "--json", body, via=via)
        self.posted[room].append(text)

    def history(self, via: int) -> dict[str, list[dict]]:
        return {room: json.loads(self.curl(f"/v1/rooms/{room}/messages?after=0", via=via))["events"] for room in self.posted}

    def expect_three_owners(self) -> None:
        commands = [f"curl -fsS {machine.address}:9090/metrics | grep ^hubbub_cluster_group_slots" for machine in self.nodes]
        slots = [float(self.monitor.run(command).split()[-1]) for command in commands]
        self.assertGreater(min(slots), sum(slots) / 5, slots)

    def expect_query(self, query: str) -> None:
        """The query must return a series for each node."""
        response = self.monitor.run(shlex.join(["curl", "-fsS", "127.0.0.1:9095/api/v1/query", "--data-urlencode", f"query={query}"]))
        instances = sorted(series["metric"]["instance"] for series in json.loads(response)["data"]["result"])
        self.assertEqual(instances, [f"{machine.address}:9090" for machine in self.nodes], query)

    def install(self) -> None:
        for statement in blocks("sql")[0].splitlines():
            self.services.cql(statement)
        [settings] = blocks("toml")
        self.assertEqual(sum(len(section) for section in tomllib.loads(settings).values()), 9)
        for machine in self.nodes:
            packaged = machine.path(CONFIG).read_text().partition("[edge]")[0]
            machine.write(CONFIG, packaged + settings.replace('address = "10.0.0.1"', f'address = "{machine.address}"'))
        self.follow("restart haproxy")
        eventually(self.expect_three_owners, 300)

    def chat(self) -> None:
        self.sign_in()
        self.hub("user add leaver")
        for number in range(ROOMS):
            room = json.loads(self.hub(f"--json room create room{number} --owner ada"))["room"]
            self.posted[room] = []
            self.post(room, "first", via=number % 3)
        self.attachment = json.loads(self.curl(f"/v1/rooms/{room}/files?name=minutes.txt", "--data-binary", ATTACHMENT))["attachment"]
        self.post(room, "with a file", attachments=[self.attachment])

    def listen(self, tokens: list[str]) -> list[Listener]:
        """Connects through the proxies of machines 1 and 2."""
        trust = ssl.create_default_context(cafile=self.services.certificates / "ca.pem")
        return [Listener(self.nodes[number % 2].address, trust, token) for number, token in enumerate(tokens)]

    def survive(self, fault: str, ending: str, cause: Callable[[], object]) -> None:
        """Node 3 fails. Only its third of the clients reconnects, each once and after this `ending`, and all get every message."""
        print(fault, file=sys.stderr)
        self.sign_in()
        tokens = [json.loads(self.hub("--json token ada"))["access"] for _ in range(LISTENERS)]
        listeners = self.listen(tokens)
        cause()
        texts = [f"{fault}, in {room}" for room in self.posted]
        for room, text in zip(self.posted, texts, strict=True):
            eventually(lambda room=room, text=text: self.post(room, text, key=fault.replace(" ", "-")))
        eventually(lambda: self.assertEqual([sorted(each.texts) for each in listeners], [sorted(texts)] * LISTENERS))
        self.assertEqual([each.endings for each in listeners if each.endings], [[ending]] * (LISTENERS // 3))

        # Node 3 now has the fewest connections, but gets no new ones: these are not retried, and a hung node would never answer.
        for number, room in enumerate(self.posted):
            self.post(room, f"after {fault}", via=number % 2)
        for listener in listeners:
            listener.close()
        for listener in self.listen(tokens):
            self.assertEqual(listener.endings, [])
            listener.close()

    def expect_recovery(self) -> None:
        eventually(self.expect_three_owners, 300)
        for machine in self.nodes[:2]:
            eventually(lambda machine=machine: self.assertEqual(re.findall(r"node-3 is (\w+)", machine.journal("haproxy"))[-1], "UP"))

    def lose_nodes(self) -> None:
        victim = self.nodes[2]
        self.survive("a node drains", "moved", lambda: self.follow("systemctl stop hubbub"))
        for room in self.posted:
            self.post(room, "through the stopped node's proxy", via=2)
        self.follow("systemctl start hubbub")
        self.expect_recovery()

        self.survive("a node hangs", "lost", lambda: victim.run("kill -STOP $(cat /run/hubbub.pid)"))
        victim.run("kill -CONT $(cat /run/hubbub.pid)")
        self.expect_recovery()

        self.survive("a machine loses power", "lost", lambda: victim.run("ip link set eth0 down\nsystemctl kill --signal=KILL hubbub"))
        victim.run("ip link set eth0 up\nsystemctl start hubbub")
        self.expect_recovery()

        self.sign_in()
        self.nodes[1].run("systemctl kill --signal=KILL hubbub")
        for room in self.posted:
            eventually(lambda room=room: self.post(room, "after a crash", key="crash"))
        self.nodes[1].run("systemctl start hubbub")

    def back_up(self) -> str:
        self.follow("hubbub-backup.timer")
        for room in self.posted:
            self.post(room, "before the scheduled backup")
        time.sleep(1)  # Backups are named by the second.
        self.nodes[0].run("systemctl elapse")
        _, scheduled = re.findall(r"s3://chat-backups/\S+", self.nodes[0].journal("hubbub-backup"))
        return scheduled

    def monitor_nodes(self) -> None:
        self.follow("restart prometheus")
        eventually(lambda: self.expect_query('up{job="hubbub"} == 1'))
        eventually(lambda: self.expect_query("time() - hubbub_backup_last_success_seconds < 600"))
        self.assertIn("HubbubBackupOverdue", self.monitor.run("curl -fsS 127.0.0.1:9095/api/v1/rules"))

    def destroy(self) -> None:
        def expect_ledgers() -> None:
            for machine in self.nodes:
                self.assertTrue(machine.path("/var/lib/hubbub/erasures.jsonl").read_text())

        self.hub("user delete leaver --yes")
        eventually(expect_ledgers)
        for machine in self.nodes:
            machine.run("systemctl kill --signal=KILL hubbub")
        self.services.cql("DROP KEYSPACE hubbub")
        self.services.bucket("delete", "chat-files")

    def change_addresses(self) -> None:
        """The nodes restart on addresses that none of them has seen, and find each other through `cluster.join`."""
        for number, machine in enumerate(self.nodes, 1):
            machine.run(f"systemctl stop hubbub\nip address add 10.0.4.{number}/16 dev eth0")
            machine.run(f"sed -i -E '/^(address|join) /s/10.0.0./10.0.4./g' {CONFIG}")
        with ThreadPoolExecutor() as threads:
            list(threads.map(lambda machine: machine.run("systemctl start hubbub"), self.nodes))
        eventually(lambda: self.assertEqual(len(set(re.findall(r"10\.0\.4\.\d", self.hub("cluster status")))), 3))

    def test_the_guide(self) -> None:
        self.install()
        self.chat()
        self.lose_nodes()
        backup = self.back_up()
        before = self.history(via=0)
        for room, events in before.items():
            texts = [event["body"]["message"]["text"] for event in events if "message" in event["body"]]
            self.assertEqual(texts, self.posted[room])
        self.monitor_nodes()

        self.destroy()
        self.follow("systemctl start hubbub", backup)
        self.assertEqual(self.commands, [], "the test must run the whole guide")

        self.sign_in()
        for via in range(3):
            self.assertEqual(eventually(lambda via=via: self.history(via)), before)
        link = json.loads(self.curl(f"/v1/files/{self.attachment['id']}"))["url"]
        self.assertEqual(self.curl(link), ATTACHMENT)
        self.assertNotIn("leaver", self.hub("user list"))
        self.assertEqual(list(self.nodes[0].path("/var/lib/hubbub").glob("backup-staging-*")), [])
        for room in self.posted:
            eventually(lambda room=room: self.post(room, "after the restore", key="restore"))
        self.change_addresses()


if __name__ == "__main__":
    if "SCRATCH" in os.environ and os.getpid() == 1:
        unittest.main()
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(isolated([sys.executable, __file__], {"SCRATCH": scratch, "WEED": find_weed()}))
