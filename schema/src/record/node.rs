//! Records about the data set itself.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::id::{InstallationId, SlotId};

/// The slot's journal is projected up to and including this block. It is written with `put_max`, and the stamp is `block`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watermark {
    pub slot: SlotId,
    pub block: u64,
}

impl Watermark {
    pub fn key_of(slot: SlotId) -> Key {
        Key::new(Table::Watermarks, &[&slot.0.to_be_bytes()], &[])
    }
}

impl Record for Watermark {
    const TABLE: Table = Table::Watermarks;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.slot)
    }
}

/// The data set's identity. A restored or emptied data set gets a new one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Installation {
    pub id: InstallationId,
    pub created_at: u64,
    /// The number of slots that rooms and sessions are divided into. It is fixed at creation.
    #[serde(default = "default_slots", skip_serializing_if = "is_default_slots")]
    pub slots: u16,
}

/// The default slot count.
pub const SLOTS: u16 = 256;

fn default_slots() -> u16 {
    SLOTS
}
fn is_default_slots(slots: &u16) -> bool {
    *slots == SLOTS
}

impl Installation {
    pub fn key_of() -> Key {
        Key::new(Table::Installations, &[b"installation"], &[])
    }
}

impl Record for Installation {
    const TABLE: Table = Table::Installations;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// A join token for the cluster that serves this data. Anyone who can read it can already read everything that the cluster serves.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterInvite {
    /// The invitation is invalid for any other installation, for example after a restore.
    pub installation: InstallationId,
    /// The advertised address of the node that wrote the row.
    pub by: String,
    /// A single-use token. Empty means that the writer is about to found the cluster.
    pub token: String,
}

impl ClusterInvite {
    pub fn key_of() -> Key {
        Key::new(Table::Installations, &[b"group invite"], &[])
    }
}

impl Record for ClusterInvite {
    const TABLE: Table = Table::Installations;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// Prevents journal trimming while a backup reads the journals. `until` is in Unix milliseconds, on the backup process's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupHold {
    pub until: u64,
}

impl BackupHold {
    pub fn key_of() -> Key {
        Key::new(Table::Installations, &[b"backup"], &[])
    }
}

impl Record for BackupHold {
    const TABLE: Table = Table::Installations;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// The last grant that a process issued to itself, on a possibly shared store without a cluster to issue grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastGrant {
    pub grant: u64,
}

impl LastGrant {
    pub fn key_of() -> Key {
        Key::new(Table::Grants, &[b"last"], &[])
    }
}

impl Record for LastGrant {
    const TABLE: Table = Table::Grants;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// An import's progress. A second run resumes from here, regardless of the file's length.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportCursor {
    /// SHA-256 of the room and of the file's first 64 KiB, hex.
    pub name: String,
    /// The number of lines imported.
    pub lines: u64,
    /// The room's head after those lines.
    pub head: u64,
}

impl ImportCursor {
    pub fn key_of(name: &str) -> Key {
        Key::new(Table::ImportCursors, &[name.as_bytes()], &[])
    }
}

impl Record for ImportCursor {
    const TABLE: Table = Table::ImportCursors;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.name)
    }
}

/// A sketch of one day's active users, merged from all nodes. It does not reveal which users it counted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveDay {
    /// UTC days since 1970.
    pub day: u32,
    /// Identifies the key that user IDs were hashed with. Sketches with different keys cannot be merged.
    pub hashed_by: u64,
    /// A HyperLogLog with 2^14 one-byte registers. A hash's first 14 bits select the register, which holds one plus the most leading zeros
    /// seen in the other 50 bits.
    pub registers: Bytes,
}

impl ActiveDay {
    pub fn partition() -> Key {
        Key::new(Table::ActiveUsers, &[b"days"], &[])
    }
    pub fn key_of(day: u32, hashed_by: u64) -> Key {
        Key::new(Table::ActiveUsers, &[b"days"], &[&day.to_be_bytes(), &hashed_by.to_be_bytes()])
    }
}

impl Record for ActiveDay {
    const TABLE: Table = Table::ActiveUsers;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.day, self.hashed_by)
    }
}
