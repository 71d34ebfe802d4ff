//! Backups of the store and the files: writing, verifying and restoring them.
//!
//! A backup has the store's `journal` and `records`, the objects in `files/`, their checksums in `files.json`, and a `manifest`. The
//! manifest is written last, and nothing is a backup without it.

pub mod check;
mod create;
mod destination;
mod index;
mod ledger;
mod ledger_keeper;
mod location;
mod plan;
mod progress;
mod source;
pub mod status;
pub mod storage;

use std::path::PathBuf;
use std::sync::Arc;

use features::files::Defects;
use hubbub_config as config;
use serde::{Deserialize, Serialize};
use store::BackupSummary;

pub use create::Backups;
pub use ledger::BackupLedger;
pub use ledger_keeper::LedgerKeeper;
pub use location::Location;
pub use location::Staging;
pub use progress::Progress;
pub use source::Source;

const MANIFEST: &str = "manifest";
const STORE_FILES: [&str; 2] = ["journal", "records"];
const PARALLEL_PARTS: usize = 8;

/// Writes a consistent backup of the store to a directory. The backend decides how.
pub type Backup = Arc<dyn Fn(PathBuf) -> store::StoreFuture<'static, Result<BackupSummary, store::Error>> + Send + Sync>;

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    pub to: Location,
    /// An earlier backup, whose files are not read from the file storage again.
    pub previous: Option<Location>,
    pub allow_missing: bool,
    /// A copy that the caller deletes does not count as the last backup.
    pub is_temporary: bool,
    /// The caller's settings. If they are the defaults, the server uses its own.
    pub s3: config::Backup,
}

impl Request {
    pub fn new(to: Location) -> Self {
        Self { to, previous: None, allow_missing: false, is_temporary: false, s3: config::Backup::default() }
    }
}

/// The result of writing, verifying or restoring a backup.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    pub rows: u64,
    /// The size of the rows and the files.
    pub bytes: u64,
    pub files: u64,
    /// The part of `bytes` that came from the previous backup.
    pub reused_bytes: u64,
    pub missing: Defects,
    /// What was left out, or could not be checked.
    pub warnings: Vec<String>,
}

/// Fails with the start of the list, unless it is empty.
pub fn require_all(missing: &Defects) -> anyhow::Result<()> {
    const SHOWN_MAX: usize = 20;
    let shown: String = missing.iter().take(SHOWN_MAX).map(|(file, defect)| format!("\n  file {file} is {defect}")).collect();
    anyhow::ensure!(
        missing.is_empty(),
        "missing or damaged files: {}; check the storage, or add --allow-missing to go on without them and list them all{shown}",
        missing.len()
    );
    Ok(())
}
