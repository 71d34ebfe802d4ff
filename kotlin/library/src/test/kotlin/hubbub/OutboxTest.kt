// The order and idempotency of sends against a model of the server.

package hubbub

import kotlinx.serialization.json.JsonObject
import java.util.UUID
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertNull
import kotlin.test.assertSame
import kotlin.test.assertTrue

class OutboxTest {
    private val outbox = Outbox()
    private val outcomes = HashMap<String, Result<Long>>()

    private fun add(room: String, text: String) =
        Send(room, fields("text" to text)) { assertNull(outcomes.put(text, it), "$text was settled twice") }.also(outbox::add)

    @Test
    fun `stores each send once and in order under random faults`() {
        for (seed in 1..200) {
            val random = Random(seed)
            outcomes.clear()
            val sends = List(40) { add("room ${random.nextInt(12)}", "$it") }
            val refused = sends.filter { random.nextInt(8) == 0 }.toSet()
            val stored = ArrayList<Send>()
            val requests = HashMap<Send, JsonObject>()
            val inFlight = ArrayList<Send>()
            while (!outbox.isEmpty) {
                for (send in generateSequence { outbox.next { stored.size.toLong() } }) {
                    assertEquals(requests.getOrPut(send) { send.toRequest() }, send.toRequest(), "seed $seed")
                    inFlight.add(send)
                }
                assertTrue(inFlight.size <= SENDS_MAX, "seed $seed")
                val send = inFlight.removeAt(random.nextInt(inFlight.size))
                if (send !in refused && send !in stored && random.nextBoolean()) stored.add(send)
                if (random.nextInt(10) == 0) {
                    inFlight.clear()
                    outbox.disconnected()
                } else if (send in stored && random.nextBoolean()) {
                    repeat(2) { outbox.confirm(send.room, send.cmid, stored.indexOf(send).toLong()) }
                    assertNull(outbox.failed(send, HubbubException("expired_id", "")))
                } else {
                    outbox.failed(send, HubbubException("error", "", temporary = send !in refused))
                    outbox.release(send)
                }
            }
            assertEquals((sends - refused).groupBy { it.room }, stored.groupBy { it.room }, "seed $seed")
            assertEquals(sends.map(stored::indexOf), sends.indices.map { outcomes.getValue("$it").getOrDefault(-1L).toInt() }, "seed $seed")
        }
    }

    @Test
    fun `a temporary error delays only its own room`() {
        val (first, _, other) = listOf(add("a", "1"), add("a", "2"), add("b", "3"))
        assertSame(first, outbox.next { 0 })
        assertEquals(5_000, outbox.failed(first, HubbubException("rate_limited", "", true, 5_000)))
        assertSame(other, outbox.next { 0 })
        assertNull(outbox.next { 0 })
        outbox.release(first)
        assertSame(first, outbox.next { 0 })
    }

    @Test
    fun `only a send that was never transmitted can be withdrawn`() {
        val sends = listOf(add("a", "1"), add("a", "2"))
        outbox.next { 0 }
        sends.forEach(outbox::withdraw)
        outbox.confirm("a", sends[0].cmid, 2)
        assertEquals(setOf("1"), outcomes.keys)
        assertTrue(outbox.isEmpty)
    }

    @Test
    fun `a cmid is a version 7 UUID`() {
        val cmid = UUID.fromString(add("a", "1").cmid)
        assertEquals(7 to 2, cmid.version() to cmid.variant())
    }
}
