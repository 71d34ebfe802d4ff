// Tokens, reconnects, cancellation and subscriptions of the whole client, in virtual time.

package hubbub

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Job
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancel
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.launch
import kotlinx.coroutines.test.TestScope
import kotlinx.coroutines.test.runTest
import java.io.IOException
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertNull
import kotlin.test.assertTrue

internal class ClientTest : ClientFixture() {
    /** Stays connected without heartbeats until the access token has less than two minutes left. */
    private suspend fun TestScope.idle() {
        client()
        delay(1)
        socket.ready(heartbeatMs = 86_400_000)
        delay(479_000)
        assertEquals(emptyList(), socket.sent("rpc"))
        delay(2_000)
    }

    @Test
    fun `the inbox is read again with a new token, and a permanent error is thrown`() = runTest {
        val client = connected()
        val last = """"last_message":{"seq":2,"at":5,"user":"u","text":"hi"}"""
        val members = """"members":2,"participants":[{"user":"u","name":"ann","display":"Ann"}]"""
        val room = """{"room":"$ROOM","kind":"group","settings":{},"at":5,"unread":1,"external_id":"t-1",$members,$last}"""
        server.responses.add(401 to """{"code":"token_expired","detail":"expired","temporary":false}""")
        server.responses.add(200 to """{"access":"new","refresh":"new","expires_in_s":600}""")
        server.responses.add(200 to """{"rooms":[$room],"cursor":"next"}""")
        server.responses.add(400 to """{"code":"bad_request","detail":"invalid cursor","temporary":false}""")
        val expected = InboxRoom(ROOM, "group", "", 5, 1, 2, mapOf("u" to "Ann"), LastMessage(2, 5, "u", "hi", null), "t-1", null)
        assertEquals(InboxPage(listOf(expected), "next"), client.inbox())
        assertEquals(listOf("login", "inbox", "refresh", "inbox"), server.calls.map { it.first })
        assertEquals("bad_request", errorOf { client.inbox("wrong") }.await())
    }

    @Test
    fun `a revocation that the inbox meets first does not cause a new sign-in`() = runTest {
        val client = connected()
        server.responses.add(401 to """{"code":"token_expired","detail":"","temporary":false}""")
        server.responses.add(401 to """{"code":"login_revoked","detail":"","temporary":false}""")
        assertEquals("login_revoked", errorOf { client.inbox() }.await())
        socket.closeWith(1001)
        delay(1_000)
        assertEquals(listOf("login", "inbox", "refresh"), server.calls.map { it.first })
        assertEquals("login_revoked", (client.state.value as ConnectionState.Closed).cause?.code)
    }

    @Test
    fun `the inbox is not read as another user`() = runTest {
        for (user in listOf(ME, "another")) server.responses.add(200 to """{"access":"a","user":"$user","expires_in_s":0}""")
        server.responses.add(200 to """{"rooms":[]}""")
        val client = connected(Credentials.Token { "jwt" })
        assertEquals("user_changed", errorOf { client.inbox() }.await())
    }

    @Test
    fun `a server that is too old is refused once`() = runTest {
        val client = client()
        delay(1)
        socket.ready(level = 5)
        assertEquals("protocol_error", errorOf { client.awaitUser() }.await())
        delay(600_000)
        assertEquals(1, server.sockets.size)
    }

    @Test
    fun `a user in too many rooms gets the server's error`() = runTest {
        val client = client()
        delay(1)
        socket.receive("""{"error":{"id":0,"code":"too_long"}}""")
        socket.closeWith(4100)
        assertEquals("too_long", errorOf { client.awaitUser() }.await())
    }

