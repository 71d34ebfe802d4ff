// The user's rooms by recent activity, which the client reads over REST.

package hubbub

import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import kotlinx.serialization.json.JsonObject

/**
 * A page of the user's rooms.
 *
 * @property rooms The most recently active first.
 * @property cursor The value to pass to [HubbubClient.inbox] for the next page, or null on the last page.
 */
public data class InboxPage(val rooms: List<InboxRoom>, val cursor: String?)

/**
 * A room as a conversation list shows it.
 *
 * @property room The room's ID.
 * @property kind `direct`, `group` or `channel`.
 * @property name Empty if the room has none.
 * @property at The time of the room's latest event, in Unix milliseconds.
 * @property unread Unread messages, without own, deleted, silent and imported ones. 1,000 means 1,000 or more.
 * @property members The number of members.
 * @property participants The display names of up to 10 members, by user ID.
 * @property lastMessage Null if the room has no message.
 * @property externalId The room's ID in your application.
 * @property custom Application-defined data.
 */
public data class InboxRoom(
    val room: String,
    val kind: String,
    val name: String,
    val at: Long,
    val unread: Long,
    val members: Int,
    val participants: Map<String, String>,
    val lastMessage: LastMessage?,
    val externalId: String?,
    val custom: JsonObject?,
)

/**
 * A room's newest undeleted message, with its edits applied.
 *
 * @property seq The message's position in its room.
 * @property at When the message was sent, in Unix milliseconds.
 * @property user The author's ID.
 * @property text Markdown text.
 * @property custom Application-defined data.
 */
public data class LastMessage(val seq: Long, val at: Long, val user: String, val text: String, val custom: JsonObject?)

internal suspend fun readInbox(rest: Rest, query: Map<String, String>): InboxPage {
    val page = retrying { rest.send("GET", "/v1/inbox", query = query).decode<InboxBody>() }
    return InboxPage(page.rooms.map { it.toRoom() }, page.cursor)
}

@Serializable
private class InboxBody(val rooms: List<InboxRow>, val cursor: String? = null)

@Serializable
private class InboxRow(
    val room: String,
    val kind: String,
    val settings: InboxSettings,
    val at: Long,
    val unread: Long,
    val members: Int,
    val participants: List<InboxUser>,
    @SerialName("last_message") val last: InboxMessage? = null,
    @SerialName("external_id") val externalId: String? = null,
    val custom: JsonObject? = null,
) {
    fun toRoom(): InboxRoom {
        val names = participants.associate { it.user to it.display }
        val message = last?.let { LastMessage(it.seq, it.at, it.user, it.text, it.custom) }
        return InboxRoom(room, kind, settings.name, at, unread, members, names, message, externalId, custom)
    }
}

@Serializable
private class InboxSettings(val name: String = "")

@Serializable
private class InboxUser(val user: String, val display: String)

@Serializable
private class InboxMessage(val seq: Long, val at: Long, val user: String, val text: String, val custom: JsonObject? = null)
