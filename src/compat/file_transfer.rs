//! The released functions that back up and restore the file storage. The command line uses `backup` directly.

use std::path::Path;

use crate::app::file_transfer::to_directory;
use crate::backup::storage::restore_target;
use crate::backup::{Backup, Backups, Location, Source, require_all};
use crate::config::Config;

/// For a store process, whose own data directory never holds the nodes' files.
pub fn with_shared_files(backup: Backup, config: &Config) -> Backup {
    to_directory(Backups::of_store_process(backup, None, config, &config.node.data_dir))
}

/// Copies a backup's files as they are into the configured storage.
pub async fn restore(from: &Path, config: &Config) -> anyhow::Result<()> {
    let source = Source::open(&Location::Path(from.to_owned()), config).await?;
    require_all(&source.read_files(config, Some(&restore_target(config)?)).await?.missing)
}
