//! State that a user's devices share: read markers, drafts and mentions.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::client::Status;
use crate::id::{RoomId, UserId};

/// How far a user has read a room; `put_max` with stamp = `seq`, so it only rises.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marker {
    pub user: UserId,
    pub room: RoomId,
    pub seq: u64,
    pub ordinal: u64,
}

impl Marker {
    pub fn key_of(user: UserId, room: RoomId) -> Key {
        Key::new(Table::Markers, &[user.as_bytes()], &[room.as_bytes()])
    }
}

impl Record for Marker {
    const TABLE: Table = Table::Markers;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user, self.room)
    }
}

/// A read marker, keyed by room. It is a hint that may lag behind the [`Marker`]. The stamp is `seq + delivered`, both of which only rise.
/// From feature level 3 it is only read, and [`ReceiptPosition`] is written instead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    pub room: RoomId,
    pub user: UserId,
    pub seq: u64,
    pub delivered: u64,
}

impl Receipt {
    pub fn key_of(room: RoomId, user: UserId) -> Key {
        Key::new(Table::Receipts, &[room.as_bytes()], &[user.as_bytes()])
    }
}

impl Record for Receipt {
    const TABLE: Table = Table::Receipts;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.user)
    }
}

/// How far a member has read or received a room. The stamp is `seq`. Each position has a row, so that a writer need not know the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptPosition {
    pub room: RoomId,
    pub user: UserId,
    pub is_read: bool,
    pub seq: u64,
}

impl Record for ReceiptPosition {
    const TABLE: Table = Table::Receipts;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::Receipts, &[self.room.as_bytes(), b"positions"], &[self.user.as_bytes(), &[self.is_read.into()]])
    }
}

/// A user's unsent text and unread flag in a room. The stamp is the time in milliseconds, or above the stored one if that is later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DraftRow {
    pub user: UserId,
    pub room: RoomId,
    #[serde(default)]
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread_from: Option<u64>,
}

impl DraftRow {
    pub fn key_of(user: UserId, room: RoomId) -> Key {
        Key::new(Table::Drafts, &[user.as_bytes()], &[room.as_bytes()])
    }
}

impl Record for DraftRow {
    const TABLE: Table = Table::Drafts;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user, self.room)
    }
}

/// The status that a user has chosen. No row means `online`. It is stamped like a [`DraftRow`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChosenStatus {
    pub user: UserId,
    pub status: Status,
}

impl ChosenStatus {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::Statuses, &[user.as_bytes()], &[])
    }
}

impl Record for ChosenStatus {
    const TABLE: Table = Table::Statuses;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// A message that mentions a user. The stamp is `seq`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MentionRow {
    pub user: UserId,
    pub room: RoomId,
    pub seq: u64,
}

impl MentionRow {
    /// Seqs per partition of the index. Part of the stored format.
    pub const BUCKET: u64 = 1 << 17;

    /// Where a mention of `user` is indexed. Only retention deletes rows; readers start at the user's read marker.
    pub fn index_key(user: UserId, room: RoomId, seq: u64) -> Key {
        Key::new(Table::Mentions, &[room.as_bytes(), user.as_bytes(), &(seq / Self::BUCKET).to_be_bytes()], &[&seq.to_be_bytes()])
    }
    /// Whether `key` comes from [`Self::key_of`], the layout that is written only while nodes of the base feature level need it.
    pub fn is_legacy_key(key: &Key) -> bool {
        key.table == Table::Mentions && key.partition.len() == size_of::<UserId>()
    }
    /// Where a message that mentions the whole channel is indexed, once for all members. The row's `user` is nil.
    pub fn channel_key(room: RoomId, seq: u64) -> Key {
        Key::new(Table::Mentions, &[room.as_bytes(), b"channel", &(seq / Self::BUCKET).to_be_bytes()], &[&seq.to_be_bytes()])
    }
    /// Where the room's newest message with any mention is indexed. The row's `user` is nil.
    pub fn latest_key(room: RoomId) -> Key {
        Key::new(Table::Mentions, &[room.as_bytes(), b"latest"], &[])
    }
    pub fn key_of(user: UserId, room: RoomId, seq: u64) -> Key {
        Key::new(Table::Mentions, &[user.as_bytes()], &[room.as_bytes(), &seq.to_be_bytes()])
    }
}

impl Record for MentionRow {
    const TABLE: Table = Table::Mentions;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user, self.room, self.seq)
    }
}
