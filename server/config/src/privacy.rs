//! The `[privacy]` section: the erasure ledger's location and the audit log's retention.

use std::path::{Path, PathBuf};

use features::privacy::Ledger;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Account erasure and audit log retention.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Privacy {
    /// File that lists erased accounts, for restores. Empty means `erasures.jsonl` in `node.data_dir`.
    pub ledger: PathBuf,
    /// Days after which audit entries are deleted. 0 keeps them forever.
    pub audit_days: u32,
}

impl Privacy {
    pub fn ledger(&self, data_dir: &Path) -> Ledger {
        Ledger { path: if self.ledger.as_os_str().is_empty() { data_dir.join(Ledger::FILE_NAME) } else { self.ledger.clone() } }
    }
}
