"""The clients keep their HTTP connections, also with TLS, proxies, threads and fork, and never repeat a request by accident."""

import asyncio
import base64
import json
import os
import pickle
import signal
import ssl
import tempfile
import threading
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from hubbub import ApiError, Client, _connections
from hubbub.realtime import Password, link
from hubbub.realtime.credentials import Authenticator
from loopback import Handler, Server, create_certificate
from websockets.asyncio.server import serve

TOKENS = {"user": "ada", "access": "token", "expires_in_s": 600}
PROXY_LOGIN = "Basic " + base64.b64encode(b"ada:p@ss").decode()


def replying(*arguments, **headers):
    return lambda handler: handler.reply(*arguments, **headers)


def writing(data):
    return lambda handler: handler.wfile.write(data)


class LoopbackTest(unittest.TestCase):
    """Each test starts like a new process that has no proxy and trusts the test's certificate."""

    @classmethod
    def setUpClass(cls):
        cls.certificate, cls.tls = create_certificate(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))

    def setUp(self):
        # Without any proxy variable, macOS and Windows would use the system's settings.
        environment = {"SSL_CERT_FILE": str(self.certificate), "no_proxy": "unused.invalid"}
        self.enterContext(mock.patch.dict(os.environ, environment, clear=True))
        origins = self.enterContext(mock.patch("hubbub._connections._ORIGINS", {}))
        self.addCleanup(origins.clear)
        _connections.tls_context.cache_clear()
        self.addCleanup(_connections.tls_context.cache_clear)
        self.enterContext(mock.patch("time.sleep"))
        self.clock = self.enterContext(mock.patch("hubbub._connections.time")).monotonic
        self.clock.return_value = 0

    def start(self, tls=None):
        return self.enterContext(Server(tls))

    def assert_calls_work(self, client, count=3):
        for number in range(count):
            self.assertRegex(client.request("POST", f"/{number}", {}), f"/{number}$")