    @Test
    fun `a refused token is refreshed, and a stored login continues`() = runTest {
        val client = connected()
        socket.closeWith(4101)
        delay(1_000)
        assertEquals("access 2", socket.sent("hello").single().text("token"))
        val urls = setOf("http://a.invalid/v1/ws?level=5", "http://b.invalid/chat/v1/ws?level=5")
        assertEquals(urls, server.sockets.map { it.request().url.toString() }.toSet())
        client.close()
        connected(Credentials.Stored(store)).signOut()
        val expected = listOf("login" to null, "refresh" to "refresh 1", "refresh" to "refresh 2", "logout" to "refresh 3")
        assertEquals(expected, server.calls.map { it.first to it.second.text("refresh") })
        assertEquals(1, server.calls.mapNotNull { it.second.text("device") }.toSet().size)
        assertNull(saved)
        assertEquals("unauthenticated", errorOf { client(Credentials.Stored(store)).awaitUser() }.await())
    }

    @Test
    fun `an idle client reconnects with a resume token, and refreshes at once if that is refused`() = runTest {
        idle()
        socket.refuse("rpc", "busy")
        delay(45_000)
        socket.renewed("first")
        delay(420_000)
        socket.renewed("second")
        delay(300_000)
        val presented = listOf("access 1", "access 1", "first").map { fields("token" to it).toString() }
        assertEquals(presented, socket.sent("rpc").map { it.text("data") })
        for (code in listOf(1001, 4005)) {
            socket.closeWith(code)
            delay(1_000)
            assertEquals("second", socket.sent("hello").single().text("token"))
        }
        assertEquals(listOf("login"), server.calls.map { it.first })
        socket.closeWith(4101)
        delay(1)
        assertEquals("access 2", socket.sent("hello").single().text("token"))
    }

    @Test
    fun `a refused request for a resume token is not repeated`() = runTest {
        idle()
        socket.refuse("rpc", "forbidden")
        delay(200_000)
        assertEquals(1, socket.sent("rpc").size)
        socket.closeWith(1001)
        delay(1_000)
        assertEquals("access 2", socket.sent("hello").single().text("token"))
    }

    @Test
    fun `a proxy's error page is retried, but a wrong password is final`() = runTest {
        server.responses += listOf(401 to "<html>", 200 to "<html>", 401 to """{"code":"wrong_password","detail":"","temporary":false}""")
        assertEquals("wrong_password", errorOf { client().awaitUser() }.await())
        assertEquals(3, server.calls.size)
    }

    @Test
    fun `a slow sign-in is not repeated, and does not delay closing`() = runTest {
        server.isResponding = false
        val client = client()
        delay(30_000)
        assertEquals(1, server.calls.size)
        client.close()
        delay(1)
        assertEquals(ConnectionState.Closed(), client.state.value)
    }

    @Test
    fun `a token provider that hangs, throws or returns garbage is retried and reported`() = runTest {
        server.responses += 401 to """{"code":"unauthenticated","detail":"","temporary":false}"""
        val attempts = ArrayDeque<suspend () -> String>(listOf({ awaitCancellation() }, { throw IOException() }, { "<html>" }, { "jwt" }))
        val client = client(Credentials.Token { attempts.removeAt(0)() })
        val codes = ArrayList<String>()
        backgroundScope.launch { client.notices.collect { codes.add((it as Notice.Retrying).cause.code) } }
        delay(16_000)
        assertEquals(listOf("timeout", "callback_failed", "callback_failed"), codes)
        assertEquals("access 2", socket.sent("hello").single().text("token"))
    }

    @Test
    fun `a revocation fails calls, ends the flow and clears the store`() = runTest {
        val client = connected()
        val errors = listOf(errorOf { client.send(ROOM, "text") }, errorOf { client.messages.toList() })
        socket.closeWith(4102)
        assertEquals(listOf("login_revoked", "login_revoked"), errors.map { it.await() })
        assertEquals("login_revoked", (client.state.value as ConnectionState.Closed).cause?.code)
        assertNull(saved)
    }

    @Test
    fun `a queued message is not sent as another user`() = runTest {
        val client = connected(Credentials.Token { "jwt" })
        socket.closeWith(4101)
        delay(1_000)
        val error = errorOf { client.send(ROOM, "text") }
        socket.ready("another")
        assertEquals("user_changed", error.await())
        assertEquals(emptyList(), socket.sent("post"))
    }

