//! Includes the content of the file storage in store copies and scans, and in backups made through the library.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, ensure};
use features::files::{Storage, absent_files, is_archive, require_unshared};
use schema::InstallationId;
use schema::record::Table;
use store::{BackupSummary, Records};
use uuid::Uuid;

pub use crate::backup::storage::open_storage;
use crate::backup::storage::{DIRECTORY, bulk_storage, existing_storage, open_directory, used_storage};
use crate::backup::{Backup, Backups, Location, Progress, Request};
pub use crate::compat::file_transfer::{restore, with_shared_files};
use crate::config::Config;

/// Adds the files to a backup of the store. Unlike [`Backups`] with records, it fails if one is deleted meanwhile.
pub fn with_files(backup: Backup, config: &Config) -> Backup {
    to_directory(Backups::new(backup, None, config))
}

pub(crate) fn to_directory(backups: Backups) -> Backup {
    Arc::new(move |to: PathBuf| {
        let backups = backups.clone();
        Box::pin(async move {
            let report = backups.create(&Request::new(Location::Path(to))).await;
            let report = report.map_err(|error| error.downcast().unwrap_or_else(|error| store::Error::Unusable(format!("{error:#}"))))?;
            Ok(BackupSummary { rows: report.rows, bytes: report.bytes })
        })
    })
}

/// The files that have a record in the backup.
async fn recorded_files(backup: &Path) -> anyhow::Result<BTreeSet<Uuid>> {
    let backup = backup.to_owned();
    let keys = tokio::task::spawn_blocking(move || store::embedded::backup_partitions(&backup, Table::Files)).await??;
    Ok(keys.iter().filter_map(|key| Uuid::from_slice(key).ok()).collect())
}

/// Adds the stored files that a backup omits, so that a scan also finds content that has lost its record.
pub async fn add_remaining(config: &Config, backup: &Path) -> anyhow::Result<()> {
    let Some(source) = existing_storage(config)?.filter(|_| config.files.backup) else { return Ok(()) };
    transfer(&source, &open_directory(&backup.join(DIRECTORY), config.store.reserve_bytes)?).await
}

/// The export archives that the backup has records of, and that the storage lacks.
pub(crate) async fn lost_archives(backup: &Path, storage: &Storage) -> anyhow::Result<Vec<Uuid>> {
    let mut archives = recorded_files(backup).await?;
    archives.retain(|file| is_archive(*file));
    Ok(if archives.is_empty() { Vec::new() } else { archives.difference(&storage.files().await?).copied().collect() })
}

/// Writes the ids of stored files without a record in the backup to a list, and returns its path if there are any.
///
/// Only the operator may delete them, because a live installation may share the storage.
pub async fn list_unreferenced(backup: &Path, config: &Config) -> anyhow::Result<Option<PathBuf>> {
    let Some(storage) = existing_storage(config)? else { return Ok(None) };
    let stored = storage.files().await?;
    let recorded = recorded_files(backup).await?;
    let ids: Vec<String> = stored.difference(&recorded).map(Uuid::to_string).collect();
    if ids.is_empty() {
        return Ok(None);
    }
    let list = config.node.data_dir.join("unreferenced-files.txt");
    tokio::fs::write(&list, ids.join("\n") + "\n").await?;
    Ok(Some(list))
}

/// Keeps a store that has a new installation ID from deleting the files of an original that still runs.
pub(crate) async fn claim_storage(config: &Config, installation: InstallationId) {
    let claim = async {
        if let Some(storage) = used_storage(config).await? {
            storage.claim(installation.0).await?;
        }
        anyhow::Ok(())
    };
    if let Err(error) = claim.await {
        tracing::warn!(error = format!("{error:#}"), "cannot use the file storage; make sure that no other installation runs on it");
    }
}

/// Copies from the source's own directory to the target's storage. Files that are there already get the target's encryption in place.
pub async fn copy(
    source_data_dir: &Path,
    source_key: Option<[u8; 32]>,
    target: &Config,
    target_key: Option<[u8; 32]>,
) -> anyhow::Result<()> {
    let local = source_data_dir.join(DIRECTORY);
    let storage = bulk_storage(target)?;
    let source = match &storage {
        _ if local.try_exists()? && !open_directory(&local, 0)?.files().await?.is_empty() => open_directory(&local, 0)?,
        Some(storage) if target_key.is_some() => {
            if source_key.is_none() {
                require_unshared(storage).await.context("cannot encrypt the files in place")?;
            }
            storage.clone()
        }
        _ => return Ok(()),
    };
    let storage = storage.context("the data includes files; set files.s3_bucket or a shared files.dir, and run the same command again")?;
    let copied = transfer(&source.with_key(source_key), &storage.with_key(target_key)).await;
    copied.context("the copy is incomplete; run the same command again to resume")
}

/// Fails unless [`copy`] would leave every finished file that `records` name in the configured storage.
pub(crate) async fn ensure_present(records: &dyn Records, source_data_dir: &Path, config: &Config) -> anyhow::Result<()> {
    let mut absent = absent_files(records, existing_storage(config)?.as_ref()).await.context("cannot check the file storage")?;
    let local = source_data_dir.join(DIRECTORY);
    if !absent.is_empty() && local.try_exists()? {
        let not_local = BTreeSet::from_iter(absent_files(records, Some(&open_directory(&local, 0)?)).await?);
        absent.retain(|file| not_local.contains(file));
    }
    ensure!(
        absent.is_empty(),
        "the copy is incomplete, because the configured storage lacks files: {} in all, such as {}; copy the source's files.dir or bucket \
         into it and run the same command again, or add --allow-missing if they are lost",
        absent.len(),
        absent[0]
    );
    Ok(())
}

async fn transfer(source: &Storage, target: &Storage) -> anyhow::Result<()> {
    let mut progress = Progress::new("copying");
    source.copy_to(target, None, &mut |bytes| progress.set(bytes)).await.map(drop).context("cannot copy the files")
}
