// The public client: checks arguments, and moves each call onto the client's own dispatcher.

package hubbub

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Job
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.async
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.SharedFlow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asSharedFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.launch
import kotlinx.coroutines.sync.Mutex
import kotlinx.coroutines.sync.withLock
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import okhttp3.Dispatcher
import okhttp3.HttpUrl
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import okhttp3.OkHttpClient
import java.io.Closeable
import java.io.InputStream
import java.util.concurrent.Executors
import java.util.concurrent.TimeUnit

/**
 * A realtime connection to Hubbub for one user, or for an anonymous viewer. It reconnects by itself, and may be called from any thread.
 *
 * Suspending functions wait while the client is offline and retry temporary errors; wrap them in `withTimeout` to limit that. They throw
 * [HubbubException] for a permanent error or a closed client, and [IllegalArgumentException] for an invalid argument.
 */
public class HubbubClient internal constructor(
    parent: CoroutineScope,
    urls: List<String>,
    credentials: Credentials,
    http: OkHttpClient,
    resumeFrom: Positions?,
    private val timing: Timing,
) : Closeable {
    /**
     * Starts to connect.
     *
     * @param scope The client is a child of this scope: cancelling the scope closes it, and the scope completes only after [close].
     * @param urls The HTTP base URLs of one or more nodes, which are tried in a random order.
     * @param credentials How to sign in.
     * @param http The application's HTTP client, which is never shut down. Without one, all clients share a default.
     * @param resumeFrom The result of an earlier client's [positions], for the same user. Without it, [messages] starts with the
     *   messages that are posted after the first connection.
     */
    public constructor(
        scope: CoroutineScope,
        urls: List<String>,
        credentials: Credentials,
        http: OkHttpClient? = null,
        resumeFrom: Positions? = null,
    ) : this(scope, urls, credentials, http ?: defaultHttp, resumeFrom, Timing())

    private val session = Session(
        credentials is Credentials.Anonymous,
        resumeFrom.takeIf { credentials !is Credentials.Anonymous },
        timing,
        (credentials as? Credentials.Token)?.provider,
    )
    private val authenticator = Authenticator(credentials, http, timing)
    private val connection = Connection(Addresses(parseUrls(urls), timing.now), http, authenticator, session, timing.now)
    private val rest = Rest(connection, authenticator)
    private val push = Push(rest, session)
    private val job = SupervisorJob(parent.coroutineContext[Job])
    private val scope = CoroutineScope(parent.coroutineContext + job + timing.serial)
    private val collecting = Mutex()

    @Volatile
    private var failure: HubbubException? = null

    /** The state of the connection. */
    public val state: StateFlow<ConnectionState> = session.state.asStateFlow()

    /** Typing, read markers and other notices. A collector gets those after it started, and skips the oldest if it is 1,024 behind. */
    public val notices: SharedFlow<Notice> = session.notices.asSharedFlow()

    /** The pins, reaction totals and viewer count of each subscribed room, by its ID. */
    public val views: StateFlow<Map<String, RoomView>> = session.views.all.asStateFlow()

    /** The backend's signals, and floating reactions. They are buffered like [notices], and never replayed. */
    public val signals: SharedFlow<RoomSignal> = session.signals.asSharedFlow()

    /** What members' other connections send with [signal]. They are buffered like [notices], and never replayed. */
    public val memberSignals: SharedFlow<MemberSignal> = session.memberSignals.asSharedFlow()

    /** The server's refusals of frames that have no response, such as a [signal]. They are buffered like [notices]. */
    public val refusals: SharedFlow<HubbubException> = session.refusals.asSharedFlow()

    /**
     * The new messages of the user's rooms and of subscribed rooms, including the user's own: each once, and in order within its room.
     *
     * A late or slow collector misses nothing, because what does not fit in memory is fetched when it is needed. The collector may call
     * any function of the client. A second collector waits for the first to end, and continues with the next message.
     * The flow completes after [close], and throws [HubbubException] if the client stops by itself.
     */
    public val messages: Flow<Message> = deliveries(changes = false).map { (it as RoomEvent.Posted).message }

    /**
     * Like [messages], with the messages and also their edits, deletions and reactions.
     * A client uses either this or [messages]. Collecting the other one throws [IllegalStateException].
     * In a room that the user only subscribes to, reactions arrive as totals in [views] instead; see [SubscribeOptions.reactionEvents].
     */
    public val events: Flow<RoomEvent> = deliveries(changes = true)

    init {
        job.invokeOnCompletion {
            session.state.value = ConnectionState.Closed(failure)
            session.arrivals.close()
        }
        scope.launch { push.reportAttention() }
        scope.launch {
            try {
                connection.run()
            } catch (error: HubbubException) {
                failure = error
            } finally {
                job.cancel()
            }
        }
    }

    /** Waits for the first connection and returns the user's ID. Throws if signing in fails, for example with `wrong_password`. */
    public suspend fun awaitUser(): String {
        requireUser()
        state.first { session.user != null || it is ConnectionState.Closed }
        return session.user ?: throw closedError()
    }

    /**
     * Posts a message and returns its `seq` once the server has stored it. Retries never duplicate it, and a room's messages are stored
     * in the order of the calls. Cancelling the call withdraws the message, unless it was already transmitted.
     *
     * @param room The room's ID.
     * @param text Markdown text of at most 16 KiB. It may be empty if there is [custom] data.
     * @param reply The `seq` of the message to answer.
     * @param thread The `seq` of the first message of the thread to post in.
     * @param custom Application-defined data of at most 4 KiB and 8 levels.
     */
    public suspend fun send(room: String, text: String, reply: Long? = null, thread: Long? = null, custom: JsonObject? = null): Long =
        send(room, text, reply, thread, custom, emptyList())

    /** Sends a message with [attachments], which are results of [upload] for this room. */
    public suspend fun send(
        room: String,
        text: String,
        reply: Long? = null,
        thread: Long? = null,
        custom: JsonObject? = null,
        attachments: List<Attachment>,
    ): Long {
        require((reply ?: 1) > 0 && (thread ?: 1) > 0) { "reply and thread must be the seq of a message" }
        if (custom != null) checkReadable(custom, CUSTOM_DEPTH_MAX)
        val root = thread?.let { fields("root" to it) }
        val files = JsonArray(attachments.map { it.toJson() }).takeIf { it.isNotEmpty() }
        return submit(room, "post", fields("text" to text, "reply" to reply, "thread" to root, "custom" to custom, "attachments" to files))
    }

    /** Replaces the text of the user's message whose `seq` is [target]. It is queued, retried and cancelled like [send]. */
    public suspend fun edit(room: String, target: Long, text: String) {
        submit(room, "edit", fields("target" to checkedTarget(target), "text" to text))
    }

    /** Deletes a message, in order with [send] and [edit]. Only a moderator may delete another user's message or give a [reason]. */
    public suspend fun delete(room: String, target: Long, reason: String? = null) {
        submit(room, "delete", fields("target" to checkedTarget(target), "reason" to reason))
    }

    /** Adds the user's reaction to a message, or removes it if [on] is false, in order with [send] and [edit]. */
    public suspend fun react(room: String, target: Long, emoji: String, on: Boolean = true) {
        submit(room, "react", fields("target" to checkedTarget(target), "emoji" to emoji, "on" to on))
    }

    /**
     * Uploads a file to attach with [send]. It resumes after a temporary error, and throws that error after nine attempts without progress.
     *
     * @param room The room's ID.
     * @param name The file's name.
     * @param content Is read once on `Dispatchers.IO`, and not closed. If it fails or ends early, this throws an `IOException`.
     * @param size The number of bytes to read.
     * @param contentType A hint: the server detects the type from the content.
     * @param onProgress Gets the number of bytes stored, after each MiB. It runs on the client's dispatcher and must not block.
     */
    public suspend fun upload(
        room: String,
        name: String,
        content: InputStream,
        size: Long,
        contentType: String = "application/octet-stream",
        onProgress: (Long) -> Unit = {},
    ): Attachment {
        val id = roomId(room)
        require(size >= 0) { "size must not be negative" }
        require(name.length + contentType.length <= METADATA_LENGTH_MAX) { "name or contentType is too long" }
        awaitUser()
        return call { Upload(rest, timing, content, size).run(id, name, contentType, onProgress) }
    }

    /**
     * Returns the latest messages of a room, or older ones.
     *
     * @param room The room's ID.
     * @param before Only messages below this position, usually [HistoryPage.before] of the previous page.
     * @param limit The number of messages, from 1 to 200.
     */
    public suspend fun history(room: String, before: Long? = null, limit: Int = 50): HistoryPage {
        val id = roomId(room)
        require(limit in 1..PAGE_SIZE) { "limit must be from 1 to $PAGE_SIZE" }
        require(before == null || before > 0) { "before must be positive" }
        return call { session.history(id, before, limit) }
    }

    /** Returns up to [limit] (at most 200) of those who have reacted to a message, or did with [emoji], from [ReactorPage.cursor] on. */
    public suspend fun reactors(room: String, target: Long, emoji: String? = null, cursor: String? = null, limit: Int = 50): ReactorPage {
        val path = "/v1/rooms/${roomId(room)}/messages/${checkedTarget(target)}/reactions"
        require(limit in 1..PAGE_SIZE) { "limit must be from 1 to $PAGE_SIZE" }
        awaitUser()
        return call { readReactors(rest, path, emoji, cursor, limit) }
    }

    /**
     * Returns a page of the user's rooms by recent activity, with their last messages and unread counts.
     *
     * @param cursor [InboxPage.cursor] of the previous page.
     * @param limit The number of rooms, from 1 to 200.
     * @param unread Whether to list only rooms with unread messages.
     */
    public suspend fun inbox(cursor: String? = null, limit: Int = 50, unread: Boolean = false): InboxPage {
        require(limit in 1..PAGE_SIZE) { "limit must be from 1 to $PAGE_SIZE" }
        awaitUser()
        val query = mapOf("cursor" to cursor.orEmpty(), "limit" to "$limit", "unread" to "$unread")
        return call { readInbox(rest, query) }
    }

    /** Moves the user's read marker forward to [message], on all their devices. */
    public suspend fun markRead(message: Message) {
        requireUser()
        call { session.markRead(message) }
    }

    /** Reports that the user is typing in [room], or has stopped. Call it on every keystroke: it is throttled, and skipped offline. */
    public fun typing(room: String, on: Boolean = true) {
        val id = roomId(room)
        requireUser()
        scope.launch { session.typing(id, on) }
    }

    /**
     * Sends a signal to the room's other connections without storing it. Signals to one room keep the order of the calls.
     * While offline, nothing is sent and the result is false. If the server refuses it, [refusals] emits the error.
     *
     * @param room The room's ID.
     * @param kind The application's name for the signal, of at most 80 bytes.
     * @param data Any text. With [kind], it may take 4 KiB.
     */
    public fun signal(room: String, kind: String, data: String = ""): Boolean {
        val id = roomId(room)
        requireUser()
        require((kind + data).encodeToByteArray().size <= SIGNAL_BYTES_MAX) { "kind and data must not exceed 4 KiB together" }
        if (!session.isConnected) return false
        scope.launch { session.signal(id, kind, data) }
        return true
    }

    /**
     * Shows reactions without storing them. Add up the user's taps, and call it at most every 500 ms.
     * It makes one attempt, and returns false if the client is offline or the server is busy or limits the rate.
     *
     * @param room The room's ID.
     * @param counts The number of taps by emoji, at most 10 in all.
     */
    public suspend fun sendFloatingReactions(room: String, counts: Map<String, Int>): Boolean {
        val id = roomId(room)
        requireUser()
        val data = fields("counts" to JsonObject(counts.mapValues { JsonPrimitive(it.value) })).toString()
        require(data.length <= FLOATING_LENGTH_MAX) { "counts must hold at most 10 emoji" }
        return call { session.sendFloatingReactions(id, data) }
    }

    /**
     * Views an open room without joining it, and returns its recent messages. Later ones arrive in [messages], also across reconnects.
     *
     * @param room The room's ID. Pass either this or [name].
     * @param name The room's `external_id`.
     * @param token Returns a viewer token. It is called again before the last one expires.
     */
    public suspend fun subscribe(room: String? = null, name: String? = null, token: (suspend () -> String)? = null): HistoryPage =
        subscribe(SubscribeOptions(room, name), token)

    /** Views an open room in the same way, with more [options]. */
    public suspend fun subscribe(options: SubscribeOptions, token: (suspend () -> String)? = null): HistoryPage {
        require((options.room == null) != (options.name == null)) { "pass either room or name" }
        require(options.workspace == null || options.name != null) { "workspace needs name" }
        val name = options.name?.let { listOfNotNull(options.workspace, it).joinToString("\n") }
        require(name.orEmpty().length <= NAME_LENGTH_MAX) { "name is too long" }
        val subscription = Subscription(options.room?.let(::roomId), name, options.reactionEvents, token)
        return call { session.subscriptions.add(subscription) }
    }

    /** Stops viewing [room]. Its messages that have already arrived stay in [messages]. */
    public suspend fun unsubscribe(room: String) {
        val id = roomId(room)
        call { session.subscriptions.remove(id) }
    }

    /**
     * Sends the user's pushes to this device until [signOut], and returns the subscription's ID.
     * Call it after each sign-in and whenever the token changes.
     *
     * @param token The device's token from the push service.
     * @param provider `fcm` or `apns`.
     * @param dataOnly For `fcm`: the app displays its pushes itself, and a phone that was offline gets up to 100 instead of the last.
     */
    public suspend fun registerPush(token: String, provider: String = "fcm", dataOnly: Boolean = false): String {
        awaitUser()
        return call { push.register(provider, token, dataOnly) }
    }

    /** Stops pushes without signing out. [subscription] is the result of [registerPush]. */
    public suspend fun unregisterPush(subscription: String) {
        require(SUBSCRIPTION_PATTERN.matches(subscription)) { "subscription must be the result of registerPush" }
        awaitUser()
        call { push.unregister(subscription) }
    }

    /** Reports whether the user is looking at the chat, which holds back their pushes. The client repeats the report while connected. */
    public fun reportAttention(active: Boolean) {
        requireUser()
        push.attention.value = active
    }

    /**
     * Calls any JSON route of the REST API as the user, and returns the response's body if it has one.
     * It replaces an expired token, but does not retry otherwise, so it also throws temporary errors.
     *
     * @param method `GET`, `POST`, `PUT`, `PATCH` or `DELETE`.
     * @param path A percent-encoded path, such as `/v1/me`.
     * @param body The request's body.
     * @param query The query parameters, not encoded.
     */
    public suspend fun request(
        method: String,
        path: String,
        body: JsonObject? = null,
        query: Map<String, String> = emptyMap(),
    ): JsonElement? {
        require(method in METHODS) { "method must be one of $METHODS" }
        require(path.startsWith("/v1/") && '?' !in path) { "path must start with /v1/; pass its parameters as query" }
        awaitUser()
        return call { rest.request(method, path, body, query) }
    }

    /**
     * Returns how far [messages] or [events] has been collected in the user's rooms, including the item that the collector is handling.
     * It is null before the first connection, unless the client was given positions.
     */
    public fun positions(): Positions? = session.delivery.positions()

    /**
     * Returns what has changed in [positions] since the last call, at a cost that does not grow with the rooms.
     * The first call returns all rooms. The result is null as long as that of [positions] is.
     */
    public fun takePositionChanges(): PositionChanges? = session.delivery.takePositionChanges()

    /** Replaces the connection at once and resets the back-off. Call it when the device's network changes. */
    public fun reconnectNow() {
        scope.launch { connection.reconnectNow() }
    }

    /**
     * Closes the client, ends its login and pushes, and clears the [LoginStore]. If it throws, the login is still valid; call it again.
     * It may ask a [Credentials.Token] provider for a token, so call it before the application's own sign-out.
     */
    public suspend fun signOut() {
        job.cancelAndJoin()
        withContext(timing.serial) { connection.signOut() }
    }

    /** Disconnects permanently. Unfinished calls throw [HubbubException] with the code `closed`. The login stays valid. */
    override fun close() {
        job.cancel()
    }

    private suspend fun submit(room: String, type: String, content: JsonObject): Long {
        val id = roomId(room)
        requireUser()
        if (content.toString().encodeToByteArray().size > CONTENT_BYTES_MAX) throw HubbubException("too_long", "the message is too large")
        return call { session.send(id, type, content) }
    }

    private fun deliveries(changes: Boolean): Flow<RoomEvent> = flow {
        session.delivery.select(changes)
        collecting.withLock {
            fetchIfDue()
            do {
                while (true) {
                    currentCoroutineContext().ensureActive()
                    val event = session.delivery.poll() ?: break
                    fetchIfDue()
                    emit(event)
                }
            } while (session.arrivals.receiveCatching().isSuccess)
        }
        failure?.let { throw it }
    }

    private fun fetchIfDue() {
        if (session.delivery.canFetch()) scope.launch { session.pump() }
    }

    /** Runs [block] on the serial dispatcher, in the order of the calls, until it ends or either the caller or the client is cancelled. */
    private suspend fun <T> call(block: suspend () -> T): T {
        currentCoroutineContext().ensureActive()
        val work = scope.async { connection.urgent(block) }
        try {
            return work.await()
        } catch (_: CancellationException) {
            currentCoroutineContext().ensureActive()
            throw closedError()
        } finally {
            work.cancel()
        }
    }

    private fun closedError(): HubbubException = failure ?: HubbubException("closed", "the client is closed")

    private fun requireUser() {
        if (session.isAnonymous) throw HubbubException("unauthenticated", "an anonymous client can only view open rooms")
    }
}

