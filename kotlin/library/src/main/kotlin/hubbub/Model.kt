// The values that the client hands to the application.

package hubbub

import kotlinx.serialization.Serializable
import kotlinx.serialization.json.JsonObject

/** The ID of the author of the backend's own messages. No user can post under it. */
public const val SYSTEM_USER: String = "ffffffff-ffff-ffff-ffff-ffffffffffff"

/**
 * A chat message.
 *
 * @property room The room's ID.
 * @property seq The message's position in its room. Other events also take positions, so the numbers are not consecutive.
 * @property ordinal The number of messages in the room up to and including this one.
 * @property at When the message was sent, in Unix milliseconds. For an [imported] one, that is its original time.
 * @property user The author's ID.
 * @property text Markdown text. It can be empty if there are attachments or custom data.
 * @property reply The `seq` of the message that this one answers.
 * @property thread The `seq` of the first message of the thread that this one belongs to.
 * @property custom Application-defined data.
 * @property attachments The attached files.
 * @property encrypted Whether the content is end-to-end encrypted, in which case this SDK cannot read it.
 * @property imported Whether the message comes from another system's history. A bot should not answer it.
 * @property silent Whether the backend sent it without an unread count or a notification.
 * @property storedAt When the server stored the message, in Unix milliseconds. It differs from [at] only for an [imported] one.
 * @property edited In history and pins, whether the text was edited.
 * @property reactions In a member's history, the totals by emoji, the oldest first.
 */
@Serializable
public data class Message @JvmOverloads constructor(
    val room: String,
    val seq: Long,
    val ordinal: Long,
    val at: Long,
    val user: String,
    val text: String,
    val reply: Long? = null,
    val thread: Long? = null,
    val custom: JsonObject? = null,
    val attachments: List<Attachment> = emptyList(),
    val encrypted: Boolean = false,
    val imported: Boolean = false,
    val silent: Boolean = false,
    val storedAt: Long = at,
    val edited: Boolean = false,
    val reactions: Map<String, ReactionTotal> = emptyMap(),
)

/**
 * A file that is attached to a message.
 *
 * @property id The ID to pass to `GET /v1/files/{file}`.
 * @property name The file's name.
 * @property size The size in bytes.
 * @property contentType The media type.
 * @property width The width of a picture or video, in pixels.
 * @property height Its height, in pixels.
 * @property durationMs The length of audio or video.
 * @property placeholder A PNG of a few pixels in base64, to show while the preview loads.
 */
@Serializable
public data class Attachment @JvmOverloads constructor(
    val id: String,
    val name: String,
    val size: Long,
    val contentType: String,
    val width: Int? = null,
    val height: Int? = null,
    val durationMs: Long? = null,
    val placeholder: String? = null,
)

/**
 * A page of a room's history.
 *
 * @property room The room's ID.
 * @property messages Oldest first, with edits applied and without deleted messages.
 * @property before The position to pass to [HubbubClient.history] for the next older page, or null at the start of the room.
 * @property authors Display names by user ID.
 */
public data class HistoryPage(val room: String, val messages: List<Message>, val before: Long?, val authors: Map<String, String>)

/**
 * The open room to view, and how.
 *
 * @property room The room's ID. Pass either this or [name].
 * @property name The room's `external_id`.
 * @property workspace The external ID of the tenant in which to look for [name].
 * @property reactionEvents Also deliver each reaction in [HubbubClient.events]. They are read from history, which a busy room can outpace.
 */
public class SubscribeOptions(
    public val room: String? = null,
    public val name: String? = null,
    public val workspace: String? = null,
    public val reactionEvents: Boolean = false,
)

/**
 * The current state of a subscribed room.
 *
 * @property pins Up to 50 pinned messages, oldest first, with their edits applied.
 * @property reactions By a message's `seq`, the number of users for each of its 20 most used emoji, the most used first.
 * @property viewers The number of subscribed connections, which lags by up to 8 s.
 * @property custom The room's custom data, if the room shows it to viewers.
 * @property denied Which of `post`, `edit`, `delete` and `react` the room's type or moderation denies every viewer.
 */
