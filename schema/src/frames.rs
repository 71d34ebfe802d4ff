//! The WebSocket frames that 0.3.0 lacks. `ClientEvent` and `ServerEvent` are released and cannot gain variants, so a decoder tries these
//! types for a tag that they do not have. The API documents show them as variants of the released types.

use serde::{Deserialize, Serialize};

use crate::access::{RoomAccess, ViewerBudget};
use crate::authz::Right;
use crate::content::Custom;
use crate::event::{Event, RoomSettings};
use crate::id::{InstallationId, RoomId};
use crate::server::server_events;
use crate::viewer::{Author, Subscribed, SubscriptionStart};
use crate::wire::Format;

/// From this protocol level on, the server sends `heartbeat` and clients need not ping.
pub const HEARTBEAT_LEVEL: u16 = 5;
/// From this protocol level on, a viewer starts with `snapshot` and gets `reaction_totals` instead of `react` events.
pub const SNAPSHOT_LEVEL: u16 = 5;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ExtraClientEvent {
    /// Answer the server's `heartbeat`. No response. Requires level 5.
    Heartbeat {},
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ExtraServerEvent {
    /// The client has been silent. Answer with `heartbeat` at once. Requires level 5.
    Heartbeat {},
    Snapshot(Box<ViewerSnapshot>),
    ReactionTotals(ReactionTotals),
    OwnReactions(OwnReactions),
    Pinned(Box<ViewerPin>),
    ViewerOptions(ViewerOptionsUpdate),
    ViewerPage(Box<ViewerPage>),
}

/// The `reconnect` frame with the fields that its released type lacks. `ServerEvent` decodes it without them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReconnectFrame {
    Reconnect(ReconnectTo),
}

server_events! {
    /// Close the connection and reconnect after this delay.
    ReconnectTo {
        delay_ms: u32,
        /// The origin of a node that has room. Try it first if it is configured or was in `ready.nodes`, and otherwise ignore it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        node: Option<String>,
    }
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

impl ViewerSnapshot {
    /// The `subscribed` frame with the same position and access, but without settings, events and authors.
    pub fn header(&self) -> Subscribed {
        let Self { room, installation, heartbeat_ms, access, viewers, head, ordinal, start, from, .. } = *self;
        Subscribed {
            room,
            installation,
            heartbeat_ms,
            settings: RoomSettings::default(),
            access,
            viewers,
            head,
            ordinal,
            start,
            from,
            events: Vec::new(),
            marks: Vec::new(),
            authors: Vec::new(),
        }
    }
}

/// The encoded `heartbeat` of both directions. Comparing with it is much cheaper than decoding, but a client may encode it differently.
pub fn heartbeat(format: Format) -> &'static [u8] {
    match format {
        Format::Json => br#"{"heartbeat":{}}"#,
        Format::MessagePack => b"\x81\xa9heartbeat\x80",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ServerEvent;
    use crate::server::Reconnect;

    #[test]
    fn a_reconnect_that_names_a_node_is_an_ordinary_one_for_the_released_type() {
        let released = ServerEvent::Reconnect(Reconnect { delay_ms: 7 });
        let frame = |node: Option<&str>| ReconnectFrame::Reconnect(ReconnectTo { delay_ms: 7, node: node.map(str::to_owned) });
        for format in [Format::Json, Format::MessagePack] {
            let named = format.encode(&frame(Some("https://a.example")));
            assert_eq!(ServerEvent::decode(format, &named).unwrap(), released);
            assert_eq!(format.decode::<ReconnectFrame>(&named).unwrap(), frame(Some("https://a.example")));
            assert_eq!(format.encode(&frame(None)), format.encode(&released));
        }
    }

    #[test]
    fn the_constant_is_the_encoding_of_both_directions() {
        for format in [Format::Json, Format::MessagePack] {
            assert_eq!(&format.encode(&ExtraClientEvent::Heartbeat {})[..], heartbeat(format));
            assert_eq!(&format.encode(&ExtraServerEvent::Heartbeat {})[..], heartbeat(format));
        }
    }
}
