// The reaction totals in a page of messages, and the full list of who has reacted, which the client reads over REST.

package hubbub

import kotlinx.serialization.Serializable

/**
 * The reactions to a message with one emoji.
 *
 * @property count How many users have reacted with it.
 * @property users The IDs of the earliest of them, and the user's own if they are one. [HubbubClient.reactors] lists all.
 */
@Serializable
public data class ReactionTotal(val count: Int, val users: List<String>)

/**
 * One user's reaction to a message.
 *
 * @property emoji The reaction.
 * @property user The user's ID.
 */
@Serializable
public data class Reactor(val emoji: String, val user: String)

/**
 * A page of the reactions to a message.
 *
 * @property reactors Ordered by emoji, and then by user ID.
 * @property cursor The value to pass to [HubbubClient.reactors] for the next page, or null on the last page.
 */
public data class ReactorPage(val reactors: List<Reactor>, val cursor: String?)

internal suspend fun readReactors(rest: Rest, path: String, emoji: String?, cursor: String?, limit: Int): ReactorPage {
    val query = listOfNotNull(emoji?.let { "emoji" to it }, cursor?.let { "cursor" to it }, "limit" to "$limit").toMap()
    val page = retrying { rest.send("GET", path, query = query).decode<ReactorsBody>() }
    return ReactorPage(page.reactions, page.cursor)
}

@Serializable
private class ReactorsBody(val reactions: List<Reactor>, val cursor: String? = null)

/** An entry in a page's `reactions`. */
@Serializable
internal class MessageReactions(val seq: Long, val totals: List<ReactionSummary>)

@Serializable
internal class ReactionSummary(val emoji: String, val count: Int, val users: List<String>, val own: Boolean = false)

/** Returns the totals in [entries], which were counted for [user], by `seq`. A 0.6.0 node sends only [events], in `seq` order. */
internal fun totalsBySeq(
    entries: List<MessageReactions>,
    events: List<RoomEvent.Reacted>,
    user: String?,
): Map<Long, Map<String, ReactionTotal>> {
    val counted = events.groupBy { it.target }.mapValues { (_, reactions) -> count(reactions) }
    return counted + entries.associate { entry -> entry.seq to entry.totals.associate { it.emoji to it.toTotal(user) } }
}

private fun ReactionSummary.toTotal(user: String?): ReactionTotal =
    ReactionTotal(count, if (own && user != null && user !in users) users + user else users)

private fun count(events: List<RoomEvent.Reacted>): Map<String, ReactionTotal> {
    val reactors = LinkedHashMap<String, LinkedHashSet<String>>()
    for (event in events) {
        val users = reactors.getOrPut(event.emoji) { LinkedHashSet() }
        if (event.on) users.add(event.user) else users.remove(event.user)
    }
    return reactors.filterValues { it.isNotEmpty() }.mapValues { (_, users) -> ReactionTotal(users.size, users.toList()) }
}
