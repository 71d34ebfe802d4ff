// A model of one room's history on the server.

package hubbub

import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement

internal const val ME = "me"

internal class RoomLog(val id: String, founder: String = ME) {
    val events = ArrayList<Event>()
    val head: Long get() = events.size.toLong()
    private var ordinal = 0L

    init {
        add(fields("created" to fields("members" to JsonArray(listOf(fields("user" to founder, "role" to "owner"))))))
    }

    /** An event's time is ten times its `seq`. */
    fun add(body: JsonElement): Event = Event(id, head + 1, ordinal, (head + 1) * 10, "other", "cmid", body).also { events.add(it) }

    fun post(text: String = "text"): Event {
        ordinal++
        return add(fields("message" to fields("text" to text)))
    }

    fun setRole(role: String?): Event = add(fields("member" to fields("user" to ME, "role" to role)))

    fun messagesAfter(seq: Long): List<Long> = events.filter { it.seq > seq && it.toMessage() != null }.map { it.seq }

    fun page(fetch: Fetch, size: Int = PAGE_SIZE): Page {
        val after = fetch.after?.toInt()
        val end = if (after == null) (fetch.before ?: (head + 1)).toInt() - 1 else minOf(after + size, events.size)
        val start = after ?: maxOf(end - size, 0)
        return Page(id, start + 1L, end.toLong(), head, events.subList(start, end).toList())
    }
}
