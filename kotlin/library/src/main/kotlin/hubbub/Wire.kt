// The parts of the `hubbub.v1.json` protocol that the client reads. Unknown fields are ignored.

package hubbub

import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.decodeFromJsonElement

internal val json = Json { ignoreUnknownKeys = true }

internal inline fun <reified T> JsonElement.decode(): T = json.decodeFromJsonElement(this)

/** Builds an object from strings, numbers, booleans and JSON values. The protocol omits absent fields, so nulls are left out. */
internal fun fields(vararg entries: Pair<String, Any?>): JsonObject {
    val content = LinkedHashMap<String, JsonElement>()
    for ((key, value) in entries) {
        content[key] = when (value) {
            null -> continue
            is JsonElement -> value
            is Number -> JsonPrimitive(value)
            is Boolean -> JsonPrimitive(value)
            else -> JsonPrimitive(value as String)
        }
    }
    return JsonObject(content)
}

/** An entry in a room's history. [body] stays JSON, so that an unknown kind still advances `seq`. */
@Serializable
internal class Event(
    val room: String,
    val seq: Long,
    val ordinal: Long,
    val at: Long,
    val user: String,
    val cmid: String,
    val body: JsonElement,
) {
    inline fun <reified T> bodyOf(kind: String): T? = (body as? JsonObject)?.get(kind)?.decode<T>()

    /** Returns true if the event gives [member] a role, false if it removes them, and null otherwise. */
    fun membershipOf(member: String?): Boolean? {
        val changes = bodyOf<CreatedBody>("created")?.members ?: listOfNotNull(bodyOf<MemberBody>("member"))
        return changes.find { it.user == member }?.let { it.role != null }
    }

    fun toMessage(): Message? = bodyOf<MessageBody>("message")?.run {
        val files = attachments.map { it.toAttachment() }
        val sentAt = origin?.at ?: at
        Message(room, seq, ordinal, sentAt, user, text, reply, thread?.root, custom, files, encrypted != null, origin != null, silent, at)
    }

    /** Returns the message, or the change to messages, that this event holds. */
    fun toRoomEvent(): RoomEvent? {
        val (kind, content) = (body as? JsonObject)?.entries?.firstOrNull() ?: return null
        return when (kind) {
            "message" -> toMessage()?.let { RoomEvent.Posted(it) }
            "edit", "edit_custom", "encrypted_edit" -> content.decode<ChangeBody>().let {
                RoomEvent.Edited(room, seq, at, user, it.target, it.text, it.custom, kind == "encrypted_edit")
            }
            "delete" -> content.decode<ChangeBody>().let { RoomEvent.Deleted(room, seq, at, user, it.target, it.reason) }
            "react" -> content.decode<ReactBody>().let { RoomEvent.Reacted(room, seq, at, user, it.target, it.emoji, it.on) }
            "history_dropped" -> RoomEvent.HistoryDropped(room, seq, at, user, content.decode<DroppedBody>().through)
            else -> null
        }
    }
}

@Serializable
internal class MessageBody(
    val text: String = "",
    val reply: Long? = null,
    val thread: ThreadField? = null,
    val custom: JsonObject? = null,
    val attachments: List<FileField> = emptyList(),
    val encrypted: JsonElement? = null,
    val origin: OriginField? = null,
    val silent: Boolean = false,
)

@Serializable
internal class OriginField(val at: Long)

@Serializable
internal class ThreadField(val root: Long)

@Serializable
internal class FileField(
    val id: String,
    val name: String,
    val size: Long,
    @SerialName("content_type") val type: String,
    val width: Int? = null,
    val height: Int? = null,
    @SerialName("duration_ms") val durationMs: Long? = null,
    val placeholder: String? = null,
) {
    fun toAttachment(): Attachment = Attachment(id, name, size, type, width, height, durationMs, placeholder)
}

internal fun Attachment.toJson(): JsonElement =
    json.encodeToJsonElement(FileField.serializer(), FileField(id, name, size, contentType, width, height, durationMs, placeholder))

@Serializable
internal class CreatedBody(val members: List<MemberBody>)

@Serializable
internal class MemberBody(val user: String, val role: String? = null)

/** The body of an edit or a deletion. */
@Serializable
internal class ChangeBody(val target: Long, val text: String? = null, val custom: JsonObject? = null, val reason: String? = null)

@Serializable
internal class ReactBody(val target: Long, val emoji: String, val on: Boolean)

@Serializable
internal class DroppedBody(val through: Long)

@Serializable
internal class Ready(
    val user: String,
    val installation: String,
    val now: Long,
    @SerialName("heartbeat_ms") val heartbeatMs: Long,
    val rooms: List<RoomHead>,
    val level: Int = 1,
)

/** A room in `ready`, or a `room` or `behind` frame. */
@Serializable
internal class RoomHead(
    val room: String,
    val head: Long,
    @SerialName("read_seq") val readSeq: Long = 0,
    @SerialName("unread_from") val unreadFrom: Long? = null,
)

