//! Checks the file storage and the bucket of backups by writing a scratch object. `Ok(Some(_))` is a warning.

use std::io;

use anyhow::{Context, bail};
use hubbub_config::Config;
use uuid::Uuid;

use super::storage::{directory, open_interactive_bucket, open_storage};
use super::{Location, MANIFEST};

const SCRATCH_BYTES: usize = 4_096;

/// Fails unless a node could write to its file directory. A missing one is not created: that could hide an unmounted volume, or give it
/// the wrong owner.
pub fn directory_is_writable(config: &Config) -> anyhow::Result<()> {
    let directory = std::path::absolute(directory(config))?;
    let nearest = directory.ancestors().find(|path| path.exists()).unwrap_or(&directory);
    tempfile::tempfile_in(nearest).map(drop).with_context(|| format!("cannot write to {}", nearest.display()))
}

/// Writes, lists, reads and deletes, as a node does.
pub async fn files(config: &Config) -> anyhow::Result<Option<anyhow::Error>> {
    if config.files.s3_bucket.is_empty() && !directory(config).exists() {
        directory_is_writable(config)?;
        return Ok(Some(anyhow::anyhow!("{} does not exist, so a node would create it", directory(config).display())));
    }
    let storage = open_storage(config)?.context("no file storage is configured")?;
    let name = storage.put_scratch("", SCRATCH_BYTES).await.context("cannot write")?;
    let listed = storage.probe().await;
    let read = storage.get_object(&name).await;
    let deleted = storage.delete_scratch(&name).await;
    listed.context("cannot list")?;
    // Some services show a new object only after a while.
    if let Err(error) = read
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error).context("cannot read");
    }
    Ok(deleted.with_context(|| format!("cannot delete {name}, and so cannot remove files")).err())
}

/// Makes the requests of a backup to `to`, with one object. A backup deletes nothing, so its key may lack that right.
pub async fn bucket(config: &Config, to: &Location) -> anyhow::Result<Option<anyhow::Error>> {
    let Location::Bucket { name, prefix } = to else { bail!("expected s3://BUCKET/PREFIX, not {to}") };
    let bucket = open_interactive_bucket(name, &config.backup_service())?;
    bucket.probe().await.context("cannot list")?;
    bucket.has_object(&format!("{prefix}{MANIFEST}")).await.context("cannot look for an earlier backup")?;
    let object = bucket.put_scratch(prefix, SCRATCH_BYTES).await.context("cannot write")?;
    Ok(bucket.delete_scratch(&object).await.with_context(|| format!("cannot delete {object}, which backups do not need")).err())
}

/// The configuration names no bucket, so this lists one that does not exist. That finds a wrong endpoint, and with some services a wrong key.
pub async fn service(config: &Config) -> anyhow::Result<Option<anyhow::Error>> {
    let missing = open_interactive_bucket(&format!("hubbub-check-{}", Uuid::new_v4()), &config.backup_service())?;
    if let Err(error) = missing.probe().await
        && !["NoSuchBucket", "AccessDenied"].iter().any(|code| error.to_string().contains(code))
    {
        return Err(error).context("cannot use the service");
    }
    Ok(Some(anyhow::anyhow!("nothing was written; name the bucket with --backup s3://BUCKET/PREFIX")))
}
