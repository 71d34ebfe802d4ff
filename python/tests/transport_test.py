"""The synchronous client never mistakes a cut or foreign response for a result, and limits its requests in flight."""

import pickle
import socketserver
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from hubbub import ApiError, Client

BODY = b'{"id": "ada"}'
PROBLEM = b'{"code": "not_found", "detail": "no such user", "temporary": false}'


def response(status, body, headers=None):
    headers = f"Content-Length: {len(body)}\r\n" if headers is None else headers
    return f"HTTP/1.1 {status} Reason\r\nConnection: close\r\n{headers}\r\n".encode() + body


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


class ConcurrencyTest(unittest.TestCase):
    def test_threads_wait_for_their_turn_also_after_failures(self):
        started, finish = threading.Semaphore(0), threading.Event()

        def send_request(request, timeout):
            started.release()
            finish.wait()
            raise ApiError("no such user", "not_found", 404, temporary=False)

        self.enterContext(mock.patch("hubbub.transport.send_request", send_request))
        pool = self.enterContext(ThreadPoolExecutor(80))
        self.addCleanup(finish.set)
        client = Client("http://127.0.0.1:1", "key")
        calls = [pool.submit(client.signal_user, "ada", "app.ping") for _ in range(80)]
        for _ in range(32):
            self.assertTrue(started.acquire(timeout=60))
        self.assertFalse(started.acquire(timeout=0.2))
        finish.set()
        self.assertEqual({call.exception(60).code for call in calls}, {"not_found"})

    def test_a_client_can_be_pickled(self):
        client = pickle.loads(pickle.dumps(Client("http://127.0.0.1:1", "key")))
        with mock.patch("hubbub.transport.send_request", return_value={"id": "ada"}):
            self.assertEqual(client.user("ada"), {"id": "ada"})

    def test_the_limit_must_be_positive(self):
        self.assertRaises(ValueError, Client, "http://127.0.0.1:1", "key", max_concurrent_requests=0)
