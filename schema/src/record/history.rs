//! Journal projections that hold message content.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{Key, Record, Table};
use crate::EventBody;
use crate::event::Event;
use crate::id::{RoomId, UserId};
use crate::limits::HISTORY_BUCKET;

/// An event of a room; stamp = its seq, or `ERASURE_STAMP + seq of the deletion or edit` that removed its text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct HistoryRow(pub Event);

impl HistoryRow {
    pub fn bucket(seq: u64) -> u64 {
        seq.saturating_sub(1) / HISTORY_BUCKET
    }
    pub fn key_of(room: RoomId, seq: u64) -> Key {
        Key::new(Table::History, &[room.as_bytes(), &Self::bucket(seq).to_be_bytes()], &[&seq.to_be_bytes()])
    }
}

impl Record for HistoryRow {
    const TABLE: Table = Table::History;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.0.room, self.0.seq)
    }
}

/// The latest event that edited, deleted or pinned a message, or set one user's reaction with one emoji. The stamp is its seq.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Annotation(pub Event);

impl Annotation {
    /// All annotations of messages in one history bucket.
    pub fn partition(room: RoomId, target: u64) -> Key {
        Key::new(Table::Annotations, &[room.as_bytes(), &HistoryRow::bucket(target).to_be_bytes()], &[])
    }
    /// A second copy of a room's current pins, in one partition and sorted by the message's seq.
    pub fn pins(room: RoomId) -> Key {
        Key::new(Table::Annotations, &[room.as_bytes(), b"pins"], &[])
    }
    pub fn pin_key_of(room: RoomId, target: u64) -> Key {
        Key { sort: target.to_be_bytes().to_vec().into(), ..Self::pins(room) }
    }
    /// The key of a reaction with text, hashed because a deleted row keeps its key. Release 0.2.0 used [`Self::key_of`]; readers take the
    /// newer of the two rows. `suffix` starts with `r` and the user's id, which stay readable for scans.
    pub fn hashed_key_of(room: RoomId, target: u64, suffix: &[u8]) -> Key {
        let hash = Sha256::new_with_prefix(room.as_bytes()).chain_update(suffix).finalize();
        Self::key_of(room, target, &[&suffix[..suffix.len().min(17)], &[1], &hash[..16]].concat())
    }
    pub fn key_of(room: RoomId, target: u64, suffix: &[u8]) -> Key {
        Key { sort: [&target.to_be_bytes()[..], suffix].concat().into(), ..Self::partition(room, target) }
    }
}

impl Record for Annotation {
    const TABLE: Table = Table::Annotations;
    codec!();
    /// Panics: on an event without a target; only events about a message are annotations.
    fn key(&self) -> Key {
        let (target, suffix) = self.0.annotation_key().expect("an annotation refers to a message");
        match &self.0.body {
            EventBody::React { emoji, .. } if crate::emoji::is_text(emoji) => Self::hashed_key_of(self.0.room, target, &suffix),
            _ => Self::key_of(self.0.room, target, &suffix),
        }
    }
}

/// The event that a REST request with an `Idempotency-Key` produced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestKey {
    pub room: RoomId,
    pub user: UserId,
    pub cmid: crate::Cmid,
    pub seq: u64,
    pub at: u64,
}

impl RequestKey {
    pub fn key_of(room: RoomId, user: UserId, cmid: crate::Cmid) -> Key {
        Key::new(Table::RequestKeys, &[room.as_bytes(), user.as_bytes()], &[cmid.as_bytes()])
    }
}

impl Record for RequestKey {
    const TABLE: Table = Table::RequestKeys;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.user, self.cmid)
    }
}
