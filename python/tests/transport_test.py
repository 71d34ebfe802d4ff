"""The synchronous client never mistakes a cut or foreign response for a result."""

import socketserver
import threading
import unittest
from unittest import mock

from hubbub import ApiError, Client

BODY = b'{"id": "ada"}'
PROBLEM = b'{"code": "not_found", "detail": "no such user", "temporary": false}'


def response(status, body, headers=None):
    headers = f"Content-Length: {len(body)}\r\n" if headers is None else headers
    return f"HTTP/1.1 {status} Reason\r\n{headers}\r\n".encode() + body


def chunked(status, body):
    return response(status, b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body), "Transfer-Encoding: chunked\r\n")


class TransportTest(unittest.TestCase):
    def setUp(self):
        responses = self.responses = []

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                while self.rfile.readline().strip():
                    pass
                self.wfile.write(responses.pop(0))

        server = self.enterContext(socketserver.TCPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        self.enterContext(mock.patch("time.sleep"))
        self.client = Client(f"http://127.0.0.1:{server.server_address[1]}", "key")

    def test_a_response_cut_at_any_byte_is_retried(self):
        for whole in [response(200, BODY), response(200, BODY, ""), chunked(200, BODY)]:
            for length in range(len(whole)):
                self.responses[:] = [whole[:length], whole]
                self.assertEqual(self.client.user("ada"), {"id": "ada"}, whole[:length])

    def test_an_error_cut_in_its_body_keeps_its_code(self):
        for whole in [response(404, PROBLEM), chunked(404, PROBLEM)]:
            self.responses[:] = [whole[:-20], whole]
            with self.assertRaises(ApiError) as raised:
                self.client.user("ada")
            self.assertEqual(raised.exception.code, "not_found")

    def test_a_page_from_a_proxy_is_a_temporary_error(self):
        self.responses.append(response(200, b"<html>\xff"))
        with self.assertRaises(ApiError) as raised:
            self.client.request("GET", "/")
        self.assertTrue(raised.exception.temporary)

    def test_a_complete_empty_response_is_none(self):
        for whole in [response(204, b"", ""), response(201, b""), response(200, b"0\r\n\r\n", "Transfer-Encoding: chunked\r\n")]:
            self.responses.append(whole)
            self.assertIsNone(self.client.request("GET", "/"))
