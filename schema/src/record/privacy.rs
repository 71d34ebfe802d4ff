//! Records for data export, erasure and retention.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{Key, MentionRow, Record, Table};
use crate::rest::{ErasureRequester, ErasureStage, ExportState};
use crate::{FileId, JobId, RoomId, UserId};

/// The `reason` of a deletion by retention, by a timer, or with its channel.
pub const EXPIRED_REASON: &str = "expired";

/// A user posted, edited, reacted or became a member somewhere in this span of a room's events. The stamp is 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AuthorSpan {
    pub user: UserId,
    pub room: RoomId,
    /// Covers the seqs `span * EVENTS + 1 ..= (span + 1) * EVENTS`.
    pub span: u64,
}

impl AuthorSpan {
    /// Part of the stored format.
    pub const EVENTS: u64 = 256;
    /// Part of the stored format.
    pub(crate) const PER_BUCKET: u64 = 65_536;

    /// The first span of this span's bucket. Writers must store it too, whether or not it involves the user: the user's own partition
    /// holds only these rows, and they lead to the buckets' partitions.
    pub fn bucket_start(self) -> Self {
        Self { span: self.span - self.span % Self::PER_BUCKET, ..self }
    }

    /// The partition of the spans that follow `bucket_start`.
    pub fn bucket(self) -> Key {
        Key::new(Self::TABLE, &[self.user.as_bytes(), self.room.as_bytes(), &(self.span / Self::PER_BUCKET).to_be_bytes()], &[])
    }
}

impl Record for AuthorSpan {
    const TABLE: Table = Table::AuthorSpans;
    codec!();
    fn key(&self) -> Key {
        let key = Key::new(Self::TABLE, &[self.user.as_bytes()], &[self.room.as_bytes(), &self.span.to_be_bytes()]);
        if *self == self.bucket_start() { key } else { Key { sort: key.sort, ..self.bucket() } }
    }
}

/// The progress of an account's erasure, and afterwards its receipt. The row is permanent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureRow {
    pub user: UserId,
    /// The random part of the receipt code.
    pub id: JobId,
    pub requested_by: ErasureRequester,
    pub requested_at: u64,
    /// The end of the first pass. A second pass repeats the stages later, to catch writes that were in flight.
    pub finished_at: Option<u64>,
    pub stage: ErasureStage,
    /// The last room and span that this stage has processed.
    pub cursor: Option<(RoomId, u64)>,
    pub messages: u64,
    pub rooms_left: u64,
    pub rooms_handed_over: u64,
    /// The names of the features whose data is erased.
    pub erased: Vec<String>,
}

impl ErasureRow {
    pub const SHARDS: u8 = 16;

    pub fn partition(shard: u8) -> Key {
        Key::new(Table::Erasures, &[&[shard]], &[])
    }
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::Erasures, &[&[user.as_bytes()[15] % Self::SHARDS]], &[user.as_bytes()])
    }
}

impl Record for ErasureRow {
    const TABLE: Table = Table::Erasures;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// A username that the user has given up. Erasure uses it to find the remaining claim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerName {
    pub user: UserId,
    pub name: String,
}

impl Record for FormerName {
    const TABLE: Table = Table::FormerNames;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.user.as_bytes()], &[&Sha256::digest(self.name.as_bytes())[..]])
    }
}

/// A user's latest data export.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportRow {
    pub user: UserId,
    pub requested_at: u64,
    pub state: ExportState,
    pub percent: u8,
    /// While an export runs, this is still the previous archive.
    pub file: Option<FileId>,
    pub size: u64,
    pub expires_at: u64,
}

impl ExportRow {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::Exports, &[user.as_bytes()], &[])
    }
}

impl Record for ExportRow {
    const TABLE: Table = Table::Exports;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// The retention policy of a room or workspace, and how far it has been applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionRow {
    pub room: RoomId,
    pub max_age_s: Option<u32>,
    /// Every message up to this seq has exceeded the maximum age.
    pub cursor: u64,
    /// Timers that still have messages to remove, oldest first. Only the last one can be open.
    pub timers: Vec<MessageTimer>,
    /// The first and last seq of a range that has expired but may not be deleted yet. A short range may remain after its deletion.
    pub pending: Option<(u64, u64)>,
    pub expired: Vec<ExpiredRange>,
    /// The stamp of the room's `ExpiredRanges` row.
    pub revision: u64,
    /// A job for this room is stored with this due time.
    pub due: u64,
    /// Set by release 0.4.0, which schedules no sweep for some messages before this time. The next sweep schedules one for then.
    pub poll_until: u64,
}

impl RetentionRow {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::Retention, &[room.as_bytes()], &[])
    }
}

impl Record for RetentionRow {
    const TABLE: Table = Table::Retention;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// The messages after the seq `after`, and up to `through`, disappear `seconds` after they were sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageTimer {
    pub seconds: u32,
    pub after: u64,
    pub after_ordinal: u64,
    /// `None` while the timer applies to new messages.
    pub through: Option<u64>,
    /// The timer has been applied up to this seq.
    pub cursor: u64,
}

/// Every message after the seq `after`, and up to `seq`, has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ExpiredRange {
    pub after: u64,
    pub after_ordinal: u64,
    pub seq: u64,
    pub ordinal: u64,
}

/// What unread counts and compact pages skip. It shares the partition of the room's latest mention, so that one read finds both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiredRanges {
    pub room: RoomId,
    /// Ascending and disjoint.
    pub ranges: Vec<ExpiredRange>,
}

impl Record for ExpiredRanges {
    const TABLE: Table = Table::Mentions;
    codec!();
    fn key(&self) -> Key {
        Key { sort: bytes::Bytes::from_static(b"expired"), ..MentionRow::latest_key(self.room) }
    }
}
