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
private const val OPEN_TIMEOUT_MS = 10_000L

/** How long an open socket may take to become ready. A busy node queues a `hello` for up to 8 s, and then syncs its rooms. */
private const val READY_TIMEOUT_MS = 20_000L

/** Above the server's own deadline of 70 s. */
private const val READY_TIMEOUT_MAX_MS = 80_000L
private const val RENEWAL_CHECK_MS = 10_000L

/** How often in a row a refused access token from a provider is replaced before the client stops. */
private const val TOKEN_RENEWALS_MAX = 2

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
    private var tokenRefusals = 0
    private var readyMs = READY_TIMEOUT_MS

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
            if (ended?.isEstablished == true) {
                readyMs = READY_TIMEOUT_MS
                tokenRefusals = 0
            } else if (ended?.hasOpened == true && error.code == "timeout") {
                // The initial sync of a user in many rooms can take longer.
                readyMs = minOf(2 * readyMs, READY_TIMEOUT_MAX_MS)
            }
            if (error.code == "token_expired") {
                authenticator.invalidate()
                authenticator.resume.refused()
                // A refused resume token is no failure: the next attempt uses an access token.
                if (resumeToken != null && ended?.isEstablished != true) continue
                if (authenticator.hasProvider && ++tokenRefusals > TOKEN_RENEWALS_MAX) {
                    throw HubbubException("unauthenticated", "the server refuses the token provider's access tokens", cause = error)
                }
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

    /** Makes one attempt. After a temporary error, the next attempt goes to another node. */
    suspend fun signOut() {
        try {
            authenticator.signOut(address)
        } catch (error: HubbubException) {
            if (error.temporary) addresses.failed(error, 0)
            throw error
        }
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
            val opened = Socket(this, http, address, OPEN_TIMEOUT_MS * minOf(addresses.failures + 1, 3), readyMs, now)
            socket = opened
            launch { renewResumeToken(opened) }
            session.serve(opened, token, authenticator.device)
        }
    } catch (error: HubbubException) {
        error
    }

    private suspend fun renewResumeToken(socket: Socket) {
        socket.signedIn.await()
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
        sleep(if (wasServed) addresses.lost(error, retryAfterMs, ended.wasUseful) else addresses.failed(error, retryAfterMs))
    }

    private suspend fun move(delayMs: Long) {
        val leastMs = addresses.moved(session.namedNode)
        session.namedNode = null
        sleep(leastMs)
        isMoving = true
        if (urgentCalls == 0 && session.outbox.isEmpty) sleep(delayMs - leastMs)
        isMoving = false
    }

    private suspend fun sleep(ms: Long) {
        withTimeoutOrNull(ms) { wake.receive() }
    }
}
