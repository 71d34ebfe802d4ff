// The choice of the next address and of the delay before it.

package hubbub

import okhttp3.HttpUrl.Companion.toHttpUrl
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertNotEquals
import kotlin.test.assertTrue

class AddressesTest {
    private val urls = List(4) { "http://node$it.invalid".toHttpUrl() }
    private var now = 0L
    private val addresses = Addresses(urls) { now }
    private val down = offline("down")

    @Test
    fun `clients start anywhere, and move from any address to any other`() {
        val moves = List(1_000) {
            val each = Addresses(urls) { now }
            val from = each.current
            assertEquals(0L, each.moved())
            from to each.current
        }
        assertEquals(urls.flatMap { from -> (urls - from).map { from to it } }.toSet(), moves.toSet())
    }

    @Test
    fun `a move goes to the named address only if it is another configured one`() {
        repeat(50) { turn ->
            val named = "http://node${turn * turn % 7}.invalid"
            val others = urls - addresses.current
            assertEquals(0L, addresses.moved(named))
            assertTrue(addresses.current in others.filter { it == named.toHttpUrl() }.ifEmpty { others })
        }
    }

    @Test
    fun `every failure doubles the delay, and every address gets its turn`() {
        val tried = listOf(500L, 1_000L, 2_000L, 4_000L, 8_000L, 16_000L, 30_000L, 30_000L).map { base ->
            assertTrue(addresses.failed(down, 0) in (base / 2)..(base * 3 / 2))
            addresses.current
        }
        assertEquals(listOf(urls.toSet(), urls.toSet()), tried.chunked(4).map { it.toSet() })
    }

    @Test
    fun `the first retry after a lost connection is quick, unless the last loss was recent`() {
        repeat(5) { addresses.failed(down, 0) }
        assertTrue(addresses.lost(down, 0) < QUICK_RETRY_MS)
        assertTrue(addresses.lost(down, 0) in 250L..750L)
        now += QUICK_RETRY_INTERVAL_MS
        assertTrue(addresses.lost(down, 0) < QUICK_RETRY_MS)
    }

    @Test
    fun `only a useful connection resets the back-off`() {
        assertTrue(addresses.lost(down, 0, wasUseful = false) < QUICK_RETRY_MS)
        for (base in listOf(500L, 1_000L, 2_000L, 4_000L, 8_000L, 16_000L, 30_000L)) {
            now += 60_000
            assertTrue(addresses.lost(down, 0, wasUseful = false) in (base / 2)..(base * 3 / 2))
        }
        now += 60_000
        assertTrue(addresses.lost(down, 0) < QUICK_RETRY_MS)
    }

    @Test
    fun `a refusal holds its address, and a rate limit holds all`() {
        val full = addresses.current
        assertTrue(addresses.failed(down, 60_000) <= 750)
        repeat(20) {
            addresses.moved()
            assertNotEquals(full, addresses.current)
        }
        assertTrue(addresses.failed(HubbubException("rate_limited", "", true), 20_000) in 20_000L..25_000L)
    }
}