/** A page of history or the start of a subscription, or the part of one that `events`, `gap`, `authors` or `reaction_totals` has. */
@Serializable
internal class Page(
    val room: String,
    val from: Long = 0,
    val to: Long = 0,
    val head: Long = 0,
    val events: List<Event> = emptyList(),
    val marks: List<Event> = emptyList(),
    val authors: List<Author> = emptyList(),
    @SerialName("messages") val entries: List<ViewerEntry> = emptyList(),
    val totals: List<MessageTotals> = emptyList(),
    val reactions: List<MessageReactions> = emptyList(),
) {
    val names: Map<String, String> get() = authors.associate { it.user to it.name }

    /** Applies edits, reactions and deletions to the page's messages. [user] is the one who requested it. */
    fun toHistory(user: String? = null): HistoryPage {
        val posted = events.mapNotNull { it.toMessage() } + entries.mapNotNull { it.toMessage() }
        val messages = posted.associateByTo(LinkedHashMap<Long, Message>()) { it.seq }
        val reachesStart = from <= 1 || messages.values.any { it.ordinal == 1L }
        val changes = (events + marks).sortedBy { it.seq }.mapNotNull { it.toRoomEvent() }
        for (event in changes) {
            if (event is RoomEvent.Deleted) messages.remove(event.target)
            if (event is RoomEvent.Edited) messages.applyEdit(event)
        }
        for ((seq, totals) in totalsBySeq(reactions, changes.filterIsInstance<RoomEvent.Reacted>(), user)) {
            messages[seq]?.let { messages[seq] = it.copy(reactions = totals) }
        }
        return HistoryPage(room, messages.values.toList(), from.takeUnless { reachesStart }, names)
    }
}

internal fun MutableMap<Long, Message>.applyEdit(edit: RoomEvent.Edited) {
    val message = get(edit.target) ?: return
    val edited = message.edited || edit.text != null || edit.encrypted
    put(edit.target, message.copy(text = edit.text ?: message.text, custom = edit.custom ?: message.custom, edited = edited))
}

@Serializable
internal class Author(val user: String, val name: String)

/** The fields of `snapshot` that are not in [Page]. */
@Serializable
internal class Subscribed(
    val installation: String,
    @SerialName("heartbeat_ms") val heartbeatMs: Long,
    val start: String,
    @SerialName("totals_from") val totalsFrom: Long,
    val pins: List<ViewerEntry> = emptyList(),
    val viewers: Int = 0,
    val options: ViewerOptions? = null,
)

/** A message whose edits the server has applied. */
@Serializable
internal class ViewerEntry(val event: Event, @SerialName("edited_at") val editedAt: Long? = null) {
    fun toMessage(): Message? = event.toMessage()?.copy(edited = editedAt != null)
}

@Serializable
internal class ViewerOptions(val custom: JsonObject? = null, val denied: List<String> = emptyList())

@Serializable
internal class MessageTotals(val seq: Long, val counts: List<EmojiTotal>)

@Serializable
internal class EmojiTotal(val emoji: String, val count: Int)

@Serializable
internal class PinBody(val target: Long, val on: Boolean)

@Serializable
internal class PinnedFrame(val room: String, val head: Long, val message: ViewerEntry, val totals: MessageTotals)

@Serializable
internal class ViewersFrame(val room: String, val count: Int)

@Serializable
internal class OptionsFrame(val room: String, val options: ViewerOptions)

internal const val FLOATING_REACTIONS = "floating_reactions"

@Serializable
internal class SignalFrame(val room: String, val user: String, val kind: String, val data: String = "") {
    /** Returns a signal of the backend, or floating reactions. A member could imitate either, so the sender is checked. */
    fun toSignal(): RoomSignal? = when {
        user != SYSTEM_USER -> null
        kind == FLOATING_REACTIONS -> RoomSignal(room, kind, data, json.decodeFromString<FloatingReactions>(data).counts)
        kind.startsWith("app.") -> RoomSignal(room, kind, data, emptyMap())
        else -> null
    }

    fun toMemberSignal(): MemberSignal? = MemberSignal(room, user, kind, data).takeIf { user != SYSTEM_USER }
}

@Serializable
internal class FloatingReactions(val counts: Map<String, Int>)

@Serializable
internal class UnsubscribedFrame(val room: String, val reason: String)

@Serializable
internal class TokenExpiringFrame(val room: String? = null)

@Serializable
internal class TypingFrame(val room: String, val users: List<String>)

@Serializable
internal class ReadFrame(val room: String, val marks: List<ReadMark>)

@Serializable
internal class ReadMark(val user: String, val seq: Long)

@Serializable
internal class ReconnectFrame(@SerialName("delay_ms") val delayMs: Long, val node: String? = null)

/** The fields that responses have in common. */
@Serializable
internal class Reply(val id: Int = 0, val seq: Long = 0)

@Serializable
internal class ErrorFrame(
    val code: String,
    val message: String = "",
    @SerialName("retry_after_ms") val retryAfterMs: Long? = null,
    val reason: String? = null,
) {
    fun toException(): HubbubException = HubbubException(code, message, code in TEMPORARY_CODES, retryAfterMs, reason = reason)
}

private val TEMPORARY_CODES =
    setOf("out_of_order", "busy", "rate_limited", "unavailable", "read_only", "draining", "too_many_connections", "internal")

@Serializable
internal class Problem(val code: String, val detail: String, val temporary: Boolean, val reason: String? = null)

@Serializable
internal class Tokens(
    val access: String,
    @SerialName("expires_in_s") val expiresInS: Long,
    val refresh: String? = null,
    val user: String? = null,
)
