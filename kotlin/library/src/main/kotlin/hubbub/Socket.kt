// One WebSocket connection: frames, requests and their responses, heartbeats and deadlines.

package hubbub

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.channels.trySendBlocking
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.coroutines.yield
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import okhttp3.HttpUrl
import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener

private const val RESPONSE_TIMEOUT_MS = 30_000L
private const val PONG_TIMEOUT_MS = 10_000L

/** A connection that ends sooner, and has brought no event or page, does not reset the back-off. */
private const val STABLE_MS = 10_000L

/** The server's heartbeat is overdue after this many times `heartbeat_ms`. */
private const val QUIET_INTERVALS = 1.75

/**
 * Opens a socket. Frames that are sent before it is open wait in OkHttp's queue.
 *
 * @property scope Is cancelled when the connection ends.
 * @param openMs The time within which the socket must open.
 * @param readyMs The time from then on within which [establish] must be called.
 */
internal class Socket(
    val scope: CoroutineScope,
    http: OkHttpClient,
    base: HttpUrl,
    openMs: Long,
    readyMs: Long,
    private val now: () -> Long,
) {
    /** A full buffer blocks OkHttp's reader thread, and TCP then slows the server down. */
    private val incoming = Channel<String>(64)
    private val pending = HashMap<Int, (Result<JsonElement>) -> Unit>()
    private var lastId = 0
    private var framesRead = 0L
    private var sentAt = now()
    private var receivedAt = sentAt
    private var isClosed = false
    private var stableAt = Long.MAX_VALUE

    /** The `subscribe` in flight. Its real response is `snapshot`, which has no ID. */
    private var subscribeId: Int? = null

    /** The delay in the last frame, if that was an error. It applies to the reconnect if a close follows. */
    var retryAfterMs: Long? = null
        private set

    var isEstablished = false
        private set

    val wasUseful: Boolean get() = now() >= stableAt

    /** Completes when the server has accepted `hello`. */
    val signedIn = CompletableDeferred<Unit>()

    private val opened = CompletableDeferred<Unit>()
    val hasOpened: Boolean get() = opened.isCompleted

    private val listener = object : WebSocketListener() {
        override fun onOpen(webSocket: WebSocket, response: Response) {
            opened.complete(Unit)
        }

        override fun onMessage(webSocket: WebSocket, text: String) {
            incoming.trySendBlocking(text)
        }

        override fun onClosing(webSocket: WebSocket, code: Int, reason: String) {
            incoming.close(closeError(code))
        }

        override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?) {
            val detail = if (response == null) "the connection failed" else "the upgrade failed with HTTP ${response.code}"
            incoming.close(offline(detail, response?.retryAfterMs(), t))
        }
    }

    private val webSocket: WebSocket

    init {
        val url = base.newBuilder().addPathSegments("v1/ws").addQueryParameter("level", "5").build()
        webSocket = http.newWebSocket(Request.Builder().url(url).header("Sec-WebSocket-Protocol", "hubbub.v1.json").build(), listener)
        scope.launch {
            if (withTimeoutOrNull(openMs) { opened.await() } != null) delay(readyMs)
            if (!isEstablished) abort(HubbubException("timeout", "the server did not accept the connection in time", true))
        }
    }

    /** Marks the handshake as complete and starts heartbeats. */
    fun establish(heartbeatMs: Long) {
        if (isEstablished) return
        isEstablished = true
        stableAt = now() + STABLE_MS
        val interval = heartbeatMs.coerceAtLeast(100)
        scope.launch {
            while (true) {
                delay(untilOverdue(interval))
                if (untilOverdue(interval) <= 0 && !ping(interval)) break
            }
        }
    }

    private fun untilOverdue(interval: Long): Long = minOf(sentAt, receivedAt) + (interval * QUIET_INTERVALS).toLong() - now()

    /** Returns false if nothing arrived in time, which aborts the connection. */
    private suspend fun ping(interval: Long): Boolean {
        send("ping", fields("id" to ++lastId))
        val before = framesRead
        delay(interval.coerceIn(PONG_TIMEOUT_MS / 2, PONG_TIMEOUT_MS))
        val isAnswered = framesRead != before
        if (!isAnswered) abort(HubbubException("timeout", "the server did not respond to a heartbeat", true))
        return isAnswered
    }

    fun send(type: String, body: JsonObject) {
        sentAt = now()
        webSocket.send(fields(type to body).toString())
    }

    /** Sends a request. [handle] gets the outcome before the next frame is read, and its result or error is this function's. */
    suspend fun <T> call(type: String, body: JsonObject, handle: (Result<JsonElement>) -> T): T {
        if (isClosed) throw offline("the connection was lost")
        val id = ++lastId
        // Null if a 0.6.0 node has refused the field `totals`. It sends single reactions without it.
        val outcome = CompletableDeferred<Result<T>?>()
        pending[id] = { response ->
            try {
                val refusesTotals = "totals" in body && (response.exceptionOrNull() as? HubbubException)?.code == "bad_request"
                outcome.complete(if (refusesTotals) null else Result.success(handle(response)))
            } catch (error: HubbubException) {
                outcome.complete(Result.failure(error))
            }
        }
        if (type == "subscribe") subscribeId = id
        send(type, JsonObject(fields("id" to id) + body))
        if (withTimeoutOrNull(RESPONSE_TIMEOUT_MS) { outcome.join() } == null) {
            abort(HubbubException("timeout", "no response to the $type request", true))
        }
        val result = outcome.await() ?: return call(type, JsonObject(body - "totals"), handle)
        return result.getOrThrow()
    }

    /** Passes each frame that is not a response to [onFrame], and throws the reason when the connection ends. */
    suspend fun read(onFrame: (String, JsonElement) -> Unit): Nothing {
        while (true) {
            val text = incoming.receive()
            framesRead++
            receivedAt = now()
            retryAfterMs = null
            try {
                for ((type, body) in (json.parseToJsonElement(text) as? JsonObject).orEmpty()) {
                    if (type == "event" || type == "events" || type == "history") stableAt = Long.MIN_VALUE
                    if (type == "heartbeat") send("heartbeat", JsonObject(emptyMap()))
                    if (!respond(type, body)) onFrame(type, body)
                }
            } catch (_: IllegalArgumentException) {
                throw badResponse()
            }
            // A stream of frames must not starve heartbeats and requests.
            yield()
        }
    }

    /** Ends the connection without a closing handshake, which a dead peer would not answer. */
    fun abort(reason: HubbubException) {
        incoming.close(reason)
        webSocket.cancel()
    }

    /** Releases the socket and fails the requests in flight. */
    fun close() {
        isClosed = true
        incoming.cancel()
        if (isEstablished) webSocket.close(1000, null) else webSocket.cancel()
        for (id in pending.keys.toList()) complete(id, Result.failure(offline("the connection was lost")))
    }

    private fun respond(type: String, body: JsonElement): Boolean {
        when (type) {
            "ok", "history", "messages", "viewer_page", "rpc" -> {
                val id = body.decode<Reply>().id
                if (id != subscribeId) complete(id, Result.success(body))
            }
            "snapshot" -> subscribeId?.let { complete(it, Result.success(body)) }
            // An anonymous connection gets no `ready`, so only this response to `subscribe` shows that the server is old.
            "subscribed" -> throw serverTooOld()
            "error" -> {
                val error = body.decode<ErrorFrame>().toException()
                retryAfterMs = error.retryAfterMs
                val id = body.decode<Reply>().id
                // The user is in too many rooms. The close code that follows does not say so.
                if (!isEstablished && id == 0 && error.code == "too_long") throw error
                // It concerns a frame that has no response.
                if (isEstablished && id == 0) return false
                complete(id, Result.failure(error))
            }
            else -> return false
        }
        return true
    }

    /** If the handler cannot decode the response, the request stays pending and [close] fails it. */
    private fun complete(id: Int, response: Result<JsonElement>) {
        pending[id]?.invoke(response)
        pending.remove(id)
    }
}

internal fun serverTooOld(): HubbubException = HubbubException("protocol_error", "the server is too old; upgrade it to 0.6.0 or later")

private fun closeError(code: Int): HubbubException = when (code) {
    4100 -> HubbubException("bad_request", "the server refused the connection's first request")
    4101 -> HubbubException("token_expired", "the server refused the token", true)
    4102 -> HubbubException("login_revoked", "this device was signed out; sign in again")
    1009 -> HubbubException("too_long", "a request exceeds the server's size limit")
    1002, 1003, 1007, 1008, in 4103..4199 -> HubbubException("protocol_error", "the server closed the connection with code $code")
    else -> offline("the server closed the connection with code $code")
}
