// Decides which node to connect to next, and when. Performs no I/O.

package hubbub

import okhttp3.HttpUrl
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import kotlin.random.Random

internal const val QUICK_RETRY_MS = 250L

/** A connection that is lost again within this time backs off like a failed attempt. */
internal const val QUICK_RETRY_INTERVAL_MS = 10_000L

/** Tries the addresses in a random order. [lost], [failed] and [moved] change [current], and return the milliseconds to wait. */
internal class Addresses(urls: List<HttpUrl>, private val now: () -> Long) {
    private val order = urls.distinct().shuffled().toMutableList()
    private val notBefore = HashMap<HttpUrl, Long>()
    private var lostAt: Long? = null
    private var fruitless = 0

    /** Failed attempts since the last connection. */
    var failures = 0
        private set

    val current: HttpUrl get() = order[0]

    /** A working connection has ended. Only a useful one resets the back-off. */
    fun lost(error: HubbubException, retryAfterMs: Long, wasUseful: Boolean = true): Long {
        fruitless = if (wasUseful) 0 else fruitless + 1
        val isRepeated = lostAt?.let { now() - it < QUICK_RETRY_INTERVAL_MS } == true
        lostAt = now()
        restart()
        failures = maxOf(fruitless - 2, 0)
        if (isRepeated || fruitless > 1) return failed(error, retryAfterMs)
        hold(error, retryAfterMs)
        return advance(Random.nextLong(QUICK_RETRY_MS))
    }

    fun failed(error: HubbubException, retryAfterMs: Long): Long {
        hold(error, retryAfterMs)
        return advance(backoff(500, 30_000, failures++))
    }

    /** The node has sent `reconnect`. The node that it [named] is next if it is one of the others. */
    fun moved(named: String? = null): Long {
        restart()
        val index = order.indexOfFirst { it == named?.toHttpUrlOrNull() }
        if (index > 0) order.add(1, order.removeAt(index))
        return advance(0)
    }

    /** Resets the back-off. */
    fun restart() {
        failures = 0
        order.subList(1, order.size).shuffle()
    }

    private fun hold(error: HubbubException, retryAfterMs: Long) {
        val until = now() + (retryAfterMs * Random.nextDouble(1.0, 1.25)).toLong()
        // A rate limit concerns the client, and any other refusal only the node.
        for (url in if (error.code == "rate_limited") order else listOf(current)) notBefore[url] = maxOf(until, notBefore[url] ?: until)
    }

    /** Chooses the address that has waited longest among those that can be tried first. */
    private fun advance(delayMs: Long): Long {
        order.add(order.removeAt(0))
        val time = now()
        val (chosen, waitMs) = order.map { it to maxOf((notBefore[it] ?: time) - time, delayMs) }.minBy { it.second }
        order.remove(chosen)
        order.add(0, chosen)
        return waitMs
    }
}
