// Ordered delivery against a model of the server.

package hubbub

import kotlinx.serialization.json.JsonPrimitive
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertFalse
import kotlin.test.assertNotNull
import kotlin.test.assertNull
import kotlin.test.assertTrue

class DeliveryTest {
    private val logs = LinkedHashMap<String, RoomLog>()
    private var delivery = Delivery(null)
    private val busy = HubbubException("busy", "", true)

    private fun room(id: String, founder: String = ME) = RoomLog(id, founder).also { logs[id] = it }

    private fun connect(since: Long? = null, installation: String = "one"): Boolean {
        delivery.disconnected()
        return delivery.ready(Ready(ME, installation, 0, 30_000, logs.values.map { RoomHead(it.id, it.head) }), since)
    }

    private fun answer(fetch: Fetch, size: Int = PAGE_SIZE) {
        delivery.fetched(fetch, logs.getValue(fetch.room.id).page(fetch, size))
        delivery.release(fetch, null)
    }

    /** Collects and fetches until nothing is left. */
    private fun drain(size: Int = PAGE_SIZE): List<RoomEvent> {
        val messages = ArrayList<RoomEvent>()
        do {
            messages += generateSequence { delivery.poll() }
            delivery.nextFetch()?.let { answer(it, size) }
            messages += generateSequence { delivery.poll() }
        } while (delivery.canFetch())
        return messages
    }

    private fun drainSeqs(size: Int = PAGE_SIZE) = drain(size).map { it.seq }

    @Test
    fun `applying the changes gives the positions`() {
        for (seed in 1..50) {
            val random = Random(seed)
            logs.clear()
            var saved = mapOf("lost" to 3L)
            var installation = "one"
            delivery = Delivery(Positions(installation, saved))
            val rooms = List(3) { room("room $it") }
            connect()
            repeat(200) { step ->
                val log = rooms.random(random)
                when (random.nextInt(20)) {
                    in 0..7 -> delivery.event(log.post())
                    8 -> log.post()
                    9 -> delivery.event(log.setRole(listOf(null, "member").random(random)))
                    in 10..15 -> delivery.poll()
                    16, 17 -> delivery.nextFetch()?.let { answer(it) }
                    else -> {
                        if (random.nextInt(3) == 0) installation = "$step"
                        connect(installation = installation)
                    }
                }
                val changes = assertNotNull(delivery.takePositionChanges())
                saved = (saved + changes.rooms).mapNotNull { (id, seq) -> seq?.let { id to it } }.toMap()
                assertEquals(delivery.positions(), Positions(changes.installation, saved), "seed $seed")
            }
        }
    }

    @Test
    fun `a message changes only its room's position`() {
        val rooms = List(3) { room("room $it") }
        connect()
        assertEquals(3, delivery.takePositionChanges()?.rooms?.size)
        repeat(2) { delivery.event(rooms[1].post()) }
        delivery.poll()
        assertEquals(mapOf("room 1" to 2L), delivery.takePositionChanges()?.rooms)
    }

    @Test
    fun `delivers every message once and in order under random faults`() {
        for (seed in 1..200) {
            val random = Random(seed)
            logs.clear()
            delivery = Delivery(null)
            val rooms = List(6) { room("room $it").apply { repeat(3) { _ -> post() } } }
            val inFlight = ArrayList<Fetch>()
            val received = ArrayList<RoomEvent>()
            connect()
            repeat(400) {
                val log = rooms.random(random)
                when (random.nextInt(20)) {
                    in 0..4 -> delivery.event(log.post())
                    5 -> delivery.event(log.add(if (random.nextBoolean()) JsonPrimitive("erased") else fields("future" to 1)))
                    6, 7 -> log.post()
                    8 -> delivery.event(log.events.random(random))
                    9 -> delivery.behind(log.id, random.nextLong(log.head))
                    10, 11, 12 -> delivery.nextFetch()?.let(inFlight::add)
                    13, 14 -> inFlight.removeFirstOrNull()?.let { answer(it, random.nextInt(1, 5)) }
                    15 -> inFlight.removeLastOrNull()?.let {
                        delivery.failed(it, busy)
                        delivery.release(it, busy)
                    }
                    16, 17, 18 -> delivery.poll()?.let(received::add)
                    else -> {
                        inFlight.clear()
                        if (random.nextBoolean()) delivery = Delivery(delivery.positions())
                        connect()
                    }
                }
                assertTrue(inFlight.size <= FETCHES_MAX, "seed $seed")
            }
            inFlight.forEach { answer(it) }
            for (log in rooms) delivery.event(log.post())
            received += drain()
            for (log in rooms) assertEquals(log.messagesAfter(4), received.filter { it.room == log.id }.map { it.seq }, "seed $seed")
        }
    }

