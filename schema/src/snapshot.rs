//! The frames for viewers at protocol level 5: a snapshot of the room, and reaction totals in place of single reactions.

use serde::{Deserialize, Serialize};

use crate::access::{RoomAccess, ViewerBudget};
use crate::authz::Right;
use crate::content::Custom;
use crate::event::{Event, RoomSettings};
use crate::id::{InstallationId, RoomId};
use crate::server::server_events;
use crate::viewer::{Author, SubscriptionStart};

/// From this protocol level on, a viewer starts with `snapshot` and gets `reaction_totals` instead of `react` events.
pub const SNAPSHOT_LEVEL: u16 = 5;

server_events! {
    /// Follows the `ok` for `subscribe` at level 5, in place of `subscribed`: the room's state as of `head`.
    ViewerSnapshot {
        room: RoomId,
        installation: InstallationId,
        /// Two silent intervals close the connection.
        heartbeat_ms: u32,
        settings: RoomSettings,
        access: RoomAccess,
        options: ViewerOptions,
        /// The number of viewers that was last announced, or 0 if none was.
        viewers: u32,
        head: u64,
        ordinal: u64,
        start: SubscriptionStart,
        /// The lowest seq that `messages` or `events` covers.
        from: u64,
        /// The latest messages, oldest first. Empty if `start` is `resumed`.
        messages: Vec<ViewerEntry>,
        /// If `start` is `resumed`, all events after the request's `after` except reactions.
        events: Vec<Event>,
        /// The pinned messages, oldest first.
        pins: Vec<ViewerEntry>,
        /// `totals` covers every message from this seq on, and the pinned ones. Those that it omits have no reactions.
        totals_from: u64,
        totals: Vec<MessageTotals>,
        authors: Vec<Author>,
    }
    /// A message with its latest text and custom data.
    ViewerEntry {
        event: Event,
        /// When the text was last edited, as Unix time in milliseconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        edited_at: Option<u64>,
    }
    /// What the room gives viewers besides its events, and what it denies them.
    #[derive(Default)]
    ViewerOptions {
        /// Whether viewers get the backend's signals and floating reactions.
        signals: bool,
        show_custom: bool,
        show_attachments: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        budget: Option<ViewerBudget>,
        /// The room's custom data, if `show_custom` is set and the room has any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// Which of `post`, `edit`, `delete` and `react` the room's type or moderation denies every viewer, whatever `access` allows.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        denied: Vec<Right>,
    }
    /// Replaces the `options` of `snapshot`, after a change of the room's access, custom data or denials. Requires level 5.
    ViewerOptionsUpdate { room: RoomId, options: ViewerOptions }
    /// Stands for the events `from..=to`, which are all reactions; the range may be empty. `totals` are as of `to`. Requires level 5.
    ReactionTotals { room: RoomId, from: u64, to: u64, totals: Vec<MessageTotals> }
    /// The reactions to the message at `seq`: its 20 most used emoji, the most used first.
    MessageTotals { seq: u64, counts: Vec<EmojiTotal> }
    /// The number of users who have reacted with an emoji.
    EmojiTotal { emoji: String, count: u32 }
    /// Follows `snapshot` if the signed-in viewer has reacted to any message that its `totals` cover. Requires level 5.
    OwnReactions { room: RoomId, own: Vec<OwnReaction> }
    /// A reaction of the viewer to the message at `seq`.
    OwnReaction { seq: u64, emoji: String }
    /// A newly pinned message as of `head`, shortly after its `pin` event. Requires level 5.
    ViewerPin { room: RoomId, head: u64, message: ViewerEntry, totals: MessageTotals, authors: Vec<Author> }
    /// The response to a viewer's `messages` at level 5: all messages in `from..=to`, as of `head` or later.
    ViewerPage {
        id: u32,
        room: RoomId,
        from: u64,
        to: u64,
        head: u64,
        messages: Vec<ViewerEntry>,
        /// The messages that it omits have no reactions.
        totals: Vec<MessageTotals>,
        own: Vec<OwnReaction>,
        authors: Vec<Author>,
    }
}