class HttpTest(LoopbackTest):
    is_secure = False

    def setUp(self):
        super().setUp()
        self.server = self.start(self.tls if self.is_secure else None)
        self.client = Client(self.server.url, "key")

    def assert_counts(self, connections, requests):
        self.assertEqual((len(self.server.connections), len(self.server.requests)), (connections, requests))

    def open_connections(self, count):
        barrier = threading.Barrier(count, timeout=60)
        self.server.script += [lambda handler: (barrier.wait(), handler.reply())] * count
        with ThreadPoolExecutor(count) as threads:
            list(threads.map(self.client.user, range(count)))

    def test_calls_and_uploads_share_a_connection(self):
        self.assert_calls_work(self.client, 20)
        self.client.upload("room", "ada", "a.bin", content := os.urandom(1 << 20))
        self.assertEqual(self.server.requests[-1].body, content)
        self.assert_counts(connections=1, requests=21)

    def test_clients_share_a_connection_but_not_their_keys(self):
        self.client.user("ada")
        Client(self.server.url, "other").user("ada")
        pickle.loads(pickle.dumps(self.client)).user("ada")
        self.assertEqual([each.headers["Authorization"] for each in self.server.requests], ["Bearer key", "Bearer other", "Bearer key"])
        self.assert_counts(connections=1, requests=3)

    def test_errors_chunks_and_empty_responses_keep_the_connection(self):
        self.server.script += [
            replying(404, {"code": "not_found", "detail": "no such user", "temporary": False}),
            writing(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n7\r\n0\r\n\r\n"),
            writing(b"HTTP/1.1 204 No Content\r\n\r\n"),
        ]
        self.assertRaisesRegex(ApiError, "no such user", self.client.user, "ada")
        self.assertEqual([self.client.user("ada"), self.client.user("ada")], [7, None])
        self.assert_counts(connections=1, requests=3)

    def test_threads_get_their_own_responses_within_the_limit(self):
        client = Client(self.server.url, "key", max_concurrent_requests=4)
        paths = [f"/{number}" for number in range(200)]
        with ThreadPoolExecutor(16) as threads:
            self.assertEqual(list(threads.map(lambda path: client.request("GET", path), paths)), paths)
        self.assertLessEqual(len(self.server.connections), 4)

    def test_connections_that_the_server_closed_are_not_used(self):
        self.open_connections(3)
        self.server.close_connections()
        self.assert_calls_work(self.client)
        self.assert_counts(connections=4, requests=6)

    def test_an_announced_close_is_respected(self):
        self.server.script.append(writing(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 1\r\n\r\n7"))
        self.client.user("ada")
        self.assert_calls_work(self.client)
        self.assert_counts(connections=2, requests=4)

    def test_a_connection_with_unrequested_data_is_not_used(self):
        is_idle, is_sent = threading.Event(), threading.Event()
        self.server.script.append(lambda handler: (handler.reply(), is_idle.wait(60), handler.reply(408), is_sent.set()))
        self.client.user("ada")
        is_idle.set()
        is_sent.wait(60)
        self.assert_calls_work(self.client)
        self.assert_counts(connections=2, requests=4)

    def test_a_connection_with_an_unfinished_response_is_not_used(self):
        for head in [b"HTTP/1.1 103 Early Hints\r\n\r\n", b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nnonsense\r\n"]:
            self.server.script.append(writing(head))
            self.assertRaises(ApiError, self.client.request, "GET", "/")
        self.assert_calls_work(self.client)
        self.assert_counts(connections=3, requests=5)

    def test_a_connection_expires_before_a_crowded_node_would_close_it(self):
        for second, connections in [(0, 1), (7, 1), (14, 1), (23, 2)]:
            self.clock.return_value = second
            self.client.user("ada")
            self.assertEqual(len(self.server.connections), connections)

    def test_an_unanswered_request_is_not_repeated(self):
        self.client.user("ada")
        self.server.script.append(Handler.hang_up)
        with self.assertRaises(ApiError) as raised:
            self.client.signal_user("ada", "app.ping")
        self.assertEqual((raised.exception.code, raised.exception.status), ("offline", None))
        self.assert_counts(connections=1, requests=2)

    def test_a_retry_does_not_use_connections_that_may_have_failed_too(self):
        self.open_connections(3)
        self.server.script.append(Handler.hang_up)
        self.client.post("room", "ada", "once")
        self.assertEqual(self.server.requests[-1].body, self.server.requests[-2].body)
        self.assert_counts(connections=4, requests=5)

    def test_a_kept_connection_gets_the_callers_timeout_and_ends_with_it(self):
        Client(self.server.url, "key", timeout=600).user("ada")
        is_late = threading.Event()
        self.server.script.append(lambda handler: (is_late.wait(60), handler.reply()))
        self.assertRaisesRegex(ApiError, "timed out", Client(self.server.url, "key", timeout=0.2).request, "GET", "/late")
        is_late.set()
        self.assert_calls_work(self.client)
        self.assertEqual(len(self.server.connections), 2)

    def test_a_redirect_is_a_permanent_error(self):
        other = self.start()
        self.server.script.append(replying(307, Location=other.url))
        self.assertRaisesRegex(ApiError, "redirects", self.client.user, "ada")
        self.assertEqual((len(self.server.requests), other.requests), (1, []))

    def test_an_id_cannot_select_another_route(self):
        self.assertRaises(ValueError, self.client.request, "DELETE", "/v1/server/rooms/a/members/../../b")
        self.assert_counts(connections=0, requests=0)

    @unittest.skipUnless(hasattr(os, "fork"), "needs fork")
    def test_a_child_process_has_its_own_connections_and_limit(self):
        client = Client(self.server.url, "key", max_concurrent_requests=1)
        self.open_connections(2)
        is_in_flight, has_exited = threading.Event(), threading.Event()
        self.server.script.append(lambda handler: (is_in_flight.set(), has_exited.wait(60), handler.reply()))
        with ThreadPoolExecutor(1) as threads, warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            call = threads.submit(client.request, "GET", "/parent")
            is_in_flight.wait(60)
            if (child := os.fork()) == 0:
                try:
                    signal.alarm(20)
                    self.assert_calls_work(client)
                    os._exit(0)
                finally:
                    os._exit(1)
            status = os.waitpid(child, 0)[1]
            has_exited.set()
        self.assertEqual((status, call.result()), (0, "/parent"))
        self.open_connections(2)
        self.assert_counts(connections=3, requests=8)

    def test_the_realtime_client_keeps_its_connection(self):
        async def read():
            authenticator = Authenticator(Password("zoë", "secret"), None, 60)
            return [await authenticator.get(self.server.url, "/v1/inbox") for _ in range(5)]

        self.server.script.append(replying(200, TOKENS))
        self.assertEqual(asyncio.run(read()), ["/v1/inbox"] * 5)
        self.assertIn("zoë".encode(), self.server.requests[0].body)
        self.assert_counts(connections=1, requests=6)


class HttpsTest(HttpTest):
    is_secure = True

    def count_certificate_loads(self):
        load = ssl.SSLContext.load_default_certs
        return self.enterContext(mock.patch.object(ssl.SSLContext, "load_default_certs", autospec=True, side_effect=load))

    def test_certificates_are_loaded_once(self):
        loads = self.count_certificate_loads()
        self.client.user("ada")
        self.open_connections(8)
        self.assertEqual(loads.call_count, 1)

    def test_certificates_are_loaded_once_for_all_websockets(self):
        async def reconnect():
            async with serve(lambda socket: socket.wait_closed(), "127.0.0.1", 0, ssl=self.tls) as server:
                for _ in range(3):
                    socket = await link.open_socket(f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}")
                    await socket.close()

        loads = self.count_certificate_loads()
        self.addCleanup(link._tls_context.cache_clear)
        asyncio.run(reconnect())
        self.assertEqual(loads.call_count, 1)

    def test_an_untrusted_certificate_is_refused(self):
        del os.environ["SSL_CERT_FILE"]
        self.assertRaisesRegex(ApiError, "CERTIFICATE_VERIFY_FAILED", self.client.request, "GET", "/")

    def test_a_certificate_for_another_name_is_refused(self):
        self.client.user("ada")
        client = Client(self.server.url.replace("127.0.0.1", "localhost"), "key")
        self.assertRaisesRegex(ApiError, "CERTIFICATE_VERIFY_FAILED", client.request, "GET", "/")


class ProxyTest(LoopbackTest):
    def start_proxy(self, variable, tls=None):
        proxy = self.start(tls)
        os.environ[variable] = proxy.url.replace("://", "://ada:p%40ss@")
        return proxy

    def test_http_requests_share_a_connection_to_the_proxy(self):
        self.check_forwarding(self.start_proxy("http_proxy"))

    def test_http_requests_share_a_tls_connection_to_the_proxy(self):
        self.check_forwarding(self.start_proxy("http_proxy", self.tls))

    def check_forwarding(self, proxy):
        origin = self.start()
        self.assert_calls_work(Client(origin.url, "key"))
        requests = [(each.target, each.headers["Host"], each.headers["Proxy-Authorization"]) for each in proxy.requests]
        self.assertEqual(requests, [(f"{origin.url}/{number}", origin.address, PROXY_LOGIN) for number in range(3)])
        self.assertEqual((len(proxy.connections), len(origin.connections)), (1, 0))

    def test_each_https_origin_gets_one_tunnel_and_only_its_own_credentials(self):
        proxy = self.start_proxy("HTTPS_PROXY")
        origins = [self.start(self.tls), self.start(self.tls)]
        for origin in origins * 2:
            self.assert_calls_work(Client(origin.url, "key"))
        tunnels = [(each.target, each.headers["Proxy-Authorization"], each.headers["Authorization"]) for each in proxy.requests]
        self.assertEqual(tunnels, [(origin.address, PROXY_LOGIN, None) for origin in origins])
        for origin in origins:
            self.assertEqual([each.headers["Proxy-Authorization"] for each in origin.requests], [None] * 6)

    def test_a_closed_tunnel_is_replaced(self):
        proxy = self.start_proxy("https_proxy")
        client = Client(self.start(self.tls).url, "key")
        self.assert_calls_work(client)
        proxy.close_connections()
        self.assert_calls_work(client)
        self.assertEqual(len(proxy.connections), 2)

    def test_retries_through_a_tunnel_stay_encrypted(self):
        self.start_proxy("https_proxy")
        origin = self.start(self.tls)
        origin.script += [replying(503)] * 3
        self.assertEqual(Client(origin.url, "key").request("GET", "/again", retry=True), "/again")
        self.assertEqual([each.target for each in origin.requests], ["/again"] * 4)

    def test_a_refused_tunnel_is_an_offline_error(self):
        self.start_proxy("https_proxy").script.append(replying(407))
        with self.assertRaisesRegex(ApiError, "407") as raised:
            Client(self.start(self.tls).url, "key").request("GET", "/")
        self.assertEqual(raised.exception.code, "offline")

    def test_no_proxy_bypasses_the_proxy(self):
        proxies = [self.start_proxy("http_proxy"), self.start_proxy("https_proxy")]
        os.environ["no_proxy"] = "127.0.0.1"
        for origin in [self.start(), self.start(self.tls)]:
            self.assert_calls_work(Client(origin.url, "key"))
            self.assertEqual(len(origin.connections), 1)
        self.assertEqual([proxy.connections for proxy in proxies], [[], []])


class EncodingTest(LoopbackTest):
    def body_of(self, text):
        server = self.start()
        Client(server.url, "key").request("POST", "/", {"text": text})
        return server.requests[0].body

    def test_text_is_sent_as_utf8(self):
        self.assertEqual(self.body_of("привет 👋"), '{"text": "привет 👋"}'.encode())

    def test_surrogates_are_sent_as_escapes(self):
        for text in ["cut \ud83d", "\\\udc4b", "\ud83d\udc4b"]:
            self.assertEqual(self.body_of(text), json.dumps({"text": text}).encode())
