// Turns frames into each room's events, once and in order, and decides which history to fetch. Performs no I/O.
// A viewer gets totals instead of reactions. It catches up by subscribing again, which replays the other events,
// and reads history, which has every reaction, only for what the node cannot replay.

package hubbub

internal const val PAGE_SIZE = 200
internal const val FETCHES_MAX = 4

/** Halving [PAGE_SIZE] this often leaves one event. */
private const val HALVINGS_MAX = 7

/** Live events are queued up to this length. Fetches stop at a far shorter queue, so catching up leaves space for other rooms. */
internal const val QUEUE_MAX = 2_000

/** Events that wait for an earlier one, in all rooms together. */
internal const val HELD_MAX = 500

/** As many positions as fit in a `hello` of 64 KiB. */
internal const val RESUME_MAX = 800

/** The position in a room that was left shortens the search after a return. Without it, the search ends at the user's removal. */
internal const val LEFT_ROOMS_MAX = 1_000

/** A room that refuses this many fetches in a row is left alone until it has news. */
private const val REFUSALS_MAX = 5

/** History is the fallback, because it needs no viewer token, and that may have expired. */
internal const val REPLAY_ATTEMPTS_MAX = 3

/**
 * Tracks every room's position, and queues events for the collector. An event that does not fit in memory is dropped here and
 * fetched later. Thread-safe, because the collector polls from its own thread.
 */
internal class Delivery(saved: Positions?) {
    private val rooms = HashMap<String, RoomStream>()
    private val queue = ArrayDeque<RoomEvent>()

    /** The seqs in [queue] by room. */
    private val queued = HashMap<String, ArrayDeque<Long>>()
    private val due = LinkedHashSet<RoomStream>()

    /** The rooms that are not followed, least recently changed first. */
    private val left = LinkedHashSet<RoomStream>()

    /** Null until the application has chosen. */
    private var hasChanges: Boolean? = null
    private var installation = saved?.installation
    private var user: String? = null
    private var resumed = emptySet<String>()
    private var heldCount = 0
    private var fetches = 0
    private var eventCount = 0L
    private var savedRooms = saved?.rooms.orEmpty().keys
    private val removals = ArrayList<String>()

    /** The rooms whose position may have changed. Null until the application first asks. */
    private var changed: MutableSet<String>? = null

    /** Pages shrink while they are lost with the connection, because a slow network may never carry a full one in time. */
    private var halvings = 0

    init {
        for ((id, seq) in saved?.rooms.orEmpty()) {
            room(id).cursor = seq
            room(id).memberAt = seq
        }
    }

    /** Chooses, once, whether the queue holds changes to messages. Unwanted ones would take the space of messages. */
    @Synchronized
    fun select(changes: Boolean) {
        check(hasChanges != !changes) { "collect either messages or events, which includes the messages" }
        if (hasChanges == null && !changes) {
            val messages = queue.filter { it is RoomEvent.Posted }
            clearQueue()
            messages.forEach(::enqueue)
        }
        hasChanges = changes
    }

    @Synchronized
    fun poll(): RoomEvent? {
        val event = queue.removeFirstOrNull() ?: return null
        val seqs = queued.getValue(event.room)
        seqs.removeFirst()
        if (seqs.isEmpty()) queued.remove(event.room)
        changed?.add(event.room)
        return event
    }

    @Synchronized
    fun positions(): Positions? {
        val positions = rooms.keys.mapNotNull { id -> positionOf(id)?.let { id to it } }.toMap()
        return installation?.let { Positions(it, positions) }
    }

    @Synchronized
    fun takePositionChanges(): PositionChanges? {
        val current = installation ?: return null
        val ids = changed ?: (savedRooms + rooms.keys)
        changed = HashSet()
        savedRooms = emptySet()
        return PositionChanges(current, ids.associateWith(::positionOf))
    }

    /** Returns the rooms that the user has lost since the last call. */
    @Synchronized
    fun takeRemovals(): List<String> = removals.toList().also { removals.clear() }

    /** Returns the known head, or null while requests for the room must wait for its subscription to be restored. */
    @Synchronized
    fun head(id: String): Long? {
        val room = rooms[id] ?: return 0
        return room.head.takeUnless { room.isViewer && !room.isSubscribed && room.memberAt == null }
    }

    @Synchronized
    fun cursor(id: String): Long? = rooms[id]?.next?.minus(1)

    @Synchronized
    fun markedRead(marker: ReadMarker) {
        val room = rooms[marker.room] ?: return
        if (marker.seq > (room.readMarker?.seq ?: 0)) room.readMarker = marker
    }

    /** Returns the markers that are ahead of the rooms in `ready`. A node that crashes can lose the latest ones. */
    @Synchronized
    fun lostReadMarkers(states: List<RoomHead>): List<ReadMarker> =
        states.mapNotNull { state -> rooms[state.room]?.readMarker?.takeIf { it.seq > state.readSeq && state.unreadFrom == null } }

