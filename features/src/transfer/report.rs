//! The options of an import, and its progress and result.

use std::collections::BTreeMap;

use bytes::Bytes;
use schema::{RoomId, UserId};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    pub workspace: Option<String>,
    pub room: Option<String>,
    /// A username.
    pub owner: Option<String>,
    /// `author=username`, one per line.
    pub map: String,
    pub dry_run: bool,
    pub fetch_files: bool,
    pub private: bool,
    pub skip_bad: bool,
}

/// In a dry run, the counts say what would be added.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    pub done: bool,
    pub error: Option<String>,
    pub format: String,
    pub percent: u64,
    /// The last room.
    pub room: RoomId,
    pub rooms: u64,
    pub messages: u64,
    /// Messages that an earlier import added.
    pub existing: u64,
    pub reactions: u64,
    pub pins: u64,
    pub files: u64,
    pub lines: u64,
    /// Invalid entries, and the first hundred of their errors.
    pub bad: u64,
    pub problems: Vec<String>,
    /// Counts by reason.
    pub skipped: BTreeMap<String, u64>,
    /// Only in the last report.
    pub authors: Vec<AuthorReport>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AuthorReport {
    /// The id and name in the export. `map` accepts either.
    pub key: String,
    pub name: String,
    pub user: UserId,
    /// `None` in a dry run, if the account does not exist yet.
    pub username: Option<String>,
    /// Whether the account is a placeholder that nobody has claimed.
    pub placeholder: bool,
}

impl Report {
    pub(super) fn skip(&mut self, reason: &str) {
        *self.skipped.entry(reason.to_owned()).or_default() += 1;
    }

    pub(super) fn line(&self) -> Bytes {
        [&schema::wire::to_json(self)[..], b"\n"].concat().into()
    }
}