    @Test
    fun `a silent socket is replaced and the send is repeated unchanged`() = runTest {
        val client = connected()
        delay(20_000)
        val seq = async { client.send(ROOM, "text") }
        client.state.first { it is ConnectionState.Connecting }
        delay(1_000)
        socket.ready()
        delay(1)
        val (first, second) = server.sockets.map { it.sent("post").single() }
        assertEquals(first - "id", second - "id")
        socket.message(2, checkNotNull(first.text("cmid")))
        assertEquals(2, seq.await())
    }

    @Test
    fun `edits, reactions and deletions keep their order, and are repeated unchanged`() = runTest {
        val client = connected()
        launch { client.edit(ROOM, 1, "new") }
        launch { client.react(ROOM, 1, "yes", on = false) }
        launch { client.delete(ROOM, 1, "spam") }
        val types = listOf("edit", "react", "delete")
        for (type in types) {
            delay(1)
            val first = socket.sent(type).single()
            socket.closeWith(1001)
            delay(2_000)
            socket.ready()
            delay(1)
            val second = types.flatMap(socket::sent).single()
            assertEquals(first - "id", second - "id")
            socket.receive("""{"ok":{"id":${second["id"]},"seq":2}}""")
        }
        assertFailsWith<IllegalArgumentException> { client.delete(ROOM, 0) }
    }

    @Test
    fun `the server's heartbeats are answered, and a socket without them is replaced in about a minute`() = runTest {
        client()
        delay(1)
        val first = socket
        first.ready()
        repeat(3) {
            delay(50_000)
            first.receive("""{"heartbeat":{}}""")
        }
        delay(52_000)
        assertEquals(3 to 0, first.sent("heartbeat").size to first.sent("ping").size)
        delay(11_000)
        assertEquals(1, first.sent("ping").size)
        assertTrue(first.isClosed)
    }

    @Test
    fun `Retry-After is honoured until the application asks to reconnect`() = runTest {
        val client = client()
        delay(1)
        repeat(2) {
            socket.listener.onFailure(socket, IOException(), response(socket.request(), 503).header("Retry-After", "60").build())
            delay(1_000)
        }
        delay(57_000)
        assertEquals(2, server.sockets.size)
        repeat(2) {
            client.reconnectNow()
            delay(1)
        }
        assertEquals(listOf(true, true, true, false), server.sockets.map { it.isClosed })
    }

    @Test
    fun `a send ends the delay of a draining node`() = runTest {
        val client = connected()
        socket.receive("""{"reconnect":{"delay_ms":60000}}""")
        delay(30_000)
        assertEquals(1, server.sockets.size)
        backgroundScope.launch { client.send(ROOM, "text") }
        delay(1)
        assertEquals(2, server.sockets.size)
    }

    @Test
    fun `a request in flight follows a move to the other address at once`() = runTest {
        val client = connected()
        val page = async { client.history(ROOM) }
        delay(1)
        socket.receive("""{"reconnect":{"delay_ms":60000}}""")
        delay(1)
        assertEquals(2, server.sockets.map { it.request().url.host }.toSet().size)
        socket.ready()
        delay(1_000)
        socket.receive("""{"messages":{"id":${socket.sent("messages").single()["id"]},"room":"$ROOM"}}""")
        assertEquals(emptyList(), page.await().messages)
    }

    @Test
    fun `a message over the operator's limit fails alone`() = runTest {
        val client = connected()
        val error = errorOf { client.send(ROOM, "text") }
        delay(1)
        socket.closeWith(1009)
        assertEquals("too_long", error.await())
        delay(1_000)
        assertEquals(2, server.sockets.size)
    }

    @Test
    fun `the next collector continues, and cancelling the scope closes the client`() = runTest {
        val parent = CoroutineScope(Job())
        val client = connected(parent = parent)
        for (frame in listOf("\"future\"", """{"future":{"id":1}}""")) socket.receive(frame)
        for (seq in 2..4) socket.message(seq)
        assertEquals(2, client.messages.first().seq)
        delay(1)
        assertEquals(mapOf(ROOM to 2L), client.positions()?.rooms)
        val error = errorOf { client.history(ROOM) }
        parent.cancel()
        assertEquals(listOf(3L, 4L), client.messages.toList().map { it.seq })
        assertEquals("closed", error.await())
        assertEquals(ConnectionState.Closed(), client.state.value)
        assertTrue(socket.isClosed)
    }