    @Test
    fun `a late collector misses nothing while memory stays bounded`() {
        val log = room("a")
        connect()
        repeat(5_000) { delivery.event(log.post()) }
        assertNull(delivery.nextFetch())
        val queued = generateSequence { delivery.poll() }.map { it.seq }.toList()
        assertEquals(QUEUE_MAX, queued.size)
        assertEquals(log.messagesAfter(0), queued + drainSeqs())
    }

    @Test
    fun `a room that catches up does not hold up another`() {
        val (slow, live) = listOf(room("slow"), room("live"))
        connect()
        repeat(5_000) { slow.post() }
        delivery.gap(slow.id, slow.head)
        repeat(1_000) { delivery.event(slow.post()) }
        generateSequence { delivery.nextFetch() }.forEach { answer(it) }
        delivery.event(live.post())
        assertEquals(PAGE_SIZE, generateSequence { delivery.poll() }.indexOfFirst { it.room == live.id })
    }

    @Test
    fun `a reconnect fetches only rooms that have news and were not resumed`() {
        val rooms = List(10_000) { room("room $it") }
        connect()
        delivery.event(rooms[7].post())
        val resumed = delivery.resume()
        assertEquals(RESUME_MAX, resumed.size)
        assertEquals(2, resumed[rooms[7].id])
        val other = rooms.first { it.id !in resumed }
        for (log in listOf(rooms[7], other)) log.post()
        connect()
        assertEquals(listOf(other.id), generateSequence { delivery.nextFetch() }.map { it.room.id }.toList())
    }

    @Test
    fun `behind fetches until a page reaches the head`() {
        val log = room("a")
        connect()
        delivery.behind(log.id, log.head)
        repeat(5) { log.post() }
        assertEquals(log.messagesAfter(0), drainSeqs(size = 2))
    }

    @Test
    fun `a new room starts at the join and not at a role change or an earlier membership`() {
        connect()
        val log = room("a")
        log.post()
        log.setRole(null)
        log.post()
        val join = log.setRole("member")
        log.post()
        log.setRole("moderator")
        delivery.event(log.post())
        delivery.joined(RoomHead(log.id, log.head), 0)
        assertEquals(log.messagesAfter(join.seq), drainSeqs(size = 2))
    }

    @Test
    fun `the creation of a room is a join only for its first members`() {
        connect()
        val (own, foreign) = listOf(room("own"), room("foreign", "other"))
        for (log in listOf(own, foreign)) log.post()
        foreign.setRole("member")
        foreign.post()
        connect(since = 0)
        assertEquals(setOf("own" to 2L, "foreign" to 4L), drain().map { it.room to it.seq }.toSet())
    }

    @Test
    fun `without a recent join the latest membership event is the start`() {
        for (since in listOf(null, 1_000L)) {
            delivery = Delivery(Positions("one", emptyMap()))
            val log = room("a")
            log.post()
            log.setRole("moderator")
            val last = log.post()
            connect(since)
            assertEquals(listOf(last.seq), drainSeqs())
        }
    }

    @Test
    fun `a user who is removed and added again gets nothing from between`() {
        val log = room("a")
        connect()
        delivery.event(log.post())
        delivery.event(log.setRole(null))
        assertEquals(emptyMap(), delivery.resume())
        log.post()
        delivery.event(log.setRole("member"))
        delivery.event(log.post())
        delivery.joined(RoomHead(log.id, log.head), 0)
        assertEquals(listOf(2L, 6L), drainSeqs())
    }

    @Test
    fun `an absence while offline is skipped, also by a client that continues in the middle of it`() {
        for (restarts in listOf(false, true)) {
            delivery = Delivery(null)
            val log = room("a")
            connect()
            log.post()
            log.setRole(null)
            repeat(2) { log.post() }
            log.setRole("member")
            log.post()
            connect()
            answer(assertNotNull(delivery.nextFetch()), size = 3)
            assertEquals(2L, delivery.poll()?.seq)
            if (restarts) delivery = Delivery(delivery.positions())
            connect()
            assertEquals(listOf(7L), drainSeqs())
        }
    }

