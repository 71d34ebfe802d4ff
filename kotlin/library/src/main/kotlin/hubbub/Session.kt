// The state that outlives a connection. Routes frames to delivery and the outbox, and sends the requests that they decide on.

package hubbub

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.channels.BufferOverflow
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.MutableSharedFlow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.filterNotNull
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import java.util.UUID

/** The lowest protocol level of a server that the client connects to. */
private const val SERVER_LEVEL_MIN = 6

/** How long before its announcement a join may have happened. */
private const val JOIN_MARGIN_MS = 60_000L
private const val TYPING_INTERVAL_MS = 3_000L

internal class Session(
    val isAnonymous: Boolean,
    saved: Positions?,
    private val timing: Timing,
    private val tokenProvider: (suspend () -> String)?,
) {
    val state = MutableStateFlow<ConnectionState>(if (isAnonymous) ConnectionState.Idle else ConnectionState.Connecting())
    val notices = MutableSharedFlow<Notice>(0, 1024, BufferOverflow.DROP_OLDEST)
    val signals = MutableSharedFlow<RoomSignal>(0, 1024, BufferOverflow.DROP_OLDEST)
    val memberSignals = MutableSharedFlow<MemberSignal>(0, 1024, BufferOverflow.DROP_OLDEST)
    val refusals = MutableSharedFlow<HubbubException>(0, 1024, BufferOverflow.DROP_OLDEST)
    val views = Views()

    /** Signals that [delivery] may have queued an event. */
    val arrivals = Channel<Unit>(Channel.CONFLATED)
    val delivery = Delivery(saved)
    val outbox = Outbox()
    val subscriptions = Subscriptions(delivery, timing, isAnonymous, ::report, ::subscribed, ::unsubscribed)

    /** The socket, once its handshake is complete. */
    private val live = MutableStateFlow<Socket?>(null)
    private var lastTyping: Pair<String, Long>? = null
    private var clockOffset = 0L

    /** A server time before any join that the client has not been told about. */
    private var joinsSince: Long? = null

    /** The origin that `reconnect` named, until the move. */
    var namedNode: String? = null

    @Volatile
    var user: String? = null
        private set

    val isConnected: Boolean get() = live.value != null

    fun report(notice: Notice) {
        notices.tryEmit(notice)
    }

    /** Runs the protocol on [socket], and throws the reason when the connection ends. */
    suspend fun serve(socket: Socket, token: String?, device: String): Nothing {
        try {
            if (token == null) {
                subscriptions.connected(socket)
            } else {
                val resume = delivery.resume().map { (room, seq) -> fields("room" to room, "seq" to seq) }
                socket.send("hello", fields("token" to token, "device" to device, "resume" to JsonArray(resume)))
            }
            socket.read { type, body -> receive(socket, type, body) }
        } catch (error: HubbubException) {
            // These closes concern one request: an anonymous connection's first `subscribe`, or a message over the operator's limit.
            val isSettled = (isAnonymous && error.code == "bad_request") || (error.code == "too_long" && outbox.rejectLargest(error))
            throw if (isSettled) offline("the server refused a request and closed the connection", cause = error) else error
        } finally {
            live.value = null
            subscriptions.disconnected()
            socket.close()
            delivery.disconnected()
            outbox.disconnected()
        }
    }

    suspend fun send(room: String, type: String, content: JsonObject): Long {
        val outcome = CompletableDeferred<Result<Long>>()
        val send = Send(room, content, type) { outcome.complete(it) }
        outbox.add(send)
        pump()
        try {
            return outcome.await().getOrThrow()
        } finally {
            outbox.withdraw(send)
        }
    }

    suspend fun history(room: String, before: Long?, limit: Int): HistoryPage {
        var page = HistoryPage(room, emptyList(), before, emptyMap())
        do {
            val body = fields("room" to room, "before" to page.before, "limit" to limit - page.messages.size, "totals" to true)
            val older = request(room, "messages", body) { it.decode<Page>().also(views::page).toHistory(user) }
            page = older.copy(messages = older.messages + page.messages, authors = older.authors + page.authors)
        } while (page.before != null && page.messages.size < limit)
        return page
    }

    suspend fun markRead(message: Message) {
        val marker = ReadMarker(message.room, message.seq, message.ordinal)
        request(message.room, "read", marker.toRequest()) {}
        delivery.markedRead(marker)
    }

    suspend fun sendFloatingReactions(room: String, data: String): Boolean {
        val socket = live.value ?: return false
        try {
            socket.call("rpc", fields("room" to room, "service" to FLOATING_REACTIONS, "data" to data)) { it.getOrThrow() }
        } catch (error: HubbubException) {
            if (!error.temporary) throw error
            return false
        }
        return true
    }

    /** Returns false if there is no socket, or if its node does not take the report. Release 0.6 does not. */
    suspend fun reportActivity(): Boolean {
        val socket = live.value ?: return false
        val body = fields("room" to UUID(0, 0).toString(), "service" to "attention", "data" to """{"active":true}""")
        return try {
            socket.call("rpc", body) { it.isSuccess }
        } catch (_: HubbubException) {
            false
        }
    }

    fun typing(room: String, on: Boolean) {
        val socket = live.value ?: return
        if (on && lastTyping?.let { it.first == room && timing.now() - it.second < TYPING_INTERVAL_MS } == true) return
        lastTyping = if (on) room to timing.now() else null
        socket.send("typing", fields("room" to room, "on" to on))
    }

    fun signal(room: String, kind: String, data: String) {
        live.value?.send("signal", fields("room" to room, "kind" to kind, "data" to data))
    }

    /** Starts every fetch and send that is due, and wakes the collector. */
    fun pump() {
        val socket = live.value
        if (socket != null) {
            for (fetch in generateSequence { delivery.nextFetch() }) socket.scope.launch { fetch(socket, fetch) }
            for (send in generateSequence { outbox.next(delivery::head) }) socket.scope.launch { post(socket, send) }
        }
        arrivals.trySend(Unit)
    }

    private suspend fun <T> request(room: String, type: String, body: JsonObject, decode: (JsonElement) -> T): T = retrying {
        if (isAnonymous && subscriptions.isEmpty) throw HubbubException("not_found", "subscribe to the room first")
        val socket = live.filterNotNull().first()
        if (delivery.head(room) == null) throw offline("the subscription is not restored yet")
        socket.call(type, body) { decode(it.getOrThrow()) }
    }

    private suspend fun fetch(socket: Socket, fetch: Fetch) {
        val (waitMs, error) = if (fetch.isReplay) replay(socket, fetch) else readHistory(socket, fetch)
        if (error != null) report(Notice.Retrying(error))
        pump()
        delay(waitMs)
        delivery.release(fetch, error)
        pump()
    }

    /** Returns the delay before the room's next fetch, and the failure if there was one. */
    private suspend fun readHistory(socket: Socket, fetch: Fetch): Pair<Long, HubbubException?> {
        val room = fetch.room.id
        val body = fields("room" to room, "after" to fetch.after, "before" to fetch.before, "limit" to fetch.limit, "totals" to true)
        return socket.call("history", body) { response ->
            val error = response.exceptionOrNull() as HubbubException?
            if (error != null) return@call delivery.failed(fetch, error) to error
            val page = response.getOrThrow().decode<Page>()
            for (event in page.events) outbox.confirm(event.room, event.cmid, event.seq)
            delivery.fetched(fetch, page) to null
        }
    }

    private suspend fun replay(socket: Socket, fetch: Fetch): Pair<Long, HubbubException?> {
        try {
            subscriptions.replay(socket, fetch.room.id)
        } catch (error: HubbubException) {
            return delivery.failed(fetch, error) to error
        }
        delivery.replayed(fetch)
        return 0L to null
    }

    private suspend fun post(socket: Socket, send: Send) {
        val waitMs = socket.call(send.type, send.toRequest()) { response ->
            response.onSuccess { outbox.confirm(send.room, send.cmid, it.decode<Reply>().seq) }
            response.exceptionOrNull()?.let { outbox.failed(send, it as HubbubException) }
        }
        pump()
        delay(waitMs ?: return)
        outbox.release(send)
        pump()
    }

    private fun receive(socket: Socket, type: String, body: JsonElement) {
        if (type != "ready" && !isAnonymous && socket.isEstablished) joinsSince = timing.now() + clockOffset - JOIN_MARGIN_MS
        when (type) {
            "ready" -> ready(socket, body.decode())
            "event" -> event(body.decode())
            "events" -> body.decode<Page>().events.forEach(::event)
            "room" -> delivery.joined(body.decode(), joinsSince)
            "gap" -> body.decode<Page>().let { delivery.gap(it.room, it.to) }
            "behind" -> body.decode<RoomHead>().let { delivery.behind(it.room, it.head) }
            "typing" -> body.decode<TypingFrame>().let { report(Notice.Typing(it.room, it.users.filter { typist -> typist != user })) }
            "read" -> body.decode<ReadFrame>().run { for (mark in marks) if (mark.seq > 0) report(Notice.Read(room, mark.user, mark.seq)) }
            "authors" -> body.decode<Page>().let { report(Notice.Authors(it.room, it.names)) }
            "reaction_totals" -> totals(body.decode())
            "pinned" -> views.pinned(body.decode())
            "viewers" -> views.viewers(body.decode())
            "viewer_options" -> views.options(body.decode())
            "signal" -> signalled(body.decode())
            "error" -> refusals.tryEmit(body.decode<ErrorFrame>().toException())
            "unsubscribed" -> body.decode<UnsubscribedFrame>().let { subscriptions.ended(it.room, it.reason) }
            "token_expiring" -> renew(socket, body.decode<TokenExpiringFrame>().room)
            "reconnect" -> {
                val request = body.decode<ReconnectFrame>()
                namedNode = request.node
                throw HubbubException("draining", "the node asked for a move", true, request.delayMs)
            }
        }
        for (room in delivery.takeRemovals()) report(Notice.Unsubscribed(room, "removed"))
        pump()
    }

    /** With [room], it is the viewer token that expires. The server repeats its notice until a renewal succeeds. */
    private fun renew(socket: Socket, room: String?) {
        val subscription = room?.let(subscriptions::find)
        val provider = (if (room == null) tokenProvider else subscription?.tokenProvider) ?: return
        socket.scope.launch {
            try {
                val token = timing.token("the token provider", provider)
                socket.call("renew", fields("token" to token, "room" to room)) { it.getOrThrow() }
                subscription?.token = token
            } catch (error: HubbubException) {
                report(Notice.Retrying(error))
            }
        }
    }

    private fun event(event: Event) {
        delivery.event(event)
        views.event(event)
        outbox.confirm(event.room, event.cmid, event.seq)
    }

    private fun signalled(frame: SignalFrame) {
        frame.toSignal()?.let { signals.tryEmit(it) }
        frame.toMemberSignal()?.let { memberSignals.tryEmit(it) }
    }

    private fun totals(frame: Page) {
        delivery.skipReactions(frame.room, frame.from, frame.to)
        views.totals(frame)
    }

    private fun ready(socket: Socket, ready: Ready) {
        if (ready.level < SERVER_LEVEL_MIN) throw serverTooOld()
        // Queued messages must not be sent under another user's name.
        if (user != null && user != ready.user) throw userChanged()
        user = ready.user
        if (delivery.ready(ready, joinsSince)) report(Notice.Reset(ready.installation))
        clockOffset = ready.now - timing.now()
        joinsSince = ready.now - JOIN_MARGIN_MS
        establish(socket, ready.heartbeatMs, ready.installation)
        socket.signedIn.complete(Unit)
        subscriptions.connected(socket)
        for (marker in delivery.lostReadMarkers(ready.rooms)) socket.scope.launch { socket.call("read", marker.toRequest()) {} }
    }

    private fun subscribed(socket: Socket, frame: Subscribed, page: Page, wantsReactions: Boolean) {
        if (delivery.subscribed(frame, page, wantsReactions)) report(Notice.Reset(frame.installation))
        views.subscribed(frame, page)
        establish(socket, frame.heartbeatMs, frame.installation)
        pump()
    }

    private fun unsubscribed(room: String) {
        views.remove(room)
        pump()
    }

    private fun establish(socket: Socket, heartbeatMs: Long, installation: String) {
        socket.establish(heartbeatMs)
        live.value = socket
        state.value = ConnectionState.Connected(user, installation)
    }
}
