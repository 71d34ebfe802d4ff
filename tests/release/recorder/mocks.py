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
    """Acts as a language model and as GitHub's sign-in, and accepts webhooks except at `REFUSING_PATH`."""

    def do_GET(self) -> None:
        self.reply({"id": 1, "login": "intruder"} if self.path.endswith("/user") else [])

    def reply(self, body: object) -> None:
        self.send_response_only(200)
        self.send_header("content-type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        if self.path.endswith("/access_token"):
            self.reply({"access_token": "fixture", "token_type": "bearer"})
            return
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
        self.is_deferring = False
        self.deferred: set[str] = set()


class SmtpHandler(socketserver.StreamRequestHandler):
    server: SmtpServer

    def handle(self) -> None:
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            if line.startswith(b"RCPT") and self.server.is_deferring:
                self.server.deferred.add(line.decode().partition("<")[2].partition("@")[0])
                self.wfile.write(b"450 4.2.0 greylisted\r\n")
                continue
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
        self.sign_on = {
            "HUBBUB_OIDC_KIND": "github",
            "HUBBUB_OIDC_ISSUER": self.url,
            "HUBBUB_OIDC_CLIENT_ID": "fixture",
            "HUBBUB_OIDC_CLIENT_SECRET": "fixture secret",
        }
        self.environment = {
            "HUBBUB_OUTBOUND_ALLOW": ADDRESS,
            "HUBBUB_MAIL_SMTP_URL": f"smtp://{ADDRESS}:{self.smtp.server_address[1]}",
            "HUBBUB_MAIL_FROM": "chat@example.org",
            "HUBBUB_NODE_PUBLIC_URL": "https://chat.example.org",
        }
