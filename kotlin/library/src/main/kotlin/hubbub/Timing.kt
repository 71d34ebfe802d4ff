// Threads, time and retry delays.

package hubbub

import kotlinx.coroutines.CoroutineDispatcher
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.delay
import kotlinx.coroutines.withTimeoutOrNull
import kotlin.random.Random

/** The time allowed for a token request or one of the application's callbacks. */
internal const val CALL_TIMEOUT_MS = 10_000L

/** Keeps a frame below the size at which the server closes the connection, even if every character is escaped. */
private const val TOKEN_LENGTH_MAX = 8_192

/**
 * The client's dispatchers and clock, which tests replace.
 *
 * @property serial Runs one task at a time, in order. All mutable state outside [Delivery] is confined to it.
 * @property now Monotonic milliseconds.
 */
internal class Timing(
    val serial: CoroutineDispatcher = Dispatchers.Default.limitedParallelism(1),
    private val io: CoroutineDispatcher = Dispatchers.IO,
    val now: () -> Long = { System.nanoTime() / 1_000_000 },
) {
    /** Runs blocking I/O. It has no parent job, so a read that hangs does not keep the client from closing. */
    suspend fun <T> blocking(block: () -> T): T = CoroutineScope(io).async { block() }.await()

    /** Runs application code, and turns its failures into temporary errors. It has no parent job, so it times out even if it blocks. */
    suspend fun <T> callback(name: String, block: suspend () -> T): T {
        val work = CoroutineScope(io).async { runCatching { block() } }
        try {
            val result = withTimeoutOrNull(CALL_TIMEOUT_MS) { work.await() } ?: throw HubbubException("timeout", "$name timed out", true)
            return result.getOrElse { throw HubbubException("callback_failed", "$name failed", true, cause = it) }
        } finally {
            work.cancel()
        }
    }

    /** Like [callback], for a token that is sent in a frame. */
    suspend fun token(name: String, provider: suspend () -> String): String {
        val token = callback(name, provider).trim()
        if (token.length > TOKEN_LENGTH_MAX) throw HubbubException("callback_failed", "$name returned a token that is too long", true)
        return token
    }
}

/** Repeats an idempotent request until it succeeds or fails permanently. */
internal suspend fun <T> retrying(attempt: suspend () -> T): T {
    var failures = 0
    while (true) {
        try {
            return attempt()
        } catch (error: HubbubException) {
            if (!error.temporary) throw error
            delay(requestDelay(failures++, error))
        }
    }
}

/** The delay before a request is repeated after [failures] earlier retries. */
internal fun requestDelay(failures: Int, error: HubbubException? = null): Long =
    maxOf(backoff(200, 10_000, failures), error?.retryAfterMs ?: 0)

/** Doubles [firstMs] for each step up to [maxMs], with jitter. */
internal fun backoff(firstMs: Long, maxMs: Long, step: Int): Long =
    (minOf(firstMs shl minOf(step, 16), maxMs) * Random.nextDouble(0.5, 1.5)).toLong()
