//! A user's inbox and unread counts, and history as finished messages.

use serde::{Deserialize, Serialize};

use super::ReactionSummary;
use crate::content::{Attachment, Custom, Thread};
use crate::id::{RoomId, UserId};
use crate::server::RoomState;

response_bodies! {
    /// A page of a user's rooms, the most recently active first.
    InboxPage {
        rooms: Vec<InboxRoom>,
        /// Absent on the last page. A filtered page can be short or empty and still have one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A room's state, with what a conversation list shows.
    InboxRoom {
        #[serde(flatten)]
        state: RoomState,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        external_id: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// The newest message that is not deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        last_message: Option<FinishedMessage>,
        /// Up to 10 members, ordered by id. `members` is the full count.
        participants: Vec<Participant>,
        /// Sorted. Absent if the room has none.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        labels: Vec<String>,
    }
    /// A member of a room, or the author of a message.
    Participant {
        user: UserId,
        name: String,
        display: String,
        /// An API key gets every user's external id. A user gets only their own.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        external_id: Option<String>,
    }
    /// The rooms with messages above the read marker, the most recently active first.
    UnreadCounts {
        rooms: Vec<UnreadCount>,
        /// Absent on the last page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A room's unread count as of `head`.
    UnreadCount {
        room: RoomId,
        head: u64,
        /// 1,000 means 1,000 or more.
        unread: u64,
        /// The seqs of the newest messages that `unread` leaves out, at most 1,000. With them, a client can keep the count current.
        uncounted: Vec<u64>,
        /// Present if `uncounted` does not reach back to the read marker, or the room is marked as unread.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        older: Option<OlderUnread>,
    }
    /// The part of an unread count that lies before the messages that `uncounted` covers.
    OlderUnread {
        /// The last seq of that part.
        through: u64,
        /// The room's ordinal at `through`.
        ordinal: u64,
        /// The seqs of that part's messages that the count includes.
        unread: Vec<u64>,
    }
    /// A page of finished messages, oldest first. Deleted and expired messages are left out.
    Transcript {
        messages: Vec<FinishedMessage>,
        /// The room's last seq when the page was read.
        head: u64,
        /// The `before` of the next older page. Absent if there is none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
        /// The `after` of the next newer page. Absent if there is none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<u64>,
    }
    /// A message with its edits, reactions and pin applied.
    FinishedMessage {
        seq: u64,
        user: UserId,
        /// Absent for the system user.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        author: Option<Participant>,
        /// When it was sent, as Unix time in milliseconds. An imported message has its original time.
        at: u64,
        text: String,
        /// When the text was last edited, as Unix time in milliseconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        edited_at: Option<u64>,
        /// Seq of the message that this one replies to.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attachments: Vec<Attachment>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        custom: Option<Custom>,
        /// In the order of each emoji's oldest remaining reaction.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<ReactionSummary>,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pinned: bool,
        /// Whether the message is end-to-end encrypted. `text` is then a placeholder.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        encrypted: bool,
    }
}

request_bodies! {
    /// Replaces all of a room's labels.
    RoomLabels {
        /// Each has 1 to 64 bytes, without commas or white space.
        #[cfg_attr(feature = "generate", schemars(length(min = 0, max = 16)))]
        labels: Vec<String>,
    }
}
