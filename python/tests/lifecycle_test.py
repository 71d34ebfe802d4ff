"""Start, cancellation and failure of the realtime client, against a scripted WebSocket server."""

import asyncio
import base64
import gc
import json
import logging
import subprocess
import sys
import threading
import time
import unittest
import weakref
from pathlib import Path
from unittest import mock
from uuid import UUID, uuid4

import hubbub
from hubbub.realtime import BotKey, Password, Positions, RealtimeClient, RealtimeError
from websockets.asyncio.server import serve

USER, ROOM = str(uuid4()), str(uuid4())


def access_token(user=USER):
    parts = [{"typ": "at+jwt"}, {"aud": "hubbub", "sub": user, "login": "login", "exp": 2**40}, "signature"]
    return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode(), padded=False).decode() for part in parts)


def client_tasks():
    return [task for task in asyncio.all_tasks() if "realtime" in task.get_coro().cr_code.co_filename]


class LifecycleTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.enterContext(mock.patch("hubbub.realtime.addresses.backoff", return_value=0))
        self.enterContext(mock.patch.object(logging.getLogger("hubbub.realtime"), "handlers", [logging.NullHandler()]))
        self.sockets, self.rooms = asyncio.Queue(), [{"room": ROOM, "head": 1}]
        self.refusal, self.level, self.tokens = None, 6, []
        self.refused_token = None
        self.is_holding = False
        quiet = logging.Logger("server", logging.CRITICAL)
        server = await self.enterAsyncContext(serve(self.accept, "127.0.0.1", 0, logger=quiet))
        self.url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"

    async def asyncTearDown(self):
        self.assertEqual(client_tasks(), [])

    async def accept(self, socket):
        self.tokens.append(json.loads(await socket.recv())["hello"]["token"])
        if self.tokens[-1] == self.refused_token:
            return await socket.close(4101)
        if self.refusal:
            await socket.send(json.dumps({"error": self.refusal}))
            return await socket.close(4100)
        if not self.is_holding:
            await self.ready(socket)
        self.sockets.put_nowait(socket)
        await socket.wait_closed()

    async def ready(self, socket):
        ready = {"user": USER, "level": self.level, "installation": "first", "now": 0, "heartbeat_ms": 600_000, "rooms": self.rooms}
        await socket.send(json.dumps({"ready": ready}))

    async def post(self, socket, seq, text):
        event = {"room": ROOM, "seq": seq, "ordinal": seq, "at": 2**41, "user": USER, "cmid": "", "body": {"message": {"text": text}}}
        await socket.send(json.dumps({"event": event}))

    async def test_ready_may_have_several_megabytes(self):
        self.rooms = [{"room": str(uuid4()), "head": 1, "settings": {"topic": "t" * 500}} for _ in range(10_000)]
        async with RealtimeClient(self.url, access_token) as client:
            self.assertEqual(len(client.positions.rooms), 10_000)

    async def test_cancellation_at_any_step_leaves_no_task(self):
        async def token():
            return access_token()

        async def bot(connected):
            async with RealtimeClient(self.url, token) as client:
                connected.set()
                await asyncio.gather(client.send(ROOM, "unanswered"), client.history(ROOM), anext(client.messages()))

        steps, connected = 0, asyncio.Event()
        while not connected.is_set():
            task, steps = asyncio.create_task(bot(connected)), steps + 1
            for _ in range(steps):
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
            self.assertEqual((task.cancelled(), client_tasks()), (True, []))

    async def test_close_ends_iterators_and_fails_waiting_calls(self):
        async with RealtimeClient(self.url, access_token) as client:
            calls = [client.send(ROOM, "1"), client.send(ROOM, "2"), client.history(ROOM), client.subscribe(name="stage")]
            waiting = asyncio.gather(anext(client.messages(), None), *calls, return_exceptions=True)
            await (await self.sockets.get()).recv()
        message, *errors = await waiting
        self.assertEqual((message, [error.code for error in errors]), (None, ["closed"] * 4))

    async def test_an_iterator_survives_a_timeout_and_unknown_frames(self):
        async with RealtimeClient(self.url, access_token) as client:
            messages, socket = client.messages(), await self.sockets.get()
            with self.assertRaises(TimeoutError):
                await asyncio.wait_for(anext(messages), 0.01)
            for unknown in ['"bare"', '{"new": 1}', '{"new": {"id": 1}}']:
                await socket.send(unknown)
            await self.post(socket, 2, "hello")
            self.assertEqual((await anext(messages)).text, "hello")

    async def test_a_revocation_is_raised_after_the_queued_messages_and_logs_no_secret(self):
        with self.assertLogs(level="DEBUG") as logs, mock.patch.object(logging.getLogger("hubbub.realtime"), "handlers", []):
            async with RealtimeClient(self.url, access_token) as client:
                socket = await self.sockets.get()
                await self.post(socket, 2, "confidential")
                await socket.close(4102)
                self.assertEqual((await anext(client.messages())).text, "confidential")
                with self.assertRaises(RealtimeError) as raised:
                    await anext(client.messages())
        self.assertEqual((raised.exception.code, [record.name for record in logs.records]), ("login_revoked", ["hubbub.realtime"]))

    async def test_a_token_callback_that_hangs_fails_or_returns_garbage_is_retried_and_reported(self):
        released = threading.Event()
        self.addCleanup(released.set)
        attempts = [released.wait, lambda: 1 / 0, lambda: None, lambda: "<html> 502 </html>"]
        async with RealtimeClient(self.url, lambda: (attempts.pop(0) if attempts else access_token)(), token_timeout=0.2) as client:
            self.assertEqual([(await anext(client.notices())).error.code for _ in range(4)], ["token_callback"] * 4)

    async def test_a_token_callback_that_raises_cancelled_error_is_retried(self):
        abandoned = asyncio.get_running_loop().create_future()
        abandoned.cancel()
        async with RealtimeClient(self.url, [access_token(), abandoned].pop) as client:
            self.assertEqual((await anext(client.notices())).error.code, "token_callback")

    async def test_a_cmid_is_a_uuid_of_version_7(self):
        async with RealtimeClient(self.url, access_token) as client:
            sending = asyncio.create_task(client.send(ROOM, "text"))
            socket = await self.sockets.get()
            post = json.loads(await socket.recv())["post"]
            sending.cancel()
            self.assertEqual(UUID(post["cmid"]).version, 7)

    async def test_a_message_over_a_lowered_size_limit_fails_alone(self):
        async with RealtimeClient(self.url, access_token) as client:
            small, large = (asyncio.create_task(client.send(room, text)) for room, text in [(ROOM, "small"), (str(uuid4()), "large" * 99)])
            socket = await self.sockets.get()
            for _ in range(2):
                await socket.recv()
            await socket.close(1009)
            with self.assertRaises(RealtimeError) as raised:
                await large
            self.assertEqual(raised.exception.code, "too_long")
            socket = await self.sockets.get()
            post = json.loads(await socket.recv())["post"]
            await socket.send(json.dumps({"ok": {"id": post["id"], "seq": 2, "ordinal": 1, "at": 0}}))
            self.assertEqual((post["text"], (await small).seq), ("small", 2))

    async def test_a_request_in_flight_follows_a_move_to_the_other_address_at_once(self):
        async with RealtimeClient([f"{self.url}/a", f"{self.url}/b"], access_token) as client:
            page = asyncio.create_task(client.history(ROOM))
            first = await self.sockets.get()
            await first.recv()
            await first.send(json.dumps({"reconnect": {"delay_ms": 600_000}}))
            second = await asyncio.wait_for(self.sockets.get(), 60)
            number = json.loads(await second.recv())["messages"]["id"]
            await second.send(json.dumps({"messages": {"id": number, "from": 1, "events": [], "marks": [], "authors": []}}))
            self.assertEqual((await page).messages, ())
        self.assertNotEqual(first.request.path, second.request.path)

    async def test_an_unread_notice_does_not_keep_its_connection_in_memory(self):
        async with RealtimeClient(self.url, access_token) as client:
            link = weakref.ref(client._connection.link)
            await (await self.sockets.get()).close(1001)
            await self.sockets.get()
            gc.collect()
            self.assertIsNone(link())
            self.assertEqual((await anext(client.notices())).error.code, "offline")

    async def test_a_resume_token_saves_a_refresh_until_a_node_refuses_it(self):
        logins = [{"user": USER, "access": access, "expires_in_s": 600} for access in ("first", "second")]
        self.enterContext(mock.patch("hubbub.realtime.credentials.send_request", side_effect=logins))
        clock = self.enterContext(mock.patch("time.time", return_value=0))
        async with RealtimeClient(self.url, Password("ada", "secret")) as client:
            socket = await self.sockets.get()
            clock.return_value = 500
            renewal = json.loads(await socket.recv())["rpc"]
            self.assertEqual((renewal["service"], json.loads(renewal["data"])), ("resume", {"token": "first"}))
            await socket.send(json.dumps({"rpc": {"id": renewal["id"], "data": json.dumps({"token": "resume", "expires_in_s": 540})}}))
            clock.return_value = 900
            for refused in (None, "resume"):
                self.refused_token = refused
                await socket.close(1001)
                socket = await self.sockets.get()
            self.assertEqual(self.tokens, ["first", "resume", "resume", "second"])
            self.assertEqual([notice.error.code for notice in client._session.notices], ["offline"] * 2)

    async def test_heartbeats_are_answered_and_a_silent_server_is_pinged_and_left(self):
        clock = self.enterContext(mock.patch("hubbub.realtime.link.time")).monotonic
        clock.return_value = 0
        async with RealtimeClient(self.url, access_token) as client:
            socket = await self.sockets.get()
            clock.return_value = 1_000
            await self.post(socket, 2, "wakes the client")
            await anext(client.messages())
            await socket.send(json.dumps({"heartbeat": {}}))
            while "heartbeat" not in (frame := json.loads(await socket.recv())):
                self.assertNotIn("ping", frame)
            clock.return_value = 2_100
            while "ping" not in json.loads(await socket.recv()):
                pass
            clock.return_value = 2_110
            await self.sockets.get()
            self.assertEqual((await anext(client.notices())).error.code, "offline")

    async def test_a_hello_waits_its_turn_and_a_silent_socket_is_left_later_each_time(self):
        clock = self.enterContext(mock.patch("hubbub.realtime.link.time")).monotonic
        clock.return_value = 0
        async with asyncio.timeout(60), RealtimeClient([f"{self.url}/a", f"{self.url}/b"], access_token):
            self.is_holding = True
            await (await self.sockets.get()).close(1001)
            for seconds, is_served in [(30, False), (60, False), (80, True), (30, False)]:
                socket = await self.sockets.get()
                clock.return_value += seconds - 1
                # Each frame makes the client check its deadline, and must not cancel it.
                for _ in range(2):
                    await socket.send(json.dumps({"heartbeat": {}}))
                    await socket.recv()
                if is_served:
                    await self.ready(socket)
                    await socket.close(1001)
                else:
                    clock.return_value += 2
                    await socket.wait_closed()

    async def test_a_refused_hello_is_repeated_after_its_retry_time_even_without_a_close_frame(self):
        async with RealtimeClient(self.url, access_token):
            self.is_holding = True
            await (await self.sockets.get()).close(1001)
            socket = await self.sockets.get()
            for sends_close in (True, False):
                refused_at = time.monotonic()
                await socket.send(json.dumps({"error": {"id": 0, "code": "busy", "message": "retry later", "retry_after_ms": 500}}))
                if sends_close:
                    await socket.close(4005)
                socket.transport.close()
                socket = await self.sockets.get()
                self.assertGreaterEqual(time.monotonic() - refused_at, 0.5)

    async def test_a_callback_whose_access_tokens_are_refused_stops_the_client(self) -> None:
        self.refused_token = access_token()
        with self.assertRaises(RealtimeError) as caught:
            await RealtimeClient(self.url, access_token).__aenter__()
        self.assertEqual((caught.exception.code, len(self.tokens)), ("unauthenticated", 3))

    async def test_a_final_close_code_stops_the_client(self):
        for code in (1009, 4100, 4199):
            async with RealtimeClient(self.url, access_token) as client:
                await (await self.sockets.get()).close(code)
                with self.assertRaises(RealtimeError) as raised:
                    await anext(client.notices())
            self.assertEqual(raised.exception.code, "protocol_error")

    async def test_a_user_in_too_many_rooms_gets_the_servers_error(self):
        self.refusal = {"id": 0, "code": "too_long", "message": "too many rooms"}
        with self.assertRaisesRegex(RealtimeError, "too many rooms"):
            await self.enterAsyncContext(RealtimeClient(self.url, access_token))

    async def test_a_server_that_is_too_old_is_refused_once(self):
        self.level = 5
        with self.assertRaisesRegex(RealtimeError, "too old") as raised:
            await self.enterAsyncContext(RealtimeClient(self.url, access_token))
        self.assertEqual((raised.exception.code, len(self.tokens)), ("protocol_error", 1))

    async def test_a_password_check_gets_a_minute(self):
        tokens = {"user": USER, "access": "access", "expires_in_s": 600}
        with mock.patch("hubbub.realtime.credentials.send_request", return_value=tokens) as send_request:
            async with RealtimeClient(self.url, Password("ada", "secret")):
                send_request.assert_called_once_with(mock.ANY, 60)

    async def test_a_token_for_another_user_stops_the_client(self):
        tokens = [access_token(str(uuid4())), access_token()]
        async with RealtimeClient(self.url, tokens.pop) as client:
            await (await self.sockets.get()).close(4101)
            with self.assertRaisesRegex(RealtimeError, "another user"):
                await client.send(ROOM, "not as somebody else")

    async def test_signing_out_replaces_an_expired_token_and_can_be_repeated(self):
        expired, revoked = (hubbub.ApiError("refused", code, 401, temporary=False) for code in ("token_expired", "login_revoked"))
        old, new = ({"user": USER, "access": name, "refresh": name, "expires_in_s": 600} for name in ("old", "new"))
        for credentials in (lambda: "jwt", Password("ada", "secret"), BotKey("key", USER)):
            responses = [old, hubbub.ApiError("no network"), expired, new, None, revoked]
            with mock.patch("hubbub.realtime.credentials.send_request", side_effect=responses) as send_request:
                async with RealtimeClient(self.url, credentials) as client:
                    with self.assertRaisesRegex(RealtimeError, "no network"):
                        await client.sign_out()
                    await client.sign_out()
                    await client.sign_out()
            requests = [call.args[0] for call in send_request.call_args_list]
            bearers = [request.headers["Authorization"] for request in requests if request.url.endswith("/v1/auth/logout")]
            self.assertEqual(bearers, ["Bearer old", "Bearer old", "Bearer new", "Bearer new"])

    async def test_signing_out_does_not_end_the_login_of_another_user(self):
        expired = hubbub.ApiError("refused", "token_expired", 401, temporary=False)
        send_request = self.enterContext(mock.patch("hubbub.realtime.credentials.send_request", side_effect=expired))
        async with RealtimeClient(self.url, [access_token(str(uuid4())), access_token()].pop) as client:
            with self.assertRaisesRegex(RealtimeError, "another user"):
                await client.sign_out()
        send_request.assert_called_once()


