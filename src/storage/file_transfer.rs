//! Includes the content of the file storage in store copies and scans.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use features::files::{Storage, absent_files, encrypt_files, is_archive, require_own_plaintext, require_unshared};
use hubbub_backup::Progress;
use hubbub_backup::storage::{DIRECTORY, bulk_storage, existing_storage, open_directory, used_storage};
use hubbub_config::Config;
use schema::InstallationId;
use schema::record::Table;
use store::Records;
use uuid::Uuid;

const INCOMPLETE: &str = "the copy is incomplete; run the same command again to resume";

/// The files that have a record in the backup.
async fn recorded_files(backup: &Path) -> anyhow::Result<BTreeSet<Uuid>> {
    let backup = backup.to_owned();
    let keys = tokio::task::spawn_blocking(move || store::embedded::backup_partitions(&backup, Table::Files)).await??;
    Ok(keys.iter().filter_map(|key| Uuid::from_slice(key).ok()).collect())
}

/// Adds the stored files that a backup omits, so that a scan also finds content that has lost its record.
pub(crate) async fn add_remaining(config: &Config, backup: &Path) -> anyhow::Result<()> {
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
pub(crate) async fn list_unreferenced(backup: &Path, config: &Config) -> anyhow::Result<Option<PathBuf>> {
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

/// Copies from the source's own directory to the target's storage. With a `target_key`, that storage then holds no unencrypted file.
pub async fn copy(
    source_data_dir: &Path,
    source_key: Option<[u8; 32]>,
    target: &Config,
    target_key: Option<[u8; 32]>,
) -> anyhow::Result<()> {
    let local = source_data_dir.join(DIRECTORY);
    let has_local = local.try_exists()? && !open_directory(&local, 0)?.files().await?.is_empty();
    let Some(storage) = bulk_storage(target)? else {
        ensure!(!has_local, "the data includes files; set files.s3_bucket or a shared files.dir, and run the same command again");
        return Ok(());
    };
    let storage = storage.with_key(target_key);
    let has_plain = target_key.is_some() && !storage.plain_files().await.context("cannot list the files")?.is_empty();
    if has_plain {
        require_unshared(&storage).await.context("cannot encrypt the files in place")?;
    }
    // This precedes all changes, which would otherwise divide the files between two keys. Copying checks only the objects that it meets.
    if target_key.is_some() && target_key != source_key && (has_plain || !has_local) {
        let mut progress = Progress::new("checking");
        storage.require_own_objects(&mut |bytes| progress.set(bytes)).await.context(INCOMPLETE)?;
    }
    if has_local {
        transfer(&open_directory(&local, 0)?.with_key(source_key), &storage).await.context(INCOMPLETE)?;
    }
    if has_plain {
        let mut progress = Progress::new("encrypting");
        let report = encrypt_files(&storage, None, |bytes| progress.set(bytes)).await.context(INCOMPLETE)?;
        if let Some(reason) = report.failed.values().next() {
            bail!(
                "the copy is incomplete, because files cannot be encrypted: {} in all; {reason}; replace it from a backup, or delete it \
                 and add --allow-missing",
                report.failed.len()
            );
        }
    }
    Ok(())
}

/// Fails if an encrypting [`copy`] would take another installation's files from it.
pub(crate) async fn ensure_encryptable(records: &dyn Records, config: &Config) -> anyhow::Result<()> {
    let Some(storage) = existing_storage(config)? else { return Ok(()) };
    require_own_plaintext(records, &storage).await.context("cannot encrypt the files in place")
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
