"""Tests the installed package against a node. web/e2e/clients/python-package.test.ts installs it and starts the node."""

import os
import socket
import time
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from importlib import metadata, resources
from unittest import mock

from hubbub import SYSTEM_USER, ApiError, Client, WebhookVerificationError, ext, models, verify_webhook

URL = os.environ["CHAT_URL"]
client = Client(URL + "/", os.environ["CHAT_API_KEY"])


class PackageTest(unittest.TestCase):
    def assert_shape(self, value, model):
        self.assertLessEqual(model.__required_keys__, value.keys())

    def test_is_installed_with_types_and_a_readme_that_runs(self):
        self.assertIn("site-packages", models.__file__)
        self.assertTrue(resources.files("hubbub").joinpath("py.typed").is_file())
        example = metadata.metadata("hubbub-chat")["Description"].split("```python")[1].split("```")[0]
        names = {}
        exec(example.replace("http://127.0.0.1:8080", URL), names)
        texts = [message["text"] for message in client.request("GET", f"/v1/server/rooms/{names['room']['id']}/transcript")["messages"]]
        self.assertEqual(texts, ["From our old chat", "Where is my parcel?"])

    def test_a_tenants_user_can_stay_outside_its_workspace(self):
        workspace = client.request("POST", "/v1/server/rooms", {"external_id": "shop", "kind": "workspace", "settings": {"name": "Shop"}})
        shop = Client(URL, os.environ["CHAT_API_KEY"], workspace="shop")
        shop.upsert_user("agent")
        shop.upsert_user("customer", workspace_member=False)
        self.assertEqual(client.room(workspace["id"])["members"], 1)

    def test_room_types(self) -> None:
        saved = client.put_room_type("muted", member={"deny": ["post"]})
        self.assertEqual(client.room_types(), [{"name": "muted", "member": {"deny": ["post"]}}])
        self.assert_shape(saved, models.RoomType)
        user = client.upsert_user("muted-user")["id"]
        room = client.ensure_room("muted-room", members=[user], room_type="muted")["id"]
        with self.assertRaises(ApiError) as raised:
            client.post(room, user, "hello")
        self.assertEqual(raised.exception.reason, "not_permitted")
        self.assertNotIn("room_type", client.update_room(room, room_type=""))
        self.assertEqual(client.post(room, user, "hello")["seq"], 2)
        client.delete_room_type("muted")
        self.assertEqual(client.room_types(), [])

    def test_history_moves_into_a_direct_room(self):
        ann = client.upsert_user("moved-ann")["id"]
        room = client.ensure_direct_room(ann, client.upsert_user("moved-ben")["id"])["id"]
        file = client.upload(room, ann, "invoice.txt", b"40 euros")["attachment"]
        old = {"room": room, "user": ann, "text": "paid", "key": "m1", "attachments": [file], "origin": {"at": 1_600_000_000_000}}
        self.assertEqual([client.post_batch([old])["results"] for _ in range(2)], [[{"seq": 2}]] * 2)
        [stored] = client.transcript(room)["messages"]
        self.assertEqual((stored["at"], stored["attachments"]), (1_600_000_000_000, [file]))
        notice = {"room": room, "user": SYSTEM_USER, "text": "closed", "key": "m2", "origin": {"at": 1_600_000_001_000}}
        self.assertEqual(client.post_batch([notice])["results"], [{"seq": 3}])

    def test_users_rooms_and_messages(self):
        user = client.upsert_user(17, display="Zoë", custom={"plan": None})["id"]
        self.assertEqual(client.user(user)["custom"], {"plan": None})
        bot, room = client.create_bot("python-bot")["id"], client.ensure_room("orders/1")["id"]
        self.assertEqual(client.change_members(room, add=[user, bot])["failed"], 0)
        first = client.post(room, bot, "once", key="k")
        self.assertEqual(client.post(room, bot, "once", key="k"), first)
        batch = client.post_batch([{"room": room, "user": user, "text": text} for text in ["a", "", "b"]])
        self.assertEqual([result.get("seq") for result in batch["results"]], [5, None, 6])
        self.assertEqual(client.delete_message(room, 5)["seq"], 7)
        client.set_room_custom(room, {"open": False})
        self.assertEqual(client.room(room)["custom"], {"open": False})
        tokens = client.issue_token(user)
        for value, model in [
            (client.user(user), models.User),
            (client.room(room), models.Room),
            (tokens, models.Tokens),
            (first, models.Position),
        ]:
            self.assert_shape(value, model)
        client.disconnect(user)
        with self.assertRaises(ApiError) as raised:
            Client(URL, tokens["access"]).request("GET", "/v1/me")
        self.assertEqual((raised.exception.code, raised.exception.status), ("login_revoked", 401))

    def test_manages_a_room_by_external_ids(self):
        seller = client.upsert_user("shop/7 & co", display="Quinn Seller")["id"]
        room_id, room = client.ensure_room("listing/7", members=[seller])["id"], ext("listing/7")
        self.assertEqual([user["id"] for user in client.users(q="quinn", disabled=False)], [seller])
        self.assertEqual([each["id"] for each in client.rooms(member=ext("shop/7 & co"), archived=False)], [room_id])
        acting = client.as_user(ext("shop/7 & co"))
        offer = acting.post(room, "40?", attachments=[acting.upload(room, "offer.txt", b"40 euros")["attachment"]], custom={"open": True})
        client.edit_message(room, offer["seq"], custom={"open": False})
        client.post_system_message(room, "Sold")
        client.signal_room(room, "app.sold")
        messages = client.transcript(room)["messages"]
        self.assertEqual([(message["text"], message.get("custom")) for message in messages], [("40?", {"open": False}), ("Sold", None)])
        self.assertEqual([each["unread"] for each in acting.unread()["rooms"]], [1])
        self.assertEqual(acting.inbox(unread=True)["rooms"][0]["external_id"], "listing/7")
        self.assertEqual(client.update_room(room, name="Sold", archived=True)["settings"], {"name": "Sold", "archived": True})
        client.delete_room(room)
        self.assertRaises(ApiError, client.room, room)

    def test_an_ordered_batch_stops_at_a_refused_message(self):
        client.upsert_user("mover")
        room, user = ext("moved/1"), ext("mover")
        client.ensure_room("moved/1", members=[user])
        rows = [{"room": room, "user": user, "key": str(n), "text": text, "origin": {"at": 10**12}} for n, text in enumerate("a c")]
        results = client.post_batch(rows, ordered=True)["results"]
        self.assertEqual([each.get("seq") or each["error"]["code"] for each in results], [2, "bad_request", "out_of_order"])
        client.post(room, user, custom={"gold": 1}, silent=True)
        client.post_system_message(room, custom={"gold": 2}, silent=True)
        messages = [event["body"]["message"] for event in client.history(room, after=1)["events"]]
        self.assertEqual([(each["text"], each.get("silent")) for each in messages], [("a", None), ("", True), ("", True)])

    def test_labels_and_hiding_filter_an_inbox(self):
        agent = client.upsert_user("agent")["id"]
        room, acting = client.ensure_room("labelled", members=[agent], labels=["open"]), client.as_user(agent)
        self.assertEqual(room["labels"], ["open"])
        self.assertRaises(TypeError, client.set_room_labels, room["id"], "closed")
        client.set_room_labels(room["id"], ["vip", "closed"])
        self.assertEqual(acting.inbox(labels=["open"])["rooms"], [])
        acting.hide(ext("labelled"))
        self.assertEqual([len(acting.inbox(hidden=hidden)["rooms"]) for hidden in (False, True)], [0, 1])
        acting.unhide(room["id"])
        self.assertEqual(acting.inbox(labels=["closed", "vip"])["rooms"][0]["labels"], ["closed", "vip"])

    def test_a_tenant_is_suspended_and_resumed(self):
        workspace = client.ensure_room("tenant/7", kind="workspace", name="Acme")["id"]
        self.assertEqual(client.suspend_tenant(workspace), {"workspace": workspace, "suspended": True})
        self.assertTrue(client.tenant(workspace)["suspended"])
        self.assertFalse(client.resume_tenant(workspace)["suspended"])

    def test_open_rooms_and_viewer_tokens(self):
        room = client.ensure_room("webinar")["id"]
        self.assertEqual(client.access(room), {"viewers": "closed", "post": False, "react": False})
        opened = {"viewers": "anyone", "post": True, "react": False}
        self.assertEqual((client.set_access(room, "anyone", post=True), client.access(room)), (opened, opened))
        settings = {**opened, "budget": {"messages_per_second": 20, "bytes_per_second": 10_000}, "show_custom": True}
        self.assertEqual((client.set_access(room, **settings), client.access(room), client.viewer_count(room)), (settings, settings, 0))
        client.send_floating_reactions(room, {"🎉": 250})
        self.assertEqual(client.set_access(room, "token"), {"viewers": "token", "post": False, "react": False})
        default, short = client.create_viewer_token(room), client.create_viewer_token(room, seconds=60)
        self.assert_shape(default, models.ViewerToken)
        self.assertLess(short["expires_at"], default["expires_at"])
        for refused in [lambda: client.set_access(room, "token", react=True), lambda: client.create_viewer_token(room, seconds=0)]:
            with self.assertRaises(ApiError) as raised:
                refused()
            self.assertEqual(raised.exception.code, "bad_request")

    def test_retries_only_what_is_safe_to_repeat(self):
        with socket.socket() as closed, mock.patch("time.sleep") as sleep:
            closed.bind(("127.0.0.1", 0))
            offline = Client(f"http://127.0.0.1:{closed.getsockname()[1]}", "key", retries=2)
            self.assertRaises(ApiError, offline.post_batch, [{"room": "r", "user": "u", "text": "t"}])
            self.assertEqual(sleep.call_count, 0)
            self.assertRaises(ApiError, offline.post, "r", "u", "t")
            self.assertEqual(sleep.call_count, 2)

    def test_verifies_a_real_webhook(self):
        received = []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                received.append((self.rfile.read(int(self.headers["Content-Length"])), self.headers))
                self.send_response_only(204)
                self.end_headers()

        user = client.upsert_user("sender")["id"]
        room = client.ensure_room("hooked", members=[user])["id"]
        with HTTPServer(("127.0.0.1", 0), Handler) as server:
            server.timeout = 30
            secret = client.create_webhook(f"http://127.0.0.1:{server.server_port}", events=["message.created"], rooms=[room])["secret"]
            client.post(room, user, "grüß 👋")
            server.handle_request()
            other = client.ensure_room("batched", members=[user])["id"]
            url = f"http://127.0.0.1:{server.server_port}"
            batching = client.create_webhook(url, events=["message.created"], rooms=[other], batch=True)
            client.post(other, user, "in a batch")
            server.handle_request()
        (item,) = verify_webhook(batching["secret"], *received[1])["data"]["events"]
        self.assert_shape(item, models.WebhookBatchItem)
        self.assertEqual(item["id"], f"evt_{other}_2")
        body, headers = received[0]
        self.assertEqual(verify_webhook(secret, body, headers)["data"]["body"]["message"]["text"], "grüß 👋")
        for wrong in [
            (secret, body + b" ", headers),
            ("whsec_b3RoZXI=", body, headers),
            (secret, body, {}),
            (secret, body, {**headers, "webhook-signature": "v1,é"}),
        ]:
            self.assertRaises(WebhookVerificationError, verify_webhook, *wrong)
        with mock.patch("time.time", return_value=time.time() + 600):
            self.assertRaises(WebhookVerificationError, verify_webhook, secret, body, headers)

    def test_replays_and_discards_dead_letters(self):
        received = []

        class Refuser(BaseHTTPRequestHandler):
            def do_POST(self):
                received.append(self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response_only(400)
                self.end_headers()

        room = client.ensure_room("refused", members=[user := client.upsert_user("sender")["id"]])["id"]
        with HTTPServer(("127.0.0.1", 0), Refuser) as server:
            server.timeout = 0.1

            def serve_until(is_done):
                deadline = time.monotonic() + 60
                while not is_done():
                    self.assertLess(time.monotonic(), deadline)
                    server.handle_request()

            url = f"http://127.0.0.1:{server.server_port}"
            webhook = client.create_webhook(url, events=["message.created"], rooms=[room])["webhook"]["id"]
            client.set_dead_letter_policy(webhook, after_attempts=1)
            client.post(room, user, "refused")
            serve_until(lambda: client.dead_letters(webhook))
            received.clear()
            client.replay_dead_letters(webhook)
            serve_until(lambda: received)
        self.assert_shape(client.dead_letters(webhook)[0], models.DeadLetter)
        client.discard_dead_letters(webhook)
        self.assertEqual(client.dead_letters(webhook), [])
        client.set_dead_letter_policy(webhook, after_attempts=None)


if __name__ == "__main__":
    unittest.main()