/** The protocol's 64 KiB for a frame, less the other fields of `post`. The server closes the connection over a larger frame. */
private const val CONTENT_BYTES_MAX = 65_536 - 256

private const val SIGNAL_BYTES_MAX = 4_096

/** Far more than 10 emoji need, and far less than a frame. */
private const val FLOATING_LENGTH_MAX = 1_024

/** The server's 32 levels for a frame, less the two around `custom`. */
private const val CUSTOM_DEPTH_MAX = 30

/** Keeps an upload's headers within what proxies accept. */
private const val METADATA_LENGTH_MAX = 1_024

private val METHODS = listOf("GET", "POST", "PUT", "PATCH", "DELETE")
private val SUBSCRIPTION_PATTERN = Regex("[A-Za-z0-9_-]+")
private val JSON_LITERAL = Regex("null|true|false|-?(0|[1-9][0-9]*)([.][0-9]+)?([eE][+-]?[0-9]+)?")
private val UUID_PATTERN = Regex("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")

/** Its threads are daemons, so that a program exits when its last client is closed. Every client's socket counts as a request. */
private val defaultHttp: OkHttpClient by lazy {
    val threads = Executors.newCachedThreadPool { Thread(it, "hubbub-http").apply { isDaemon = true } }
    val dispatcher = Dispatcher(threads)
    dispatcher.maxRequests = Int.MAX_VALUE
    dispatcher.maxRequestsPerHost = Int.MAX_VALUE
    OkHttpClient.Builder().dispatcher(dispatcher).readTimeout(LOGIN_TIMEOUT_MS, TimeUnit.MILLISECONDS).build()
}

/** The server cannot read the `id` of a frame that is too deep or not JSON, so the request would be repeated for ever. */
private fun checkReadable(value: JsonElement, levels: Int) {
    if (value is JsonPrimitive) {
        require(value.isString || JSON_LITERAL.matches(value.content)) { "custom holds a value that is not JSON, such as NaN" }
        return
    }
    if (levels == 0) throw HubbubException("bad_request", "custom is nested too deeply")
    val children: Collection<JsonElement> = if (value is JsonObject) value.values else value as JsonArray
    for (child in children) checkReadable(child, levels - 1)
}

internal fun checkedId(id: String, name: String): String =
    id.lowercase().also { require(UUID_PATTERN.matches(it)) { "$name must be a UUID" } }

private fun roomId(room: String): String = checkedId(room, "room")

private fun checkedTarget(target: Long): Long = target.also { require(it > 0) { "target must be the seq of a message" } }

private fun parseUrls(urls: List<String>): List<HttpUrl> {
    require(urls.isNotEmpty()) { "urls must not be empty" }
    return urls.map { requireNotNull(it.toHttpUrlOrNull()) { "each URL must start with http:// or https:// and name a host" } }
}