    @Test
    fun `a room that refuses history is retried a few times and again when it has news`() {
        val log = room("a")
        connect()
        delivery.gap(log.id, log.post().seq)
        val refusal = HubbubException("not_found", "")
        repeat(5) {
            val fetch = assertNotNull(delivery.nextFetch())
            assertTrue(delivery.failed(fetch, refusal) > 0)
            delivery.release(fetch, refusal)
        }
        assertNull(delivery.nextFetch())
        delivery.event(log.post())
        assertEquals(listOf(2L, 3L), drainSeqs())
    }

    @Test
    fun `changes arrive in order with the messages, live or from history`() {
        val log = room("a")
        connect()
        delivery.event(log.post())
        delivery.event(log.add(fields("edit" to fields("target" to 2, "text" to "new"))))
        log.add(fields("edit_custom" to fields("target" to 2, "custom" to fields("price" to 35))))
        log.add(fields("encrypted_edit" to fields("target" to 2, "encrypted" to fields())))
        log.add(fields("pin" to fields("target" to 2, "on" to true)))
        log.add(fields("react" to fields("target" to 2, "emoji" to "yes", "on" to false)))
        log.add(fields("delete" to fields("target" to 2, "reason" to "spam")))
        delivery.event(log.add(fields("history_dropped" to fields("through" to 2))))
        delivery.select(changes = true)
        assertEquals(2L, delivery.poll()?.seq)
        assertEquals(mapOf("a" to 2L), delivery.positions()?.rooms)
        val expected = listOf(
            RoomEvent.Edited("a", 3, 30, "other", 2, text = "new"),
            RoomEvent.Edited("a", 4, 40, "other", 2, custom = fields("price" to 35)),
            RoomEvent.Edited("a", 5, 50, "other", 2, encrypted = true),
            RoomEvent.Reacted("a", 7, 70, "other", 2, "yes", false),
            RoomEvent.Deleted("a", 8, 80, "other", 2, "spam"),
            RoomEvent.HistoryDropped("a", 9, 90, "other", 2),
        )
        assertEquals(expected, drain())
        assertFailsWith<IllegalStateException> { delivery.select(changes = false) }
    }

    @Test
    fun `changes take no space from a collector of messages`() {
        val log = room("a")
        val like = fields("react" to fields("target" to 2, "emoji" to "yes", "on" to true))
        connect()
        delivery.event(log.post())
        delivery.event(log.add(like))
        delivery.select(changes = false)
        repeat(QUEUE_MAX) { delivery.event(log.add(like)) }
        delivery.event(log.post())
        assertEquals(log.messagesAfter(0), generateSequence { delivery.poll() }.map { it.seq }.toList())
    }

    @Test
    fun `only the latest left rooms are remembered, and a return to a forgotten one repeats nothing`() {
        val rooms = List(LEFT_ROOMS_MAX + 500) { room("room $it") }
        connect()
        for (log in rooms.drop(1)) {
            delivery.event(log.post())
            delivery.markedRead(ReadMarker(log.id, 2, 1))
            delivery.event(log.setRole(null))
        }
        assertEquals(rooms.size - 1, drain().size)
        assertEquals(listOf(rooms[0]) + rooms.takeLast(LEFT_ROOMS_MAX), rooms.filter { delivery.cursor(it.id) != null })
        assertEquals(LEFT_ROOMS_MAX, delivery.lostReadMarkers(rooms.map { RoomHead(it.id, it.head) }).size)
        val log = rooms[1]
        log.post()
        log.setRole("member")
        val latest = log.post()
        delivery.joined(RoomHead(log.id, log.head), 0)
        assertEquals(listOf(latest.seq), drainSeqs())
    }

    @Test
    fun `another installation resets positions`() {
        val log = room("a")
        assertFalse(connect())
        delivery.event(log.post())
        log.post()
        assertTrue(connect(installation = "two"))
        assertEquals(Positions("two", mapOf("a" to 3L)), delivery.positions())
        assertEquals(emptyList(), drain())
    }

    @Test
    fun `a viewer fetches what was skipped once it has subscribed again`() {
        val log = room("a", "other")
        log.post()
        delivery.subscribed(Subscribed("one", 30_000, "recent", 1), Page(log.id, head = log.head, events = log.events.toList()))
        log.post()
        delivery.event(log.post())
        delivery.disconnected()
        assertNull(delivery.nextFetch())
        delivery.subscribed(Subscribed("one", 30_000, "skipped", 1), Page(log.id, head = log.post().seq))
        assertEquals(listOf(3L, 4L, 5L), drainSeqs())
        delivery.unsubscribed(log.id)
        delivery.event(log.post())
        assertEquals(emptyList(), drain())
    }
}
