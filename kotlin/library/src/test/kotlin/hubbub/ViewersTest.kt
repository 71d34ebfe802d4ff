// Subscriptions: delivery without reactions, and the state of a room.

package hubbub

import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertNotNull
import kotlin.test.assertNull
import kotlin.test.assertTrue

class ViewersTest {
    private val log = RoomLog(ROOM, "other")
    private val delivery = Delivery(null)
    private val views = Views()
    private val like = fields("react" to fields("target" to 1, "emoji" to "yes", "on" to true))
    private val requests = ArrayList<String>()

    private fun snapshot(start: String, pins: List<Event> = emptyList()) =
        Subscribed("one", 30_000, start, totalsFrom = 4, pins = pins.map { ViewerEntry(it) })

    private fun subscribe(start: String = "recent") {
        val after = delivery.cursor(ROOM) ?: 0L
        val events = log.events.filter { start == "resumed" && it.seq > after && it.body != like }
        delivery.subscribed(snapshot(start), Page(ROOM, from = after + 1, head = log.head, events = events))
    }

    /** Adds reactions and announces their totals. */
    private fun addLikes(times: Int) {
        repeat(times) { log.add(like) }
        delivery.skipReactions(ROOM, log.events.last { it.body != like }.seq + 1, log.head)
    }

    private fun drain(): List<Long> {
        for (fetch in generateSequence { delivery.nextFetch() }) {
            requests.add(if (fetch.isReplay) "replay" else "history")
            if (fetch.isReplay) {
                subscribe("resumed")
                delivery.replayed(fetch)
            } else {
                delivery.fetched(fetch, log.page(fetch))
            }
            delivery.release(fetch, null)
        }
        return generateSequence { delivery.poll() }.map { it.seq }.toList()
    }

    private fun totals(seq: Long, count: Int) = MessageTotals(seq, if (count == 0) emptyList() else listOf(EmojiTotal("yes", count)))

    private fun counts(): Map<Long, Int> = views.all.value.getValue(ROOM).reactions.mapValues { it.value.getValue("yes") }

    @Test
    fun `new options replace the denied rights`() {
        views.subscribed(snapshot("recent"), Page(ROOM, from = 1, head = 1, events = emptyList()))
        assertEquals(emptyList<String>(), views.all.value.getValue(ROOM).denied)
        views.options(OptionsFrame(ROOM, ViewerOptions(denied = listOf("post"))))
        assertEquals(listOf("post"), views.all.value.getValue(ROOM).denied)
    }

    @Test
    fun `totals advance the cursor without a request`() {
        subscribe()
        repeat(2) { addLikes(300) }
        assertEquals(601L, delivery.head(ROOM))
        delivery.event(log.post())
        assertEquals(listOf(602L), drain())
        assertEquals(emptyList<String>(), requests)
    }

    @Test
    fun `a message missed among likes costs one replay`() {
        subscribe()
        repeat(1_000) { log.add(like) }
        val missed = log.post()
        addLikes(1_000)
        val live = log.post().also { delivery.event(it) }
        assertEquals(listOf(missed.seq, live.seq), drain())
        assertEquals(listOf("replay"), requests)
    }

    @Test
    fun `history supplies only what cannot be replayed, without its reactions`() {
        subscribe()
        log.post()
        repeat(PAGE_SIZE - 1) { log.add(like) }
        subscribe("skipped")
        val missed = log.post()
        addLikes(1_000)
        assertEquals(listOf(2L, missed.seq), drain())
        assertEquals(listOf("history", "replay"), requests)
    }

    @Test
    fun `history is the fallback for a refused replay`() {
        subscribe()
        delivery.behind(ROOM, log.post().seq)
        val refusal = HubbubException("token_expired", "")
        repeat(REPLAY_ATTEMPTS_MAX) {
            val fetch = assertNotNull(delivery.nextFetch())
            assertTrue(fetch.isReplay)
            delivery.failed(fetch, refusal)
            delivery.release(fetch, refusal)
        }
        assertEquals(listOf(2L), drain())
        assertEquals(listOf("history"), requests)
    }

    @Test
    fun `a viewer that wants each reaction reads it from history`() {
        delivery.subscribed(snapshot("recent"), Page(ROOM, head = log.head), wantsReactions = true)
        addLikes(2)
        assertEquals(listOf(2L, 3L), drain())
        assertEquals(listOf("history"), requests)
    }

    @Test
    fun `a member keeps its reactions, and renews its totals after behind`() {
        delivery.ready(Ready(ME, "one", 0, 30_000, listOf(RoomHead(ROOM, log.head))), null)
        subscribe()
        addLikes(1)
        delivery.event(log.events.last())
        log.add(like)
        delivery.behind(ROOM, log.post().seq)
        assertEquals(listOf(2L, 3L, 4L), drain())
        assertEquals(listOf("replay", "history"), requests)
    }

    @Test
    fun `the newest totals win, and a snapshot replaces those that it covers`() {
        val entries = List(2) { ViewerEntry(log.post()) }
        views.subscribed(snapshot("recent"), Page(ROOM, head = 10, totals = listOf(totals(2, 1), totals(5, 7), totals(6, 1))))
        views.totals(Page(ROOM, to = 20, totals = listOf(totals(3, 4), totals(6, 0))))
        views.page(Page(ROOM, head = 15, entries = entries, totals = listOf(totals(3, 1))))
        assertEquals(mapOf(3L to 4, 5L to 7), counts())
        views.subscribed(snapshot("resumed"), Page(ROOM, head = 30))
        assertEquals(mapOf(3L to 4), counts())
        views.subscribed(snapshot("skipped"), Page(ROOM, head = 40))
        assertTrue(counts().isEmpty())
        views.remove(ROOM)
        assertNull(views.all.value[ROOM])
    }

    @Test
    fun `pins follow edits and removals, and their totals outlast the limit`() {
        val posted = List(4) { log.post() }
        views.subscribed(snapshot("recent", posted.drop(1)), Page(ROOM, head = log.head, totals = listOf(totals(3, 1), totals(5, 1))))
        views.pinned(PinnedFrame(ROOM, log.head, ViewerEntry(posted[0]), totals(2, 1)))
        assertEquals(listOf(2L, 3L, 4L, 5L), views.all.value.getValue(ROOM).pins.map { it.seq })
        views.event(log.add(fields("edit" to fields("target" to 3, "text" to "new"))))
        views.event(log.add(fields("pin" to fields("target" to 4, "on" to false))))
        views.event(log.add(fields("delete" to fields("target" to 5))))
        views.event(log.add(fields("history_dropped" to fields("through" to 2))))
        assertEquals(listOf("new"), views.all.value.getValue(ROOM).pins.map { it.text })
        assertEquals(mapOf(3L to 1), counts())
        views.totals(Page(ROOM, to = 5_000, totals = List(TOTALS_MAX) { totals(100L + it, 1) }))
        assertEquals(listOf(3L) + (101L until 100L + TOTALS_MAX), counts().keys.toList())
    }

    @Test
    fun `only the system user's signals are delivered`() {
        val data = """{"counts":{"yes":4}}"""
        assertEquals(mapOf("yes" to 4), SignalFrame(ROOM, SYSTEM_USER, FLOATING_REACTIONS, data).toSignal()?.counts)
        assertEquals("goal", SignalFrame(ROOM, SYSTEM_USER, "app.score", "goal").toSignal()?.data)
        assertNull(SignalFrame(ROOM, "other", FLOATING_REACTIONS, data).toSignal())
    }
}
