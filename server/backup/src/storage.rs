//! Opens the configured file storage, and the buckets of backups.

use std::path::{Path, PathBuf};

use anyhow::Context;
use features::files::{Bucket, Storage};
use features::outbound::http1_builder;
use hubbub_config::{self as config, Backend, Config};

/// The name in a data directory and in a backup.
pub const DIRECTORY: &str = "files";

/// `None` if nodes can share the store but no shared file storage is configured.
pub fn open_storage(config: &Config) -> anyhow::Result<Option<Storage>> {
    open_with(config, open_interactive_bucket)
}

/// Like `open_storage`, for commands that transfer all files. It waits for minutes on a slow or failing bucket.
pub fn bulk_storage(config: &Config) -> anyhow::Result<Option<Storage>> {
    open_with(config, open_bucket)
}

fn open_with(config: &Config, open_bucket: fn(&str, &config::Backup) -> std::io::Result<Storage>) -> anyhow::Result<Option<Storage>> {
    let files = &config.files;
    if !files.s3_bucket.is_empty() {
        return open_bucket(&files.s3_bucket, &config::Backup::like(files)).map(Some).context("invalid S3 settings in [files]");
    }
    if config.store.backend != Backend::Embedded && files.dir.as_os_str().is_empty() {
        return Ok(None);
    }
    open_directory(&directory(config), config.store.reserve_bytes.saturating_add(files.reserve_bytes)).map(Some)
}

/// Like `bulk_storage`, but does not create a missing directory.
pub fn existing_storage(config: &Config) -> anyhow::Result<Option<Storage>> {
    if config.files.s3_bucket.is_empty() && !directory(config).try_exists()? { Ok(None) } else { bulk_storage(config) }
}

/// Like `bulk_storage`, but falls back to the data directory.
pub fn restore_target(config: &Config) -> anyhow::Result<Storage> {
    bulk_storage(config)?.map_or_else(|| open_directory(&directory(config), 0), Ok)
}

/// The configured bucket or `files.dir` if an installation has used it, and may therefore still be running on it.
pub async fn used_storage(config: &Config) -> anyhow::Result<Option<Storage>> {
    let is_configured = !config.files.s3_bucket.is_empty() || !config.files.dir.as_os_str().is_empty();
    let Some(storage) = existing_storage(config)?.filter(|_| is_configured) else { return Ok(None) };
    let is_used = storage.marker().await?.is_some() || !storage.parts().await?.is_empty();
    Ok(is_used.then_some(storage))
}

pub(super) fn directory(config: &Config) -> PathBuf {
    if config.files.dir.as_os_str().is_empty() { config.node.data_dir.join(DIRECTORY) } else { config.files.dir.clone() }
}

pub fn open_directory(path: &Path, reserve_bytes: u64) -> anyhow::Result<Storage> {
    Storage::local(path, reserve_bytes).with_context(|| format!("cannot open the file directory {}", path.display()))
}

pub(super) fn open_bucket(name: &str, settings: &config::Backup) -> std::io::Result<Storage> {
    Storage::s3_for_bulk(&bucket(name, settings), settings.s3_virtual_hosted, http1_builder)
}

/// Gives up within seconds, for a caller who is waiting.
pub(super) fn open_interactive_bucket(name: &str, settings: &config::Backup) -> std::io::Result<Storage> {
    Storage::s3_with_client(&bucket(name, settings), settings.s3_virtual_hosted, http1_builder)
}

fn bucket<'a>(name: &'a str, settings: &'a config::Backup) -> Bucket<'a> {
    let config::Backup { s3_endpoint: endpoint, s3_region: region, s3_access_key: access_key, s3_secret: secret, .. } = settings;
    Bucket { name, endpoint, region, access_key, secret }
}
