//! Pure. The wire format between a node and the store process. Fields are named and unknown fields are ignored, so a node can talk to a
//! store process of the next release.

use bytes::Bytes;
use schema::SlotId;
use schema::level::Capability;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The inclusive range of protocol versions that a build supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRange {
    pub oldest: u16,
    pub newest: u16,
}

impl VersionRange {
    /// The version is one more than the feature level, because each level can add tables.
    pub const SUPPORTED: Self = Self { oldest: 1 + Capability::PREVIOUS.level().0, newest: 1 + Capability::CURRENT.level().0 };

    /// Returns the newest common version, or `None` if the ranges do not overlap.
    pub fn negotiate(self, other: Self) -> Option<u16> {
        let newest = self.newest.min(other.newest);
        (newest >= self.oldest.max(other.oldest)).then_some(newest)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Frame {
    /// The first frame, sent by the node.
    Hello {
        #[serde(rename = "speaks")]
        versions: VersionRange,
        nonce: Bytes,
    },
    /// The store process proves that it has the secret, and requests the same proof.
    Challenge {
        version: u16,
        nonce: Bytes,
        proof: Bytes,
    },
    Proof {
        proof: Bytes,
    },
    Welcome(Welcome),
    /// Sent instead of a challenge or a welcome. The connection then closes.
    Refused {
        #[serde(rename = "why")]
        reason: Refusal,
    },
    /// A request. The node stops waiting `timeout_ms` after its arrival.
    #[serde(rename = "ask")]
    Request {
        id: u64,
        #[serde(rename = "within_ms")]
        timeout_ms: u32,
        call: Call,
    },
    /// A response. Each request gets one, in any order.
    #[serde(rename = "answer")]
    Response {
        id: u64,
        #[serde(rename = "answered")]
        response: Response,
    },
    Ping {},
    Pong {},
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// An upper bound for all grants on the served data, except those counted in `LastGrant`.
    pub grant: u64,
    /// The limit on calls in flight. It applies separately to urgent and plain calls.
    pub calls_max: u32,
    pub bytes_max: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// There is no common protocol version.
    Version,
    /// The secret does not match.
    Secret,
    /// The connection limit is reached.
    Full,
}

/// The calls of `Journal` and `Records`. There is no `sync`, because every acknowledged write is durable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Call {
    Fence { slot: SlotId, epoch: u64 },
    Append { slot: SlotId, epoch: u64, head: u64, batch: Uuid, block: Bytes },
    Read { slot: SlotId, from: u64, limit: u32 },
    Trim { slot: SlotId, upto: u64 },
    Get { key: RowKey },
    Scan { partition: RowKey, from: Bytes, to: Bytes, limit: u32, newest_first: bool },
    Put { key: RowKey, value: Bytes, expect: Expected },
    PutMany { writes: Vec<RowWrite> },
    PutMax { key: RowKey, value: Bytes, stamp: u64 },
    Delete { key: RowKey },
    Partitions { after: RowKey, limit: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowKey {
    pub table: u8,
    pub partition: Bytes,
    #[serde(default, skip_serializing_if = "Bytes::is_empty")]
    pub sort: Bytes,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowWrite {
    pub key: RowKey,
    pub stamp: u64,
    /// An absent value deletes the row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<Bytes>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Expected {
    Any,
    Absent,
    Version(u64),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    Fenced {
        head: u64,
    },
    Stale {
        epoch: u64,
    },
    Applied {},
    Moved {
        epoch: u64,
        head: u64,
        last_batch: Option<Uuid>,
    },
    /// As many blocks as fit. An empty list means that there are no more.
    Blocks {
        blocks: Vec<NumberedBlock>,
    },
    Row {
        row: Option<FoundRow>,
    },
    /// As many partition keys as fit. An empty list means that there are no more.
    Partitions {
        partitions: Vec<Bytes>,
    },
    /// `more` means that further rows may follow the last one.
    Rows {
        rows: Vec<FoundRow>,
        more: bool,
    },
    Put {
        version: u64,
    },
    Conflict {
        version: u64,
    },
    Written {},
    Failed(Failure),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NumberedBlock {
    pub number: u64,
    pub block: Bytes,
}

/// A row without its table and partition, which are those of the request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundRow {
    #[serde(default, skip_serializing_if = "Bytes::is_empty")]
    pub sort: Bytes,
    pub value: Bytes,
    pub stamp: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Failure {
    /// The call may or may not have taken effect.
    Unknown {
        #[serde(rename = "why")]
        reason: String,
    },
    ReadOnly {
        #[serde(rename = "why")]
        reason: String,
    },
    Corrupt {
        #[serde(rename = "why")]
        reason: String,
    },
    MissingBlock {
        slot: u16,
        block: u64,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn negotiation_picks_the_newest_common_version() {
        let range = |oldest, newest| VersionRange { oldest, newest };
        assert_eq!(range(1, 2).negotiate(range(2, 3)), Some(2));
        assert_eq!(range(1, 2).negotiate(range(3, 4)), None);
    }
}