    /** The positions for `hello`. The most recently active rooms are the likeliest to have news. */
    @Synchronized
    fun resume(): Map<String, Long> {
        val recent = rooms.values.filter { it.memberAt != null }.sortedByDescending { it.lastActive }.take(RESUME_MAX)
        return recent.mapNotNull { room -> room.position?.let { room.id to it } }.toMap().also { resumed = it.keys }
    }

    /**
     * Handles `ready`, and returns whether positions were reset.
     *
     * @param since A server time at which the previous connection was still alive.
     */
    @Synchronized
    fun ready(ready: Ready, since: Long?): Boolean {
        val startsAtHead = installation != ready.installation
        val isReset = adopt(ready.installation)
        user = ready.user
        val listed = ready.rooms.mapTo(HashSet()) { it.room }
        for (room in rooms.values.filter { it.id !in listed }) endMembership(room)
        for (state in ready.rooms) {
            val room = room(state.room)
            if (startsAtHead) room.cursor = state.head else beginMembership(room, since)
            room.memberAt = state.head
            room.head = maxOf(room.head, state.head)
            want(room, if (room.id in resumed) 0 else state.head)
        }
        return isReset
    }

    /** Handles a `room` frame. [since] is a server time before the user joined. */
    @Synchronized
    fun joined(state: RoomHead, since: Long?) {
        val room = room(state.room)
        beginMembership(room, since)
        room.memberAt = state.head
        want(room, state.head)
    }

    /** Handles `snapshot`, and returns whether positions were reset. */
    @Synchronized
    fun subscribed(frame: Subscribed, page: Page, wantsReactions: Boolean = false): Boolean {
        val isReset = adopt(frame.installation)
        val room = room(page.room)
        if (!room.isFollowed) {
            room.cursor = page.head
            room.removedAt = null
        }
        room.isViewer = true
        room.isSubscribed = true
        if (room.memberAt == null) room.isPaused = false
        room.wantsReactions = wantsReactions
        room.missedTotals = false
        if (frame.start != "resumed" || page.head < room.wanted) room.historyTo = maxOf(room.wanted, page.head)
        if (frame.start == "resumed") {
            // Every seq between the events is a reaction.
            var first = page.from
            for (replayed in page.events) {
                skipReactions(room.id, first, replayed.seq - 1)
                event(replayed)
                first = replayed.seq + 1
            }
            skipReactions(room.id, first, page.head)
        }
        want(room, page.head)
        return isReset
    }

    /** Passes the seqs from [first] to [last], unless their events are wanted. A member gets those live, and a viewer from history. */
    @Synchronized
    fun skipReactions(id: String, first: Long, last: Long) {
        val room = rooms[id]?.takeIf { it.isViewer && it.memberAt == null } ?: return
        val next = room.next
        if (room.skipsReactions && next != null && next in first..last) {
            room.cursor = last
            advance(room, emptyList())
        }
        want(room, last)
    }

    @Synchronized
    fun unsubscribed(id: String) {
        val room = rooms[id] ?: return
        room.isViewer = false
        room.isSubscribed = false
        if (room.isFollowed) return
        flush(room)
        room.cursor = null
        track(room)
    }

    @Synchronized
    fun event(event: Event) {
        val room = room(event.room)
        room.lastActive = ++eventCount
        if (event.seq == room.next && queue.size < QUEUE_MAX) {
            advance(room, listOf(event))
        } else if (event.seq > (room.cursor ?: 0) && heldCount < HELD_MAX && room.held.put(event.seq, event) == null) {
            heldCount++
        }
        // A replayed removal is void if the user has joined again since.
        if (event.seq > (room.memberAt ?: Long.MAX_VALUE) && event.membershipOf(user) == false) endMembership(room)
        want(room, event.seq)
    }

    @Synchronized
    fun gap(id: String, to: Long) = want(room(id), to)

    @Synchronized
    fun behind(id: String, head: Long) {
        val room = room(id)
        room.isPaused = true
        room.missedTotals = room.isViewer
        want(room, head)
    }

    @Synchronized
    fun canFetch(): Boolean = due.isNotEmpty() && fetches < FETCHES_MAX && queue.size < PAGE_SIZE

    /** Rooms take turns, one page each. The caller must report the outcome to [fetched], [replayed] or [failed], then call [release]. */
    @Synchronized
    fun nextFetch(): Fetch? {
        while (canFetch()) {
            val room = due.first().also { due.remove(it) }
            advance(room, emptyList())
            if (!room.needsFetch) continue
            room.isBusy = true
            fetches++
            return Fetch(room, PAGE_SIZE shr halvings)
        }
        return null
    }

