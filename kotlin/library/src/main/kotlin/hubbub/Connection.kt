// The reconnect loop: failover between addresses, back-off and token renewal.

package hubbub

import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.withTimeoutOrNull
import okhttp3.HttpUrl
import okhttp3.OkHttpClient

/** Grows with each round of failed attempts, so that a slow network can still connect. */
private const val HANDSHAKE_TIMEOUT_MS = 10_000L

/** Keeps one socket open for [session]. */
internal class Connection(
    private val addresses: List<HttpUrl>,
    private val http: OkHttpClient,
    private val authenticator: Authenticator,
    private val session: Session,
) {
    private val wake = Channel<Unit>(Channel.CONFLATED)
    private var socket: Socket? = null
    private var index = 0
    private var failures = 0
    private var isDraining = false

    val address: HttpUrl get() = addresses[index]

    /** How often every address has failed since the last connection. */
    private val round: Int get() = failures / addresses.size
    private val isIdle: Boolean get() = session.isAnonymous && session.subscriptions.isEmpty

    /** Throws the first permanent error. */
    suspend fun run(): Nothing {
        while (true) {
            if (isIdle) {
                session.state.value = ConnectionState.Idle
                session.subscriptions.awaitAny()
                session.state.value = ConnectionState.Connecting()
                failures = 0
            }
            val error = attempt()
            val ended = socket
            socket = null
            if (ended?.isEstablished == true) failures = 0
            if (error.code == "token_expired") authenticator.invalidate()
            if (error.code == "login_revoked") authenticator.forget()
            if (!error.temporary) throw error
            if (!isIdle) pause(error, error.retryAfterMs ?: ended?.retryAfterMs ?: 0)
        }
    }

    fun reconnectNow() {
        failures = 0
        socket?.abort(offline("the application asked to reconnect"))
        wake.trySend(Unit)
    }

    /** A message to send outweighs the delay that a draining node asked for. */
    fun hurry() {
        if (isDraining) wake.trySend(Unit)
    }

    private suspend fun attempt(): HubbubException = try {
        val token = authenticator.accessToken(address)
        wake.tryReceive()
        coroutineScope {
            val opened = Socket(this, http, address, HANDSHAKE_TIMEOUT_MS * minOf(round + 1, 3))
            socket = opened
            session.serve(opened, token, authenticator.device)
        }
    } catch (error: HubbubException) {
        error
    }

    private suspend fun pause(error: HubbubException, retryAfterMs: Long) {
        session.state.value = ConnectionState.Connecting(error)
        session.report(Notice.Retrying(error))
        isDraining = error.code == "draining" && failures == 0
        if (!session.outbox.isEmpty) hurry()
        withTimeoutOrNull(maxOf(retryAfterMs, backoff(500, 30_000, round))) { wake.receive() }
        isDraining = false
        failures++
        index = (index + 1) % addresses.size
    }
}