public data class RoomView(
    val pins: List<Message>,
    val reactions: Map<Long, Map<String, Int>>,
    val viewers: Int,
    val custom: JsonObject?,
    val denied: List<String> = emptyList(),
)

/**
 * A signal of the backend, or floating reactions.
 *
 * @property room The room's ID.
 * @property kind Starts with `app.`, or is `floating_reactions`.
 * @property data What the backend sent.
 * @property counts The floating reactions by emoji, and otherwise empty.
 */
public data class RoomSignal(val room: String, val kind: String, val data: String, val counts: Map<String, Int>)

/**
 * A signal that a member sent with [HubbubClient.signal]. The sender chooses [kind] and [data] freely, so validate both.
 *
 * @property room The room's ID.
 * @property user The sender's ID.
 * @property kind The application's name for the signal.
 * @property data What the member sent.
 */
public data class MemberSignal(val room: String, val user: String, val kind: String, val data: String)

/**
 * How far the application has collected [HubbubClient.messages] or [HubbubClient.events]. Save it to continue after a restart.
 *
 * @property installation The server's data set. Positions from another one are discarded.
 * @property rooms The last delivered `seq` by room ID.
 */
@Serializable
public data class Positions(val installation: String, val rooms: Map<String, Long>)

/**
 * What to change in saved [Positions].
 *
 * @property installation Replaces the saved one.
 * @property rooms The new position by room ID, or null to delete the room's.
 */
public data class PositionChanges(val installation: String, val rooms: Map<String, Long?>)

/** The state of the client's connection. */
public sealed interface ConnectionState {
    /** The client is anonymous and has no subscription, so it needs no connection. */
    public data object Idle : ConnectionState

    /**
     * The client is connecting, or waiting to try again.
     *
     * @property cause Why the previous connection or attempt ended.
     */
    public data class Connecting(val cause: HubbubException? = null) : ConnectionState

    /**
     * The client is connected.
     *
     * @property user The signed-in user's ID, or null for an anonymous client.
     * @property installation The server's data set. When it changes, as after a restore, discard all stored messages.
     */
    public data class Connected(val user: String?, val installation: String) : ConnectionState

    /**
     * The client has stopped permanently.
     *
     * @property cause The error that stopped it, or null if the application did.
     */
    public data class Closed(val cause: HubbubException? = null) : ConnectionState
}

/** A notification that is not stored and is not replayed after a reconnect. */
public sealed interface Notice {
    /**
     * The users who are typing. It repeats every 3 s while they type; clear the indicator after 6 s without one.
     *
     * @property room The room's ID.
     * @property users The IDs of up to three other users. Empty when typing has ended.
     */
    public data class Typing(val room: String, val users: List<String>) : Notice

    /**
     * A member's read marker moved.
     *
     * @property room The room's ID.
     * @property user The member's ID, which may be the signed-in user's.
     * @property seq The last position that the member has read.
     */
    public data class Read(val room: String, val user: String, val seq: Long) : Notice

    /**
     * The names of authors in a subscribed room.
     *
     * @property room The room's ID.
     * @property names Display names by user ID.
     */
    public data class Authors(val room: String, val names: Map<String, String>) : Notice

    /**
     * The user's membership has ended, also while the client was away, or the server ended a subscription or refused to restore it.
     *
     * @property room The room's ID.
     * @property reason `removed` for a membership. For a subscription it is `banned`, `closed` or an error code.
     */
    public data class Unsubscribed(val room: String, val reason: String) : Notice

    /**
     * The server holds a different data set, so all positions were reset.
     *
     * @property installation The new data set.
     */
    public data class Reset(val installation: String) : Notice

    /**
     * A connection attempt, token callback, catch-up request or attention report failed, and the client will retry it.
     *
     * @property cause The failure.
     */
    public data class Retrying(val cause: HubbubException) : Notice
}
