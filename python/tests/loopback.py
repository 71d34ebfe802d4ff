"""An HTTP server and a forward proxy on loopback, which record their connections and requests."""

import json
import socket
import ssl
import subprocess
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any


def create_certificate(directory: Path) -> tuple[Path, ssl.SSLContext]:
    """Return a self-signed certificate for 127.0.0.1, and a server's context that presents it."""
    certificate = directory / "certificate.pem"
    key = directory / "key.pem"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test"
    options = ["-addext", "subjectAltName=IP:127.0.0.1", "-out", str(certificate), "-keyout", str(key)]
    subprocess.run([*command.split(), *options], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    return certificate, context


@dataclass
class Received:
    method: str
    target: str
    headers: Message
    body: bytes


class Handler(BaseHTTPRequestHandler):
    """Runs the server's next scripted step, or answers with the request's target. It answers in the origin's place as an HTTP proxy."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def do_GET(self) -> None:
        self._record()
        if self.server.script:
            self.server.script.pop(0)(self)
        else:
            self.reply()

    do_POST = do_PUT = do_GET

    def do_CONNECT(self) -> None:
        self._record()
        if self.server.script:
            return self.server.script.pop(0)(self)
        self.close_connection = True
        with socket.create_connection(("127.0.0.1", int(self.path.rpartition(":")[2]))) as origin:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            downstream = threading.Thread(target=_relay, args=(origin, self.connection), daemon=True)
            downstream.start()
            _relay(self.connection, origin)
            downstream.join()

    def reply(self, status: int = 200, body: object = None, **headers: str) -> None:
        data = json.dumps(self.path if body is None else body).encode()
        self.send_response_only(status)
        for name, value in {"Content-Length": str(len(data)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def hang_up(self) -> None:
        self.close_connection = True

    def _record(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(Received(self.command, self.path, self.headers, body))


class Server(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, context: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"{'https' if context else 'http'}://{self.address}"
        self.connections: list[socket.socket] = []
        self.requests: list[Received] = []
        self.script: list[Callable[[Handler], None]] = []
        self._context = context
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()

    def get_request(self) -> tuple[socket.socket, Any]:
        connection, address = super().get_request()
        if self._context:
            connection = self._context.wrap_socket(connection, server_side=True, do_handshake_on_connect=False)
        self.connections.append(connection)
        return connection, address

    def handle_error(self, request: object, client_address: object) -> None:
        """The tests break connections on purpose."""

    def close_connections(self) -> None:
        for connection in self.connections:
            with suppress(OSError):
                # SSLSocket.shutdown would remove the TLS layer under the thread that is reading.
                socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def server_close(self) -> None:
        self.shutdown()
        self.close_connections()
        super().server_close()


def _relay(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)
