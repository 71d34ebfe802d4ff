// The reconnect loop: failover between addresses, back-off and token renewal.

package hubbub

import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull
import okhttp3.HttpUrl
import okhttp3.OkHttpClient

/** Grows with each failed attempt, so that a slow network can still connect. */
private const val HANDSHAKE_TIMEOUT_MS = 10_000L
private const val RENEWAL_CHECK_MS = 10_000L

/** Keeps one socket open for [session]. */
internal class Connection(
    private val addresses: Addresses,
    private val http: OkHttpClient,
    private val authenticator: Authenticator,
    private val session: Session,
    private val now: () -> Long,
) {
    private val wake = Channel<Unit>(Channel.CONFLATED)
    private var socket: Socket? = null
    private var isMoving = false
    private var urgentCalls = 0

    val address: HttpUrl get() = addresses.current

    private val isIdle: Boolean get() = session.isAnonymous && session.subscriptions.isEmpty

    /** Throws the first permanent error. */
    suspend fun run(): Nothing {
        while (true) {
            if (isIdle) {
                session.state.value = ConnectionState.Idle
                session.subscriptions.awaitAny()
                session.state.value = ConnectionState.Connecting()
                addresses.restart()
            }
            val resumeToken = authenticator.resumeToken()
            val error = attempt(resumeToken)
            val ended = socket
            socket = null
            if (error.code == "token_expired") {
                authenticator.invalidate()
                authenticator.resume.refused()
                // An older node refuses every resume token, which is no failure.
                if (resumeToken != null && ended?.isEstablished != true) continue
            }
            if (error.code == "login_revoked") authenticator.forget()
            if (!error.temporary) throw error
            if (!isIdle) pause(error, ended)
        }
    }

    fun reconnectNow() {
        addresses.restart()
        socket?.abort(offline("the application asked to reconnect"))
        wake.trySend(Unit)
    }

    /** Runs a call of the application, which ends the delay that a node asked for with `reconnect`. */
    suspend fun <T> urgent(block: suspend () -> T): T {
        urgentCalls++
        if (isMoving) wake.trySend(Unit)
        try {
            return block()
        } finally {
            urgentCalls--
        }
    }

    private suspend fun attempt(resumeToken: String?): HubbubException = try {
        val token = resumeToken ?: authenticator.accessToken(address)
        wake.tryReceive()
        coroutineScope {
            val opened = Socket(this, http, address, HANDSHAKE_TIMEOUT_MS * minOf(addresses.failures + 1, 3), now)
            socket = opened
            launch { renewResumeToken(opened) }
            session.serve(opened, token, authenticator.device)
        }
    } catch (error: HubbubException) {
        error
    }

    private suspend fun renewResumeToken(socket: Socket) {
        if (socket.level.await() < RESUME_LEVEL) return
        val tokens = authenticator.resume
        while (true) {
            tokens.due()?.let { token -> socket.call("rpc", token.toRenewal()) { tokens.answered(token, it) } }
            delay(RENEWAL_CHECK_MS)
        }
    }

    private suspend fun pause(error: HubbubException, ended: Socket?) {
        session.state.value = ConnectionState.Connecting(error)
        val retryAfterMs = error.retryAfterMs ?: ended?.retryAfterMs ?: 0
        val wasServed = ended?.isEstablished == true
        if (wasServed && error.code == "draining") return move(retryAfterMs)
        session.report(Notice.Retrying(error))
        sleep(if (wasServed) addresses.lost(error, retryAfterMs) else addresses.failed(error, retryAfterMs))
    }

    private suspend fun move(delayMs: Long) {
        val leastMs = addresses.moved()
        sleep(leastMs)
        isMoving = true
        if (urgentCalls == 0 && session.outbox.isEmpty) sleep(delayMs - leastMs)
        isMoving = false
    }

    private suspend fun sleep(ms: Long) {
        withTimeoutOrNull(ms) { wake.receive() }
    }
}