    @Test
    fun `an anonymous client survives a refusal, renews its viewer token and disconnects when idle`() = runTest {
        val client = client(Credentials.Anonymous)
        val error = errorOf { client.subscribe(name = "closed") }
        delay(1)
        socket.refuse("subscribe", "bad_request")
        socket.closeWith(4100)
        assertEquals("bad_request", error.await())
        var tokens = 0
        val recent = async { client.subscribe(name = "open") { "token ${++tokens}" } }
        delay(1_000)
        socket.snapshot()
        assertEquals(ROOM, recent.await().room)
        socket.closeWith(1001)
        delay(1_000)
        socket.refuse("subscribe", "token_expired")
        socket.closeWith(4101)
        delay(1_000)
        assertEquals(listOf(ROOM, "token 2", "1"), listOf("room", "token", "after").map { socket.sent("subscribe").single().text(it) })
        socket.snapshot()
        delay(1)
        client.unsubscribe(ROOM)
        client.state.first { it is ConnectionState.Idle }
        assertTrue(socket.isClosed)
    }

    @Test
    fun `a viewer gets totals, and a refused replay does not end its subscription`() = runTest {
        val client = client(Credentials.Anonymous)
        val recent = async { client.subscribe(SubscribeOptions(name = "stage", workspace = "acme")) }
        delay(1)
        val event = """{"room":"$ROOM","seq":2,"ordinal":1,"at":1,"user":"u","cmid":"c","body":{"message":{"text":"recent"}}}"""
        socket.snapshot(""" "start":"recent","head":2,"messages":[{"event":$event}]""")
        assertEquals(listOf("recent"), recent.await().messages.map { it.text })
        val totals = """[{"seq":2,"counts":[{"emoji":"yes","count":598}]}]"""
        socket.receive("""{"reaction_totals":{"room":"$ROOM","from":3,"to":600,"totals":$totals}}""")
        socket.message(602)
        delay(1)
        assertEquals(mapOf(2L to mapOf("yes" to 598)), client.views.value.getValue(ROOM).reactions)
        socket.refuse("subscribe", "token_expired")
        delay(1_000)
        assertEquals(listOf("acme\nstage", "600", "600"), socket.sent("subscribe").map { it.text("name") ?: it.text("after") })
        socket.snapshot(""" "start":"resumed","from":601,"head":602,"events":[${event.replace(":2,", ":602,")}]""")
        assertEquals(602, client.messages.first().seq)
        client.unsubscribe(ROOM)
        assertTrue(client.views.value.isEmpty())
    }

    @Test
    fun `floating reactions are sent once, and only a permanent refusal is thrown`() = runTest {
        val client = connected()
        val isSent = async { client.sendFloatingReactions(ROOM, mapOf("yes" to 3)) }
        delay(1)
        socket.refuse("rpc", "rate_limited")
        assertEquals(false, isSent.await())
        assertEquals("""{"counts":{"yes":3}}""", socket.sent("rpc").single().text("data"))
        val error = errorOf { client.sendFloatingReactions(ROOM, mapOf("yes" to 3)) }
        delay(1)
        socket.refuse("rpc", "forbidden")
        assertEquals("forbidden", error.await())
    }

    @Test
    fun `a viewer's requests wait until its subscription is restored or refused`() = runTest {
        val client = connected()
        backgroundScope.launch { client.subscribe(OPEN_ROOM) }
        delay(1)
        socket.snapshot(room = OPEN_ROOM)
        delay(1)
        socket.closeWith(1001)
        delay(1_000)
        backgroundScope.launch { client.send(OPEN_ROOM, "text") }
        backgroundScope.launch { client.history(OPEN_ROOM) }
        for (isRestored in listOf(true, false)) {
            socket.ready()
            delay(1_000)
            assertEquals(emptyList(), socket.sent("post") + socket.sent("messages"))
            if (isRestored) socket.snapshot(room = OPEN_ROOM) else socket.refuse("subscribe", "not_found")
            delay(16_000)
            assertEquals(listOf(1, 1), listOf("post", "messages").map { socket.sent(it).size })
            socket.closeWith(1001)
            delay(1_000)
        }
    }

