//! The options of an import, and its progress and result.

use std::collections::BTreeMap;

use bytes::Bytes;
use schema::{RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::skips::is_loss;

const REASONS_MAX: usize = 300;
const EXCERPT_BYTES_MAX: usize = 200;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// A name, or the ID of an existing workspace to import into.
    pub workspace: Option<String>,
    /// Creates the workspace even if another one has its name.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub new_workspace: bool,
    pub room: Option<String>,
    /// A username.
    pub owner: Option<String>,
    /// `author=username`, one per line.
    pub map: String,
    pub dry_run: bool,
    pub fetch_files: bool,
    /// Makes all new channels private.
    pub private: bool,
    /// Makes new channels public if the export does not say whether they were. `private` takes precedence.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub public: bool,
    pub skip_bad: bool,
}

/// In a dry run, the counts say what would be added.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// Identifies the import while it runs.
    pub id: String,
    pub done: bool,
    pub error: Option<String>,
    /// If the import stopped because its workspace's name is in use: the workspaces that have the name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub same_name: Vec<ExistingWorkspace>,
    pub format: String,
    pub percent: u64,
    /// The last room.
    pub room: RoomId,
    pub rooms: u64,
    pub messages: u64,
    /// Messages that an earlier import added.
    pub existing: u64,
    /// Those of them whose text this import corrected.
    pub repaired: u64,
    pub reactions: u64,
    pub pins: u64,
    pub files: u64,
    pub lines: u64,
    /// Invalid entries, and the first hundred of their errors.
    pub bad: u64,
    pub problems: Vec<String>,
    /// Counts by reason.
    pub skipped: BTreeMap<String, u64>,
    /// Counts by reason of what was imported but needs attention.
    pub warnings: BTreeMap<String, u64>,
    /// The first example of each reason.
    pub examples: BTreeMap<String, String>,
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

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExistingWorkspace {
    pub id: RoomId,
    pub name: String,
    pub members: u32,
}

impl Report {
    /// The reasons of `skipped` that mean a lost message, text or file. A summary shows them first.
    pub fn losses(&self) -> Vec<&String> {
        self.skipped.keys().filter(|reason| is_loss(reason)).collect()
    }

    pub(super) fn skip(&mut self, reason: &str, example: &str) {
        let reason = self.note(reason, example);
        *self.skipped.entry(reason).or_default() += 1;
    }

    pub(super) fn warn(&mut self, reason: &str, example: &str) {
        let reason = self.note(reason, example);
        *self.warnings.entry(reason).or_default() += 1;
    }

    /// Returns the reason to count under. Reasons can name the export's fields, so their number is limited. Losses have a reserve.
    fn note(&mut self, reason: &str, example: &str) -> String {
        let max = if is_loss(reason) { 2 * REASONS_MAX } else { REASONS_MAX };
        let reason = Some(excerpt(reason)).filter(|reason| self.examples.len() < max || self.examples.contains_key(reason));
        let reason = reason.unwrap_or_else(|| "other content".into());
        self.examples.entry(reason.clone()).or_insert_with(|| excerpt(example));
        reason
    }

    pub(super) fn line(&self) -> Bytes {
        #[derive(Serialize)]
        struct Line<'a> {
            #[serde(flatten)]
            report: &'a Report,
            losses: Vec<&'a String>,
        }
        [&schema::wire::to_json(&Line { report: self, losses: self.losses() })[..], b"\n"].concat().into()
    }
}

/// One printable line. URLs lose their query, which may hold the export's access token.
fn excerpt(text: &str) -> String {
    let words = text[..text.floor_char_boundary(EXCERPT_BYTES_MAX)].split(|c: char| c == ' ' || c.is_control());
    words.map(|word| word.split_once('?').filter(|(url, _)| url.contains("://")).map_or(word, |(url, _)| url)).collect::<Vec<_>>().join(" ")
}
