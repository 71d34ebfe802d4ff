//! The `[privacy]` section: the erasure ledger, the audit log's retention, edit history and presence.

use std::path::{Path, PathBuf};

use features::privacy::Ledger;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Account erasure and audit log retention.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Privacy {
    /// File that lists erased accounts, for restores. Empty means `erasures.jsonl` in `node.data_dir`.
    pub ledger: PathBuf,
    /// Days after which audit entries are deleted. 0 keeps them forever.
    pub audit_days: u32,
    /// Keep the earlier text of edited messages, and show it to the room's members.
    ///
    /// With `false`, each new edit permanently removes the earlier text, and that of older edits is hidden. Set it on every node.
    pub edit_history: bool,
    /// Let users outside tenants see each other's presence without sharing a room, as a friends list needs.
    ///
    /// Any such user who knows another's ID then sees their presence, unless that user is invisible or has blocked them.
    /// Set it on every node.
    pub open_presence: bool,
}

impl Default for Privacy {
    fn default() -> Self {
        Self { ledger: PathBuf::new(), audit_days: 0, edit_history: true, open_presence: false }
    }
}

impl Privacy {
    pub fn ledger(&self, data_dir: &Path) -> Ledger {
        Ledger { path: if self.ledger.as_os_str().is_empty() { data_dir.join(Ledger::FILE_NAME) } else { self.ledger.clone() } }
    }
}
