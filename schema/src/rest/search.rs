//! Request and response bodies for search, threads and saved messages.

use serde::{Deserialize, Serialize};

use super::{MessageReactions, Profile};
use crate::content::{Attachment, Thread};
use crate::{Event, RoomId, RoomKind, RoomSettings, UserId};

/// What a message search reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SearchBackend {
    /// The built-in index.
    Embedded,
    /// An OpenSearch index.
    Opensearch,
    /// Recent history only: there is no index, or it is unavailable.
    Scan,
}

request_bodies! {
    /// `PUT /v1/rooms/{room}/threads/{seq}/read`.
    ReadThread {
        /// The last reply that was read.
        seq: u64,
        /// Makes the replies after `seq` unread again, and follows the thread. Otherwise the marker only rises.
        #[serde(default)]
        unread: bool,
    }
}

response_bodies! {
    /// A message as it reads now, with edits applied.
    CurrentMessage {
        room: RoomId,
        seq: u64,
        user: UserId,
        /// When it was sent, as Unix time in milliseconds. An imported message has its original time.
        at: u64,
        text: String,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        attachments: Vec<Attachment>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        thread: Option<Thread>,
    }
    /// Part of a snippet. It is message text, not HTML.
    SnippetPart { text: String, highlight: bool }
    /// A message that matches a search.
    SearchHit { message: CurrentMessage, snippet: Vec<SnippetPart> }
    /// A channel or group that matches a search.
    SearchRoom { room: RoomId, kind: RoomKind, settings: RoomSettings, joined: bool }
    /// `GET /v1/search`.
    SearchResults {
        /// Newest first, unless `sort` is `relevance`.
        messages: Vec<SearchHit>,
        users: Vec<Profile>,
        rooms: Vec<SearchRoom>,
        backend: SearchBackend,
        /// Present while history is being indexed and results may be incomplete. An estimate from 0 to 99.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        indexed_percent: Option<u8>,
        /// Present if there may be more messages, even after a short page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// `GET /v1/admin/search`.
    SearchStatus {
        backend: SearchBackend,
        /// Messages in the index. Absent if there is no index, or it is unavailable.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        documents: Option<u64>,
        /// Changes that this node has yet to write to the index.
        pending: u64,
        /// Present while history is being indexed. An estimate from 0 to 99.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        indexed_percent: Option<u8>,
    }
    /// A thread's reply count and latest activity.
    ThreadSummary {
        root: u64,
        /// Without deleted replies.
        replies: u64,
        last_seq: u64,
        last_at: u64,
        /// Up to three authors of the latest replies.
        authors: Vec<UserId>,
        /// Of two summaries of a thread, the one with the higher version is newer.
        version: u64,
    }
    /// `GET /v1/rooms/{room}/threads`.
    ThreadSummaries { threads: Vec<ThreadSummary> }
    /// `GET /v1/rooms/{room}/threads/{seq}`. Apply `events`, then `marks`.
    ThreadPage {
        summary: ThreadSummary,
        following: bool,
        read_seq: u64,
        /// The root, then this page's replies, oldest first. Deleted messages are omitted.
        events: Vec<Event>,
        marks: Vec<Event>,
        /// With `totals`, the reactions of these messages, which `marks` then omits.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reactions: Vec<MessageReactions>,
        /// Leads to older replies.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A thread that the caller follows.
    FollowedThread {
        room: RoomId,
        summary: ThreadSummary,
        /// Unread replies, counted up to 100.
        unread: u32,
        /// The root. Absent if it was deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        message: Option<CurrentMessage>,
        /// With `latest=true`: up to three of the newest replies, oldest first.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        latest: Vec<CurrentMessage>,
    }
    /// The last reply that a member has read.
    ThreadReceipt { user: UserId, seq: u64 }
    /// `GET /v1/rooms/{room}/threads/{seq}/receipts`.
    ThreadReceipts {
        receipts: Vec<ThreadReceipt>,
        /// Present if there may be more, even after a short page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// `GET /v1/me/threads`: most recently active first.
    FollowedThreads {
        threads: Vec<FollowedThread>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// `GET /v1/me/saved`: most recently saved first.
    SavedMessages {
        messages: Vec<CurrentMessage>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// `GET /v1/me/saved/{room}`.
    SavedInRoom { seqs: Vec<u64> }
}
