// Messages and the changes to them, as the client hands them to the application.

package hubbub

import kotlinx.serialization.json.JsonObject

/** A message, or a change to messages. Later versions may add types, so a `when` needs an `else`. */
public interface RoomEvent {
    /** The room's ID. */
    public val room: String

    /** The event's own position in its room. */
    public val seq: Long

    /** When the server stored the event, or the original time of an imported message, in Unix milliseconds. */
    public val at: Long

    /** The ID of the user who caused the event. */
    public val user: String

    /**
     * A message was posted.
     *
     * @property message The message as it was posted.
     */
    public data class Posted(val message: Message) : RoomEvent {
        override val room: String = message.room
        override val seq: Long = message.seq
        override val at: Long = message.at
        override val user: String = message.user
    }

    /**
     * A message's text or custom data was replaced.
     *
     * @property target The message's `seq`.
     * @property text The new text, or null if it did not change or is [encrypted].
     * @property custom The new custom data, or null if it did not change.
     * @property encrypted Whether the new text is end-to-end encrypted, in which case this SDK cannot read it.
     */
    public data class Edited(
        override val room: String,
        override val seq: Long,
        override val at: Long,
        override val user: String,
        val target: Long,
        val text: String? = null,
        val custom: JsonObject? = null,
        val encrypted: Boolean = false,
    ) : RoomEvent

    /**
     * A message was deleted.
     *
     * @property target The message's `seq`.
     * @property reason Only a moderator or the server gives one.
     */
    public data class Deleted(
        override val room: String,
        override val seq: Long,
        override val at: Long,
        override val user: String,
        val target: Long,
        val reason: String? = null,
    ) : RoomEvent

    /**
     * A reaction was added or removed.
     *
     * @property target The message's `seq`.
     * @property emoji The reaction.
     * @property on Whether it was added.
     */
    public data class Reacted(
        override val room: String,
        override val seq: Long,
        override val at: Long,
        override val user: String,
        val target: Long,
        val emoji: String,
        val on: Boolean,
    ) : RoomEvent

    /**
     * Retention removed old messages, without a [Deleted] for each.
     *
     * @property through No message up to this `seq` remains.
     */
    public data class HistoryDropped(
        override val room: String,
        override val seq: Long,
        override val at: Long,
        override val user: String,
        val through: Long,
    ) : RoomEvent
}
