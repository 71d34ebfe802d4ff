// Keeps the pins, reaction totals and other state of subscribed rooms. Performs no I/O.

package hubbub

import kotlinx.coroutines.flow.MutableStateFlow
import java.util.TreeMap

internal const val PINS_MAX = 50

/** The messages per room whose totals are kept. */
internal const val TOTALS_MAX = 1_000

private class Counted(val version: Long, val counts: Map<String, Int>)

/** The events up to [seq] are applied. */
private class ViewState(val installation: String, var seq: Long, var viewers: Int, var options: ViewerOptions) {
    val pins = TreeMap<Long, Message>()

    /** Least recently updated first. */
    val totals = LinkedHashMap<Long, Counted>()

    fun pin(entry: ViewerEntry) {
        pins[entry.event.seq] = entry.toMessage() ?: return
        if (pins.size > PINS_MAX) pins.pollFirstEntry()
    }

    fun count(entries: List<MessageTotals>, version: Long) {
        for (entry in entries) {
            if (version < (totals[entry.seq]?.version ?: 0)) continue
            totals.remove(entry.seq)
            totals[entry.seq] = Counted(version, entry.counts.associate { it.emoji to it.count })
            if (totals.size > TOTALS_MAX) totals.remove(totals.keys.first { !pins.containsKey(it) })
        }
    }

    /** Returns whether the event may have changed the state. */
    fun applyEvent(event: Event): Boolean {
        if (event.seq <= seq) return false
        seq = event.seq
        val pin = event.bodyOf<PinBody>("pin")
        if (pin != null) return !pin.on && pins.remove(pin.target) != null
        when (val change = event.toRoomEvent()) {
            is RoomEvent.Edited -> pins.applyEdit(change)
            is RoomEvent.Deleted -> forget(change.target..change.target)
            is RoomEvent.HistoryDropped -> forget(0L..change.through)
            else -> return false
        }
        return true
    }

    fun toView(): RoomView {
        val reactions = totals.mapValues { it.value.counts }.filterValues { it.isNotEmpty() }
        return RoomView(pins.values.toList(), reactions, viewers, options.custom, options.denied)
    }

    private fun forget(seqs: LongRange) {
        pins.keys.removeAll { it in seqs }
        totals.keys.removeAll { it in seqs }
    }
}

/** Applies frames as they arrive, so the state can be ahead of the events that the application has collected. */
internal class Views {
    val all = MutableStateFlow(emptyMap<String, RoomView>())
    private val rooms = HashMap<String, ViewState>()

    fun subscribed(frame: Subscribed, page: Page) {
        val state = ViewState(frame.installation, page.head, frame.viewers, frame.options ?: ViewerOptions())
        for (entry in frame.pins) state.pin(entry)
        val previous = rooms.put(page.room, state)
        if (previous != null && previous.installation == frame.installation && frame.start == "resumed") {
            val deleted = page.events.mapNotNull { it.bodyOf<ChangeBody>("delete")?.target }.toSet()
            state.totals.putAll(previous.totals.filterKeys { it < frame.totalsFrom && it !in deleted && !state.pins.containsKey(it) })
        }
        update(page.room) { it.count(page.totals, page.head) }
    }

    fun remove(room: String) {
        rooms.remove(room)
        all.value = all.value - room
    }

    fun event(event: Event) {
        if (rooms[event.room]?.applyEvent(event) == true) update(event.room) {}
    }

    fun totals(frame: Page) {
        if (frame.totals.isNotEmpty()) update(frame.room) { it.count(frame.totals, frame.to) }
    }

    /** A message that the totals of a `viewer_page` omit has no reactions. */
    fun page(page: Page) = update(page.room) { state ->
        val known = page.entries.map { it.event.seq }.filter { state.totals.containsKey(it) }
        state.count(known.map { MessageTotals(it, emptyList()) } + page.totals, page.head)
    }

    fun pinned(frame: PinnedFrame) = update(frame.room) { state ->
        state.pin(frame.message)
        state.count(listOf(frame.totals), frame.head)
    }

    fun viewers(frame: ViewersFrame) = update(frame.room) { it.viewers = frame.count }

    fun options(frame: OptionsFrame) = update(frame.room) { it.options = frame.options }

    private fun update(room: String, change: (ViewState) -> Unit) {
        val state = rooms[room] ?: return
        change(state)
        all.value = all.value + (room to state.toView())
    }
}
