"""How deploy/proxy/nginx.conf treats a failed node. The nodes are stand-ins on loopback, and the tests count nginx's attempts."""

import contextlib
import http.client
import http.server
import re
import socket
import subprocess
import tempfile
import threading
import unittest
from collections import Counter
from pathlib import Path

from machines import ROOT, eventually

UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket"}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(101 if "Upgrade" in self.headers else int(self.headers.get("Status", 200)))
        self.end_headers()
        if "Upgrade" in self.headers:
            self.rfile.read()

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


class Nginx(unittest.TestCase):
    def setUp(self) -> None:
        # Until it listens, a bound socket refuses connections like a stopped node.
        self.nodes = [self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler, False)) for _ in range(3)]
        for node in self.nodes:
            node.server_bind()
        self.addresses = [f"127.0.0.1:{node.server_port}" for node in self.nodes]
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "nginx.conf").write_text(self.configuration(folder))
        nginx = self.enterContext(subprocess.Popen(["nginx", "-e", "stderr", "-c", folder / "nginx.conf"]))
        self.addCleanup(nginx.kill)
        eventually(lambda: socket.create_connection(("127.0.0.1", self.port)).close(), 10)

    def configuration(self, folder: Path) -> str:
        site = (ROOT / "deploy/proxy/nginx.conf").read_text()
        site = re.sub(r"server 127\.0\.0\.1:8080(.*)", lambda line: "".join(f"server {each}{line[1]}" for each in self.addresses), site)
        site = re.sub(r"(?s)server \{\n    listen 80;.*?\}\n", "", site)
        site = re.sub(r"(listen \[::\]|ssl_).*", "", site).replace("listen 443 ssl http2", f"listen 127.0.0.1:{self.port}")
        # No mark expires during a test, however slow the machine is.
        site = re.sub(r"fail_timeout=\w+", "fail_timeout=1h", site)
        temporary = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        main = f"daemon off; master_process off; pid {folder}/pid; error_log stderr crit; events {{}}"
        return f"{main} http {{ access_log off; add_header Tried $upstream_addr always; {temporary}\n{site} }}"

    def start(self, *numbers: int) -> None:
        for number in numbers:
            self.nodes[number].server_activate()
            threading.Thread(target=self.nodes[number].serve_forever, args=[0.01]).start()
            self.addCleanup(self.nodes[number].shutdown)

    def power_off(self, number: int) -> None:
        """A listener with a full backlog answers no SYN."""
        self.nodes[number].socket.listen(0)
        self.enterContext(socket.create_connection(self.nodes[number].socket.getsockname()))

    def attempts(self, count: int, method: str, headers: dict[str, str], status: int, path: str = "/") -> list[int]:
        """Sends requests, keeps their connections open, and returns how often nginx tried each node."""
        tried: Counter[str] = Counter()
        for _ in range(count):
            connection = self.enterContext(contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)))
            connection.request(method, path, headers=headers)
            response = self.enterContext(connection.getresponse())
            self.assertEqual(response.status, status)
            tried.update(response.headers["Tried"].split(", "))
        return [tried[address] for address in self.addresses]

    def test_requests_avoid_a_dead_machine(self) -> None:
        self.start(0, 1)
        self.power_off(2)
        self.assertEqual(self.attempts(30, "POST", {}, 200)[2], 3)

    def test_a_node_without_connections_is_not_preferred(self) -> None:
        self.start(0, 1)
        self.assertLessEqual(self.attempts(30, "GET", UPGRADE, 101)[2], 10)

    def test_a_lost_fallback_stream_marks_no_node_as_failed(self) -> None:
        self.start(0, 1, 2)
        self.attempts(12, "GET", {"Status": "503"}, 503, "/v1/stream/3-a")
        self.nodes[2].shutdown()
        self.power_off(2)
        # Only the primary servers avoid a dead machine, and they would all be marked by now.
        self.assertEqual(self.attempts(30, "POST", {}, 200)[2], 3)

    def test_restarted_nodes_serve_at_once(self) -> None:
        self.attempts(6, "POST", {}, 502)
        self.attempts(6, "GET", UPGRADE, 502)
        self.start(0, 1, 2)
        self.assertEqual(sum(self.attempts(6, "POST", {}, 200)), 6)
        self.assertGreaterEqual(min(self.attempts(30, "GET", UPGRADE, 101)), 9)


if __name__ == "__main__":
    unittest.main()
