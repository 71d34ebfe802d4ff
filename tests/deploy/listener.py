"""A WebSocket client that records the events of its user's rooms, and resumes when its connection ends."""

import base64
import contextlib
import json
import os
import socket
import ssl
import struct
import threading
import time
from typing import Any

HOST = "chat.example.org"
PING_INTERVAL_S = 2
TEXT, CLOSE, PING, PONG = 1, 8, 9, 10


class Listener:
    """It never gives up on a silent node, so it leaves one only if the proxy closes the connection."""

    def __init__(self, proxy: str, trust: ssl.SSLContext, token: str) -> None:
        self.proxy = proxy
        self.trust = trust
        self.token = token
        self.device = json.loads(base64.urlsafe_b64decode(token.split(".")[1]))["device"]
        self.heads: dict[str, int] = {}
        self.texts: list[str] = []
        # For each connection that ended: "moved" by the node, "lost", or "refused" before it was ready.
        self.endings: list[str] = []
        self.is_ready = threading.Event()
        self.is_closed = False
        threading.Thread(target=self.run, daemon=True).start()
        assert self.is_ready.wait(60), f"cannot connect through {proxy}: {self.endings}"

    def close(self) -> None:
        self.is_closed = True
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)

    def run(self) -> None:
        while not self.is_closed:
            try:
                self.listen()
                self.endings.append("moved")
            except OSError:
                self.endings.append("lost" if self.is_ready.is_set() else "refused")
                time.sleep(0.5)  # The protocol's first back-off.
            self.is_ready.clear()

    def listen(self) -> None:
        """Returns when the node asks the client to reconnect."""
        self.socket = self.trust.wrap_socket(socket.create_connection((self.proxy, 443)), server_hostname=HOST)
        with self.socket:
            self.upgrade()
            self.socket.settimeout(PING_INTERVAL_S)
            resume = [{"room": room, "seq": seq} for room, seq in self.heads.items()]
            hello = {"token": self.token, "device": self.device, "resume": resume}
            self.send(TEXT, json.dumps({"hello": hello}).encode())
            while "reconnect" not in (message := self.receive()):
                if ready := message.get("ready"):
                    self.heads = {room["room"]: room["head"] for room in ready["rooms"]} | self.heads
                    self.is_ready.set()
                if (event := message.get("event")) and event["seq"] == self.heads[event["room"]] + 1:
                    self.heads[event["room"]] = event["seq"]
                    self.texts.append(event["body"].get("message", {}).get("text"))

    def upgrade(self) -> None:
        key = base64.b64encode(os.urandom(16)).decode()
        headers = f"Host: {HOST}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}"
        self.socket.sendall(f"GET /v1/ws HTTP/1.1\r\n{headers}\r\n\r\n".encode())
        response = b""
        while not response.endswith(b"\r\n\r\n"):
            response += self.read(1)
        if not response.startswith(b"HTTP/1.1 101"):
            raise ConnectionError(response)

    def send(self, opcode: int, payload: bytes) -> None:
        length = struct.pack(">B", 0x80 | len(payload)) if len(payload) < 126 else struct.pack(">BH", 0x80 | 126, len(payload))
        # A mask of zeros leaves the payload unchanged.
        self.socket.sendall(bytes([0x80 | opcode]) + length + bytes(4) + payload)

    def receive(self) -> Any:
        while True:
            first, length = self.read(2)
            if length >= 126:
                length = int.from_bytes(self.read(2 if length == 126 else 8))
            payload = self.read(length)
            opcode = first & 0x0F
            if opcode == TEXT:
                return json.loads(payload)
            if opcode == PING:
                self.send(PONG, payload)
            if opcode == CLOSE:
                raise ConnectionError(payload)

    def read(self, count: int) -> bytes:
        data = b""
        while len(data) < count:
            try:
                part = self.socket.recv(count - len(data))
            except TimeoutError:
                self.send(PING, b"")
                continue
            if not part:
                raise ConnectionError("the connection ended")
            data += part
        return data