    @Test
    fun `a frame that the server could not answer is never sent`() = runTest {
        val client = connected()
        val deep = (1..30).fold(fields()) { inner, _ -> fields("a" to inner) }
        assertEquals("bad_request", errorOf { client.send(ROOM, "text", custom = deep) }.await())
        assertFailsWith<IllegalArgumentException> { client.send(ROOM, "text", custom = fields("a" to Double.NaN)) }
        assertFailsWith<IllegalArgumentException> { client.subscribe(name = "n".repeat(70_000)) }
        backgroundScope.launch { client.subscribe(name = "open") { "t".repeat(70_000) } }
        backgroundScope.launch { client.send(ROOM, "text", custom = fields("a" to -1.5e-20, "b" to true, "c" to "NaN")) }
        delay(1)
        assertEquals(listOf(1, 0), listOf("post", "subscribe").map { socket.sent(it).size })
    }

    @Test
    fun `an imported message has its original and its stored time`() {
        val body = fields("message" to fields("text" to "old", "origin" to fields("at" to 1_000)))
        val message = Event(ROOM, 2, 1, 2_000, "ada", "cmid", body).toMessage()
        assertEquals(1_000L to 2_000L, message?.at to message?.storedAt)
    }

    @Test
    fun `history counts single reactions unless it has totals`() {
        val log = RoomLog(ROOM)
        log.post("news")
        for ((emoji, on) in listOf("yes" to true, "no" to true, "no" to false)) {
            log.add(fields("react" to fields("target" to 2, "emoji" to emoji, "on" to on)))
        }
        val counted = Page(ROOM, events = log.events).toHistory().messages.single()
        assertEquals(mapOf("yes" to ReactionTotal(1, listOf(log.events.last().user))), counted.reactions)
        val totals = listOf(MessageReactions(2, listOf(ReactionSummary("yes", 900, listOf("ann"), own = true))))
        val message = Page(ROOM, events = log.events, reactions = totals).toHistory("me").messages.single()
        assertEquals(mapOf("yes" to ReactionTotal(900, listOf("ann", "me"))), message.reactions)
    }

    @Test
    fun `history applies edits and deletions`() {
        val log = RoomLog(ROOM)
        for (text in listOf("one", "two", "three")) log.post(text)
        for (text in listOf("edited", "edited again")) log.add(fields("edit" to fields("target" to 3, "text" to text)))
        log.add(fields("delete" to fields("target" to 4)))
        log.add(fields("edit_custom" to fields("target" to 3, "custom" to fields("price" to 35))))
        val page = Page(ROOM, from = 3, events = log.events.subList(2, 4), marks = log.events.drop(4).asReversed()).toHistory()
        assertEquals(listOf("edited again"), page.messages.map { it.text })
        assertEquals(fields("price" to 35), page.messages.single().custom)
        assertEquals(3, page.before)
        assertNull(Page(ROOM, from = 2, events = log.events.subList(1, 4)).toHistory().before)
    }

    @Test
    fun `invalid arguments are refused before they reach the server`() = runTest {
        for (urls in listOf(emptyList(), listOf("ws://a.invalid"))) {
            assertFailsWith<IllegalArgumentException> { HubbubClient(this, urls, password, server) }
        }
        val client = connected()
        assertFailsWith<IllegalArgumentException> { client.send("general", "text") }
        assertFailsWith<IllegalArgumentException> { client.history(ROOM, limit = 0) }
        assertFailsWith<IllegalArgumentException> { client.subscribe(ROOM, "name") }
        assertEquals("too_long", errorOf { client.send(ROOM, "\u0001".repeat(16_000)) }.await())
    }
}