class ArgumentsTest(unittest.TestCase):
    def test_bad_arguments_are_refused(self):
        url = "http://127.0.0.1:1"
        for arguments in [
            {"urls": []},
            {"urls": "127.0.0.1:1"},
            {"urls": "http://127.0.0.1:port"},
            {"urls": url, "queue_size": 0},
            {"urls": url, "credentials": BotKey("key", "echo")},
            {"urls": url, "credentials": BotKey("", USER)},
            {"urls": url, "positions": Positions("first", {ROOM: "1"})},
        ]:
            with self.subTest(arguments), self.assertRaises(ValueError):
                RealtimeClient(**arguments)
        self.assertRaises(TypeError, RealtimeClient, url, "a token")

    def test_credentials_do_not_print_their_secret(self):
        self.assertNotIn("secret", repr([Password("ada", "secret"), BotKey("secret", USER)]))

    def test_only_the_realtime_module_needs_the_extra(self):
        script = "import sys; sys.modules['websockets'] = None; import hubbub; print('imported'); import hubbub.realtime"
        result = subprocess.run([sys.executable, "-B", "-c", script], cwd=Path(hubbub.__file__).parents[1], capture_output=True, text=True)
        self.assertEqual(result.stdout, "imported\n")
        self.assertIn('install "hubbub-chat[realtime]"', result.stderr)
