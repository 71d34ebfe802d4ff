//! Records of imports.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::rest::RunningImport;
use crate::{Cmid, UserId};

/// An imported author who uses an existing account instead of a placeholder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MappedAuthor {
    /// The id that the placeholder would have had.
    pub author: UserId,
    pub user: UserId,
}

impl MappedAuthor {
    pub fn key_of(author: UserId) -> Key {
        Key::new(Table::MappedAuthors, &[author.as_bytes()], &[])
    }
}

impl Record for MappedAuthor {
    const TABLE: Table = Table::MappedAuthors;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.author)
    }
}

/// A placeholder account that its author can be invited to claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedAuthor {
    pub user: UserId,
    /// From the export, and not verified.
    pub email: Option<String>,
    /// A hash of the code that was sent to that address, and the code's expiry.
    pub mailed: Option<(Cmid, u64)>,
    /// The invitation waits to be sent. If it does not, and there is no `error`, it was sent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub queued: bool,
    /// Why the last attempt failed, unless the mail server only deferred it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl ImportedAuthor {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::ImportedAuthors, &[b"authors"], &[user.as_bytes()])
    }
}

impl Record for ImportedAuthor {
    const TABLE: Table = Table::ImportedAuthors;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// The heartbeat of a running import.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportRun {
    pub import: RunningImport,
    pub seen_at: u64,
}

impl ImportRun {
    pub fn key_of(id: &str) -> Key {
        Key::new(Table::ImportRuns, &[b"runs"], &[id.as_bytes()])
    }
}

impl Record for ImportRun {
    const TABLE: Table = Table::ImportRuns;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.import.id)
    }
}
