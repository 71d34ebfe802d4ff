//! Records about backups, restores and the file storage. They are never encrypted, so that a process without the key can use them.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Key, Record, Table};
use crate::UserId;

/// Stores the only record of a type under a name in `Installations`.
macro_rules! singleton {
    ($name:ident, $partition:literal) => {
        impl $name {
            pub fn key_of() -> Key {
                Key::new(Table::Installations, &[$partition], &[])
            }
        }

        impl Record for $name {
            const TABLE: Table = Table::Installations;
            codec!();
            fn key(&self) -> Key {
                Self::key_of()
            }
        }
    };
}

singleton!(BackupStatus, b"backup status");
singleton!(Restored, b"restored");
singleton!(RestoredAccounts, b"restored accounts");
singleton!(KnownStorage, b"file storage");

/// When the last backups ended, in Unix milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupStatus {
    pub succeeded_at: Option<u64>,
    pub failed_at: Option<u64>,
}

/// Exists if the data, or data that it descends from, was restored from a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// An event after this time may have the room and seq of another event, which the backup did not contain.
    pub seqs_reused_after: u64,
}

/// The accounts in a restored backup that had been erased since. Every node adds them to its erasure ledger before it serves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoredAccounts {
    /// Each user, and when the erasure was requested.
    pub erased: Vec<(UserId, u64)>,
}

impl RestoredAccounts {
    /// More would exceed the size of a row.
    pub const USERS_MAX: usize = 30_000;
}

/// The directory or bucket that is known to hold the installation's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownStorage {
    pub identity: Uuid,
}