    /** Returns the delay before [release], which is 0 unless the page brought nothing new. */
    @Synchronized
    fun fetched(fetch: Fetch, page: Page): Long {
        val room = fetch.room
        if (fetch.search == null) {
            advance(room, page.events)
            if (page.to >= page.head) room.isPaused = false
        } else if (fetch.search === room.search) {
            fetch.search.read(page.events)?.let { start ->
                room.search = null
                room.cursor = start
                advance(room, page.events)
            }
        }
        fetches--
        halvings = maxOf(halvings - 1, 0)
        want(room, page.head)
        if (page.events.isEmpty() || (fetch.search == null && room.cursor == fetch.after)) return requestDelay(room.failures++)
        room.failures = 0
        return 0
    }

    /** Ends a replay whose response [subscribed] has handled. */
    @Synchronized
    fun replayed(fetch: Fetch) {
        fetches--
        fetch.room.failures = 0
    }

    /** Returns the delay before [release]. */
    @Synchronized
    fun failed(fetch: Fetch, error: HubbubException): Long {
        val room = fetch.room
        fetches--
        if (error.code == "offline" && !fetch.isReplay) halvings = minOf(halvings + 1, HALVINGS_MAX)
        val waitMs = requestDelay(room.failures++, error)
        if (fetch.isReplay && room.failures >= REPLAY_ATTEMPTS_MAX) {
            room.historyTo = room.wanted
            room.missedTotals = false
        }
        return waitMs
    }

    @Synchronized
    fun release(fetch: Fetch, error: HubbubException?) {
        fetch.room.isBusy = false
        if (error == null || error.temporary || fetch.isReplay || fetch.room.failures < REFUSALS_MAX) want(fetch.room, 0)
    }

    @Synchronized
    fun disconnected() {
        fetches = 0
        due.clear()
        for (room in rooms.values) {
            room.isBusy = false
            room.isPaused = false
            room.isSubscribed = false
            room.failures = 0
        }
    }

    private fun room(id: String): RoomStream = rooms.getOrPut(id) { RoomStream(id) }

    private fun positionOf(id: String): Long? = rooms[id]?.position?.let { queued[id]?.first()?.minus(1) ?: it }

    private fun enqueue(event: RoomEvent) {
        queue.addLast(event)
        queued.getOrPut(event.room) { ArrayDeque() }.addLast(event.seq)
    }

    private fun clearQueue() {
        changed?.addAll(queued.keys)
        queue.clear()
        queued.clear()
    }

    private fun adopt(current: String): Boolean {
        val isReset = installation != null && installation != current
        installation = current
        if (isReset) {
            changed?.addAll(rooms.keys)
            rooms.clear()
            clearQueue()
            due.clear()
            left.clear()
            heldCount = 0
        }
        return isReset
    }

    private fun beginMembership(room: RoomStream, since: Long?) {
        if (room.isFollowed) return
        room.search = JoinSearch(user, since, room.cursor ?: 0)
        room.removedAt = null
    }

    private fun endMembership(room: RoomStream) {
        if (room.memberAt != null && !room.isViewer) removals.add(room.id)
        room.memberAt = null
        if (!room.isFollowed) flush(room)
        track(room)
    }

    /** Records whether a room that has changed is left, and forgets the oldest left one. A fetch can outlive its room. */
    private fun track(room: RoomStream) {
        changed?.add(room.id)
        left.remove(room)
        if (room.isFollowed || rooms[room.id] !== room) return
        left.add(room)
        if (left.size <= LEFT_ROOMS_MAX) return
        val oldest = left.first()
        left.remove(oldest)
        rooms.remove(oldest.id)
        dropHeld(oldest)
    }

    /** History is no longer readable, so this delivers what has arrived and follows without a hole. */
    private fun flush(room: RoomStream) {
        if (room.search != null && room.held.isNotEmpty()) room.cursor = room.held.firstKey() - 1
        room.search = null
        advance(room, emptyList())
        dropHeld(room)
    }

    private fun dropHeld(room: RoomStream) {
        heldCount -= room.held.size
        room.held.clear()
    }

    private fun want(room: RoomStream, seq: Long) {
        room.head = maxOf(room.head, seq)
        room.wanted = maxOf(room.wanted, seq)
        if (room.needsFetch) due.add(room)
        track(room)
    }

    /** Queues those of [events], and then those of the held events, that continue the room's stream. */
    private fun advance(room: RoomStream, events: List<Event>) {
        for (event in events) accept(room, event)
        while (room.held.isNotEmpty() && room.held.firstKey() <= (room.next ?: 0)) {
            heldCount--
            accept(room, room.held.pollFirstEntry().value)
        }
    }

    private fun accept(room: RoomStream, event: Event) {
        if (event.seq != room.next) return
        val item = if (room.removedAt == null || room.isViewer) event.toRoomEvent() else null
        val isCounted = item is RoomEvent.Reacted && room.skipsReactions
        if (item != null && !isCounted && (item is RoomEvent.Posted || hasChanges != false)) enqueue(item)
        val isMember = event.membershipOf(user)
        if (isMember != null) room.removedAt = if (isMember) null else event.seq
        room.cursor = event.seq
        changed?.add(room.id)
    }
}
