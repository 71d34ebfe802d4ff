// The open rooms that the client views, and their restoration on each connection.

package hubbub

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.launch
import kotlinx.coroutines.sync.Mutex
import kotlinx.coroutines.sync.withLock
import kotlinx.serialization.json.JsonElement

/** Keeps a `subscribe` below the size at which the server closes the connection, even if every character is escaped. */
internal const val NAME_LENGTH_MAX = 1_024

/** A request to view a room. [room] is filled in by the first response if only [name] was given. */
internal class Subscription(var room: String?, val name: String?, val wantsReactions: Boolean, val tokenProvider: (suspend () -> String)?) {
    val recent = CompletableDeferred<HistoryPage>()

    /** The last viewer token that the server accepted. */
    var token: String? = null
}

/** Keeps the server's subscriptions equal to the application's. [onSubscribed] gets every accepted one that is still wanted. */
internal class Subscriptions(
    private val delivery: Delivery,
    private val timing: Timing,
    private val isAnonymous: Boolean,
    private val notify: (Notice) -> Unit,
    private val onSubscribed: (Socket, Subscribed, Page, Boolean) -> Unit,
    private val onEnded: (String) -> Unit,
) {
    private val all = MutableStateFlow(emptyList<Subscription>())
    private var socket: Socket? = null

    /** One request at a time: `snapshot` has no ID, and an anonymous connection may send nothing before its first one. */
    private val turn = Mutex()

    val isEmpty: Boolean get() = all.value.isEmpty()

    suspend fun awaitAny() {
        all.first { it.isNotEmpty() }
    }

    fun connected(socket: Socket) {
        this.socket = socket
        all.value.forEach(::start)
    }

    fun disconnected() {
        socket = null
    }

    suspend fun add(subscription: Subscription): HistoryPage {
        all.value += subscription
        start(subscription)
        try {
            return subscription.recent.await()
        } finally {
            if (!subscription.recent.isCompleted) drop { it === subscription }
        }
    }

    /** Makes one attempt to subscribe again from the room's cursor. A failure is thrown, and does not end the subscription. */
    suspend fun replay(socket: Socket, room: String) {
        request(socket, find(room) ?: return, isReplay = true)
    }

    /** The subscription to [room], if it has started. */
    fun find(room: String): Subscription? = all.value.find { it.room == room && it.recent.isCompleted }

    fun remove(room: String) {
        for (subscription in all.value) {
            if (subscription.room == room) subscription.recent.completeExceptionally(HubbubException("closed", "unsubscribe was called"))
        }
        drop { it.room == room }
        delivery.unsubscribed(room)
        release(room)
        onEnded(room)
    }

    /** Handles the end of a subscription that had started. */
    fun ended(room: String, reason: String) {
        drop { it.room == room && it.recent.isCompleted }
        delivery.unsubscribed(room)
        notify(Notice.Unsubscribed(room, reason))
        onEnded(room)
    }

    private fun drop(matches: (Subscription) -> Boolean) {
        all.value = all.value.filterNot(matches)
        if (isAnonymous && isEmpty) socket?.abort(offline("no subscription is left"))
    }

    private fun start(subscription: Subscription) {
        val socket = socket ?: return
        socket.scope.launch {
            var failures = 0
            while (subscription in all.value) {
                try {
                    return@launch request(socket, subscription, isReplay = false)
                } catch (error: HubbubException) {
                    notify(Notice.Retrying(error))
                    delay(requestDelay(failures++, error))
                }
            }
        }
    }

    /** Throws if the request must be repeated. */
    private suspend fun request(socket: Socket, subscription: Subscription, isReplay: Boolean) {
        val token = subscription.token ?: subscription.tokenProvider?.let { timing.token("the viewer token provider", it) }
        turn.withLock {
            val room = subscription.room
            val after = room?.takeIf { subscription.recent.isCompleted }?.let(delivery::cursor)
            val body = fields("room" to room, "name" to subscription.name.takeIf { room == null }, "token" to token, "after" to after)
            socket.call("subscribe", body) { response ->
                response.fold({ accepted(socket, subscription, token, it) }, { refused(subscription, it as HubbubException, isReplay) })
            }
        }
    }

    private fun accepted(socket: Socket, subscription: Subscription, token: String?, frame: JsonElement) {
        val page = frame.decode<Page>()
        if (subscription !in all.value) return release(page.room)
        onSubscribed(socket, frame.decode(), page, subscription.wantsReactions)
        subscription.room = page.room
        subscription.token = token
        drop { it !== subscription && it.room == page.room && it.recent.isCompleted }
        if (!subscription.recent.complete(page.toHistory())) notify(Notice.Authors(page.room, page.names))
    }

    private fun refused(subscription: Subscription, error: HubbubException, isReplay: Boolean) {
        val isTokenStale = subscription.token != null && (error.code == "token_expired" || error.code == "unauthenticated")
        if (isTokenStale) subscription.token = null
        if (error.temporary || isTokenStale || isReplay) throw error
        if (subscription !in all.value) return
        val wasStarted = !subscription.recent.completeExceptionally(error)
        if (wasStarted) ended(checkNotNull(subscription.room), error.code) else drop { it === subscription }
    }

    /** Ends the server's subscription, unless the application has asked for the room again. */
    private fun release(room: String) {
        val socket = socket ?: return
        socket.scope.launch {
            turn.withLock {
                val isWanted = all.value.any { it.room == room && it.recent.isCompleted }
                if (socket.isEstablished && !isWanted) socket.call("unsubscribe", fields("room" to room)) {}
            }
        }
    }
}
