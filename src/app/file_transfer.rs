//! Opens the configured file storage, and includes its content in backups, restores and store copies.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use features::files::{Bucket, Storage, is_archive};
use indicatif::{HumanBytes, ProgressBar};
use schema::record::Table;
use uuid::Uuid;

use crate::admin::handler::Backup;
use crate::config::{Backend, Config};

/// The name in a data directory and in a backup.
const DIRECTORY: &str = "files";
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// `None` if nodes can share the store but no shared file storage is configured.
pub fn open_storage(config: &Config) -> anyhow::Result<Option<Storage>> {
    let files = &config.files;
    if !files.s3_bucket.is_empty() {
        let bucket = Bucket {
            name: &files.s3_bucket,
            endpoint: &files.s3_endpoint,
            region: &files.s3_region,
            access_key: &files.s3_access_key,
            secret: &files.s3_secret,
        };
        return Storage::s3(&bucket).map(Some).context("invalid S3 settings in [files]");
    }
    if config.store.backend != Backend::Embedded && files.dir.as_os_str().is_empty() {
        return Ok(None);
    }
    open_directory(&directory(config), config.store.reserve_bytes.saturating_add(files.reserve_bytes)).map(Some)
}

fn directory(config: &Config) -> PathBuf {
    if config.files.dir.as_os_str().is_empty() { config.node.data_dir.join(DIRECTORY) } else { config.files.dir.clone() }
}

fn open_directory(path: &Path, reserve_bytes: u64) -> anyhow::Result<Storage> {
    Storage::local(path, reserve_bytes).with_context(|| format!("cannot open the file directory {}", path.display()))
}

fn has_entries(path: &Path) -> io::Result<bool> {
    Ok(path.try_exists()? && std::fs::read_dir(path)?.next().is_some())
}

/// Copies the files after the records, so that every file in the backup's records is complete unless it was deleted meanwhile.
pub fn with_files(backup: Backup, config: &Config) -> Backup {
    let config = Arc::new(config.clone());
    Arc::new(move |to: PathBuf| {
        let (records, config) = (backup(to.clone()), config.clone());
        Box::pin(async move {
            let mut summary = records.await?;
            let copied = back_up(&config, &to).await;
            summary.bytes += copied.map_err(|error| store::Error::Unusable(format!("the backup is incomplete: {error:#}")))?;
            Ok(summary)
        })
    })
}

/// For a store process, whose own data directory never holds the nodes' files.
pub fn with_shared_files(backup: Backup, config: &Config) -> Backup {
    let mut config = config.clone();
    config.store.backend = Backend::Remote;
    with_files(backup, &config)
}

/// The files that have a record in the backup. Content without a record could be neither served nor erased.
async fn recorded_files(backup: &Path) -> anyhow::Result<BTreeSet<Uuid>> {
    let backup = backup.to_owned();
    let keys = tokio::task::spawn_blocking(move || store::embedded::backup_partitions(&backup, Table::Files)).await??;
    Ok(keys.iter().filter_map(|key| Uuid::from_slice(key).ok()).collect())
}

/// Like `open_storage`, but does not create a missing directory.
fn existing_storage(config: &Config) -> anyhow::Result<Option<Storage>> {
    if config.files.s3_bucket.is_empty() && !directory(config).try_exists()? { Ok(None) } else { open_storage(config) }
}

async fn back_up(config: &Config, to: &Path) -> anyhow::Result<u64> {
    if !config.files.backup {
        return Ok(0);
    }
    // A directory without a manifest is not a backup.
    let (manifest, pending) = (to.join("manifest"), to.join("manifest.pending"));
    rename_durably(&manifest, &pending, to).await?;
    let (mut files, mut bytes) = (recorded_files(to).await?, 0);
    files.retain(|file| !is_archive(*file));
    if !files.is_empty() {
        let source = existing_storage(config)?.context(
            "the data includes files, but their storage was not found; restart this process with the nodes' files.dir or \
             files.s3_bucket, or with files.backup = false, and back up to a new directory",
        )?;
        bytes = transfer(&source, &open_directory(&to.join(DIRECTORY), config.store.reserve_bytes)?, Some(files)).await?;
    }
    rename_durably(&pending, &manifest, to).await?;
    Ok(bytes)
}

/// Adds the stored files that a backup omits, so that a scan also finds content that has lost its record.
pub async fn add_remaining(config: &Config, backup: &Path) -> anyhow::Result<()> {
    let Some(source) = existing_storage(config)?.filter(|_| config.files.backup) else { return Ok(()) };
    transfer(&source, &open_directory(&backup.join(DIRECTORY), config.store.reserve_bytes)?, None).await.map(drop)
}

async fn rename_durably(from: &Path, to: &Path, parent: &Path) -> io::Result<()> {
    tokio::fs::rename(from, to).await?;
    tokio::fs::File::open(parent).await?.sync_all().await
}

/// Copies a backup's files as they are into the configured storage.
pub async fn restore(from: &Path, config: &Config) -> anyhow::Result<()> {
    let source = from.join(DIRECTORY);
    if !has_entries(&source)? {
        return Ok(());
    }
    let target = open_storage(config)?.map_or_else(|| open_directory(&directory(config), 0), Ok)?;
    let files = recorded_files(from).await?;
    let copied = transfer(&open_directory(&source, 0)?, &target, Some(files)).await;
    copied.map(drop).context("the restore is incomplete; empty the data directory and restore again")
}

/// Writes the ids of stored files without a record in the backup to a list, and returns its path if there are any.
///
/// Only the operator may delete them, because a live installation may share the storage.
pub async fn list_unreferenced(backup: &Path, config: &Config) -> anyhow::Result<Option<PathBuf>> {
    let Some(storage) = existing_storage(config)? else { return Ok(None) };
    let (stored, recorded) = (storage.files().await?, recorded_files(backup).await?);
    let ids: Vec<String> = stored.difference(&recorded).map(Uuid::to_string).collect();
    if ids.is_empty() {
        return Ok(None);
    }
    let list = config.node.data_dir.join("unreferenced-files.txt");
    tokio::fs::write(&list, ids.join("\n") + "\n").await?;
    Ok(Some(list))
}

/// Copies from the source's own directory to the target's storage. Files that are there already get the target's encryption in place.
pub async fn copy(
    source_data_dir: &Path,
    source_key: Option<[u8; 32]>,
    target: &Config,
    target_key: Option<[u8; 32]>,
) -> anyhow::Result<()> {
    let (local, storage) = (source_data_dir.join(DIRECTORY), open_storage(target)?);
    let source = match &storage {
        _ if has_entries(&local)? => open_directory(&local, 0)?,
        Some(storage) if target_key.is_some() => storage.clone(),
        _ => return Ok(()),
    };
    let storage = storage.context("the data includes files; set files.s3_bucket or a shared files.dir, and run the same command again")?;
    let copied = transfer(&source.with_key(source_key), &storage.with_key(target_key), None).await;
    copied.map(drop).context("the copy is incomplete; run the same command again to resume")
}

async fn transfer(source: &Storage, target: &Storage, only: Option<BTreeSet<Uuid>>) -> anyhow::Result<u64> {
    let (spinner, mut logged) = (ProgressBar::new_spinner(), Instant::now());
    let mut report = |bytes: u64| {
        spinner.set_message(format!("{} of files copied", HumanBytes(bytes)));
        if logged.elapsed() > PROGRESS_INTERVAL {
            tracing::info!(bytes, "copying files");
            logged = Instant::now();
        }
    };
    let copied = source.copy_to(target, only, &mut report).await;
    spinner.finish_and_clear();
    copied.context("cannot copy the files")
}
