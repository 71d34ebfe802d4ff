// Finds where delivery starts in a room that the user joined while the client was running or stopped.

package hubbub

/**
 * Reads history backwards to the event that made [user] a member. A role change looks like a join, so the search takes the earliest
 * such event that is newer than both the user's last removal and [since]. If there is none, it takes the latest.
 *
 * @param since A server time at which the user was not a member, if one is known.
 * @param floor The last `seq` that was already delivered.
 */
internal class JoinSearch(private val user: String?, private val since: Long?, private val floor: Long) {
    private var join: Long? = null

    /** The position of the next page to read, or null for the newest. */
    var before: Long? = null
        private set

    /** Returns the `seq` after which delivery starts, or null if the search needs another page. */
    fun read(events: List<Event>): Long? {
        for (event in events.asReversed()) {
            val isOld = since == null || event.at < since
            val membership = event.membershipOf(user)
            if (event.seq <= floor || (join != null && (isOld || membership == false))) return start()
            if (membership == true) join = event.seq
            if (event.seq == 1L || (membership == true && isOld)) return start()
            before = event.seq
        }
        return null
    }

    private fun start(): Long = join?.minus(1) ?: floor
}
