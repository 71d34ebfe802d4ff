//! Reactions as totals, and the paged list of a message's reactions.

use serde::{Deserialize, Serialize};

use crate::id::UserId;

response_bodies! {
    /// The reactions to the message at `seq`. Spellings that differ only in variation selectors count as one emoji.
    MessageReactions {
        seq: u64,
        /// The totals include every `react` event up to this seq, and no later one.
        as_of: u64,
        /// Ordered by each emoji's oldest reaction.
        totals: Vec<ReactionSummary>,
        /// The number of rarely used emoji that `totals` leaves out. It lists at least 20.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        omitted: Option<u32>,
    }
    /// The reactions to a message with one emoji.
    ReactionSummary {
        emoji: String,
        count: u32,
        /// The first 20 users who reacted, or fewer if the response has very many reactions.
        users: Vec<UserId>,
        /// Whether the caller is among those who reacted.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        own: bool,
    }
    /// `GET /v1/rooms/{room}/reactions`. Deleted messages, and those that never had a reaction, are omitted.
    RoomReactions { reactions: Vec<MessageReactions> }
    /// `GET /v1/rooms/{room}/messages/{seq}/reactions`, ordered by emoji and then by user ID.
    ReactionPage {
        reactions: Vec<ReactionEntry>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// One user's reaction.
    ReactionEntry { emoji: String, user: UserId }
}
