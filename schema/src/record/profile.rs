//! Account data kept apart from the `User` row: settings, the search directory and password resets.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::account::hash_bytes;
use super::{Key, Record, Table};
use crate::id::UserId;

/// A user's status text and privacy settings. A missing row means the defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserSettings {
    pub user: UserId,
    #[serde(default)]
    pub status_text: String,
    #[serde(default)]
    pub hide_last_seen: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status_until: Option<u64>,
}

impl UserSettings {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::UserSettings, &[user.as_bytes()], &[])
    }
}

impl Record for UserSettings {
    const TABLE: Table = Table::UserSettings;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// A row of the user search index. Its key is a keyed hash of a part of the user's names, and is not repeated in the value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserTerm {
    pub user: UserId,
    #[serde(skip)]
    pub partition: Bytes,
    #[serde(skip)]
    pub sort: Bytes,
}

impl Record for UserTerm {
    const TABLE: Table = Table::UserTerms;
    codec!();
    fn key(&self) -> Key {
        Key { table: Self::TABLE, partition: self.partition.clone(), sort: self.sort.clone() }
    }
}

/// The secret of the user search index, and the progress of adding the users that predate it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserIndexState {
    #[serde(with = "hash_bytes")]
    pub secret: [u8; 32],
    /// The lower-case username after which the backfill resumes. Empty once it is complete.
    pub indexed_up_to: String,
    pub is_complete: bool,
}

impl UserIndexState {
    pub fn key_of() -> Key {
        Key::new(Table::UserIndex, &[b"state"], &[])
    }
}

impl Record for UserIndexState {
    const TABLE: Table = Table::UserIndex;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// A copy of a user's names, in the shards that nodes of feature level 1 cache.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectoryEntry {
    pub user: UserId,
    pub name: String,
    pub display: String,
}

impl DirectoryEntry {
    const SHARDS: u8 = 64;

    pub fn shard_of(user: UserId) -> u8 {
        user.as_bytes()[15] % Self::SHARDS
    }
    pub fn partition(shard: u8) -> Key {
        Key::new(Table::UserSearch, &[&[shard]], &[])
    }
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::UserSearch, &[&[Self::shard_of(user)]], &[user.as_bytes()])
    }
}

impl Record for DirectoryEntry {
    const TABLE: Table = Table::UserSearch;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// The stamp of this row rises after every change to the shard, which invalidates cached copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectoryVersion {
    pub shard: u8,
}

impl DirectoryVersion {
    pub fn partition() -> Key {
        Key::new(Table::UserSearch, &[b"versions"], &[])
    }
}

impl Record for DirectoryVersion {
    const TABLE: Table = Table::UserSearch;
    codec!();
    fn key(&self) -> Key {
        Key::new(Table::UserSearch, &[b"versions"], &[&[self.shard]])
    }
}

/// Present once the users that predate the directory have been added to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectoryBackfill {
    pub finished_at: u64,
}

impl DirectoryBackfill {
    pub fn key_of() -> Key {
        Key::new(Table::UserSearch, &[b"backfill"], &[])
    }
}

impl Record for DirectoryBackfill {
    const TABLE: Table = Table::UserSearch;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// The latest password reset code issued for a user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordReset {
    pub user: UserId,
    /// SHA-256 of the code and the password hash that it replaces, so any password change invalidates the code.
    #[serde(with = "hash_bytes")]
    pub code_hash: [u8; 32],
    pub created_by: UserId,
    pub expires_at: u64,
}

impl PasswordReset {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::PasswordResets, &[user.as_bytes()], &[])
    }
}

impl Record for PasswordReset {
    const TABLE: Table = Table::PasswordResets;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}
