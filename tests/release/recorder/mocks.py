"""Local stand-ins for the services that a node calls."""

import email
import email.policy
import json
import socketserver
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

# The recorded URLs name this address. Tests allow outbound requests to 127.0.0.1 at most, so they never call a recorded URL.
ADDRESS = "127.0.0.2"
ANSWER = "The assistant answers."
REFUSING_PATH = "/refuse"


class HttpHandler(BaseHTTPRequestHandler):
    """Acts as a language model, and accepts webhooks except at `REFUSING_PATH`."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        is_model = self.path.endswith("/chat/completions")
        chunk = json.dumps({"choices": [{"delta": {"content": ANSWER}, "finish_reason": "stop"}]})
        self.send_response_only(400 if self.path == REFUSING_PATH else 200)
        self.send_header("content-type", "text/event-stream" if is_model else "application/json")
        self.end_headers()
        self.wfile.write(f"data: {chunk}\n\ndata: [DONE]\n\n".encode() if is_model else b"{}")


class SmtpServer(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self) -> None:
        super().__init__((ADDRESS, 0), SmtpHandler)
        self.texts: list[str] = []


class SmtpHandler(socketserver.StreamRequestHandler):
    server: SmtpServer

    def handle(self) -> None:
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 continue\r\n")
                message = email.message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n")), policy=email.policy.default)
                self.server.texts += [part.get_content() for part in message.walk() if part.get_content_type() == "text/plain"]
            self.wfile.write(b"250 ok\r\n")


class Mocks:
    """Serves until the process exits."""

    def __init__(self) -> None:
        http, self.smtp = ThreadingHTTPServer((ADDRESS, 0), HttpHandler), SmtpServer()
        for server in [http, self.smtp]:
            threading.Thread(target=server.serve_forever, daemon=True).start()
        self.url = f"http://{ADDRESS}:{http.server_port}"
        self.assistant = {"HUBBUB_ASSISTANT_URL": f"{self.url}/v1", "HUBBUB_ASSISTANT_MODEL": "fixture-model"}
        self.environment = {
            "HUBBUB_OUTBOUND_ALLOW": ADDRESS,
            "HUBBUB_MAIL_SMTP_URL": f"smtp://{ADDRESS}:{self.smtp.server_address[1]}",
            "HUBBUB_MAIL_FROM": "chat@example.org",
            "HUBBUB_NODE_PUBLIC_URL": "https://chat.example.org",
        }
