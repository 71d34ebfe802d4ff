//! Copies a file to the local disk, unencrypted, for a system tool to read.

use futures_util::TryStreamExt;
use schema::record::FileRecord;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;

use super::{Files, storage_error};

/// The name of the copy in a scratch directory.
pub(super) const INPUT: &str = "input";

impl Files {
    /// Fails unless the disk also has room for `output_bytes`. Storage errors are mapped, so that their kind does not blame the tool.
    pub(super) async fn copy_to_scratch(&self, file: &FileRecord, output_bytes: u64) -> anyhow::Result<TempDir> {
        let settings = &self.0.settings;
        tokio::fs::DirBuilder::new().recursive(true).mode(0o700).create(&settings.scratch_dir).await?;
        media::storage::check_space(&settings.scratch_dir, file.size() + output_bytes + settings.reserve_bytes)?;
        let scratch = tempfile::tempdir_in(&settings.scratch_dir)?;
        let mut copy = tokio::fs::File::create(scratch.path().join(INPUT)).await?;
        let mut content = self.read(file);
        while let Some(block) = content.try_next().await.map_err(|error| storage_error(file.id, error))? {
            copy.write_all(&block).await?;
        }
        copy.flush().await?;
        Ok(scratch)
    }
}
