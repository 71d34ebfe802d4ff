// One room's delivery state, and the requests that follow from it.

package hubbub

import kotlinx.serialization.json.JsonObject
import java.util.TreeMap

/** What the client knows about one room's stream. */
internal class RoomStream(val id: String) {
    /** Every event up to here is queued or delivered. Null until the starting point is known. */
    var cursor: Long? = null
    var head = 0L

    /** The highest `seq` that the server will not send by itself. */
    var wanted = 0L

    /** The head at which the server last confirmed the user's membership, or null for a non-member. */
    var memberAt: Long? = null
    var isViewer = false

    /** The user's removal, while [cursor] lies between it and their return. */
    var removedAt: Long? = null

    /** Whether the viewer's subscription exists on the current connection. */
    var isSubscribed = false

    /** Whether the viewer reads the reactions that totals stand for from history. */
    var wantsReactions = false

    /** Whether the server sent `behind` after the latest snapshot. */
    var missedTotals = false

    /** A replay cannot supply the events up to here. */
    var historyTo = 0L

    /** Set by `behind`: live events stop until a page reaches the head. */
    var isPaused = false

    /** Whether a fetch is in flight or backing off. */
    var isBusy = false
    var failures = 0
    var lastActive = 0L
    var search: JoinSearch? = null
    var readMarker: ReadMarker? = null
    val held = TreeMap<Long, Event>()

    val next: Long? get() = if (search == null) cursor?.plus(1) else null

    /** Where a later client continues, if nothing is queued. During an absence it has to see the removal again. */
    val position: Long? get() = next?.takeIf { memberAt != null }?.let { (removedAt ?: it) - 1 }
    val isFollowed: Boolean get() = memberAt != null || isViewer
    val skipsReactions: Boolean get() = isViewer && memberAt == null && !wantsReactions
    val needsReplay: Boolean get() = isSubscribed && (cursor ?: 0L) >= historyTo && (missedTotals || (skipsReactions && lags))
    val needsFetch: Boolean get() = !isBusy && (needsReplay || needsHistory)
    private val needsHistory: Boolean get() = (memberAt != null || isSubscribed) && (search != null || isPaused || lags)
    private val lags: Boolean get() = wanted > (cursor ?: 0)
}

internal class ReadMarker(val room: String, val seq: Long, val ordinal: Long) {
    fun toRequest(): JsonObject = fields("room" to room, "seq" to seq, "ordinal" to ordinal)
}

/** One `history` request: forwards from the cursor, or backwards for a [search]. A replay is a `subscribe` instead. */
internal class Fetch(val room: RoomStream, val limit: Int) {
    val isReplay: Boolean = room.needsReplay
    val search: JoinSearch? = room.search
    val after: Long? = room.cursor.takeIf { search == null }
    val before: Long? = search?.before
}
