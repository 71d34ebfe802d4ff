//! Makes sure that the configured storage is the one that holds the installation's files.
//!
//! Otherwise an unmounted volume would take uploads that are hidden later, and deletions would succeed without removing anything.

use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, ensure};
use media::storage::{PartName, Storage};
use schema::ErrorCode;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{FileRecord, FileState, KnownStorage};
use store::{Expect, Records, RecordsExt};
use uuid::Uuid;

use super::check::RecordPages;
use super::{Files, claims, is_archive, telemetry};
use crate::outbound::shorten_s3_error;
use crate::platform::host::tick;

/// The files that an unknown storage is checked for.
const SAMPLE_FILES: usize = 16;
pub(super) const PROBE_EVERY: Duration = Duration::from_secs(30);
const PROBE_FAILING_EVERY: Duration = Duration::from_secs(5);
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);

impl Files {
    /// Fails with the problem that the last probe of the storage found, or that its last write had.
    pub fn health_check(&self) -> impl Fn() -> Result<(), String> + use<> {
        let probing = self.0.fault.clone();
        let writing = self.0.write_fault.clone();
        move || probing.check().and(writing.check())
    }

    pub(super) fn record_write(&self, bytes: usize, error: Option<&io::Error>) {
        self.0.last_write_bytes.store(bytes, Ordering::Relaxed);
        let reason = error.map(|error| format!("cannot write to the file storage: {}", shorten_s3_error(&error.to_string())));
        self.0.write_fault.set(reason.as_deref());
    }

    /// Lets the health check recover without waiting for the next upload. A storage may refuse only large objects, so the size is the same.
    async fn retry_failed_write(&self, storage: &Storage) {
        if self.0.write_fault.check().is_ok() {
            return;
        }
        let bytes = self.0.last_write_bytes.load(Ordering::Relaxed);
        let written = storage.put_scratch("", bytes).await;
        self.record_write(bytes, written.as_ref().err());
        if let Ok(name) = written
            && let Err(error) = storage.delete_scratch(&name).await
        {
            tracing::warn!(name, error = shorten_s3_error(&error.to_string()), "cannot delete a scratch object from the file storage");
        }
    }

    /// Errors: `Forbidden` without file storage, `Unavailable` if it is not the installation's or failed its last probe.
    pub(crate) async fn require_storage(&self) -> Result<(), RequestError> {
        self.own_storage().await?;
        self.0.fault.check().map_err(|_| unavailable())
    }

    /// The storage, for an upload or a deletion. It costs one read from the store and one from the storage.
    pub(super) async fn own_storage(&self) -> Result<&Storage, RequestError> {
        let storage = self.storage()?;
        verify(self.0.host.records(), storage).await.map_err(storage_failure)?;
        Ok(storage)
    }

    pub(super) async fn watch_storage(self, storage: Storage) {
        loop {
            let probe = async {
                if let Some(free) = storage.probe().await.context("cannot use the file storage")? {
                    telemetry::disk_free_bytes().set(free as f64);
                }
                verify(self.0.host.records(), &storage).await?;
                self.retry_failed_write(&storage).await;
                mark_once_used(self.0.host.records(), &storage).await?;
                claims::review(self.0.host.records(), &storage).await
            };
            let result = tokio::time::timeout(PROBE_TIMEOUT, probe).await.context("the file storage does not respond").flatten();
            match &result {
                Ok(()) => self.0.fault.set(None),
                // The store has its own health check.
                Err(error) if error.is::<store::Error>() => {}
                Err(error) => {
                    // The client's errors repeat their causes.
                    let reason = shorten_s3_error(&Vec::from_iter(error.chain().take(2).map(ToString::to_string)).join(": "));
                    if self.0.fault.check().is_ok() {
                        tracing::warn!(reason, "file storage failed its health check");
                    }
                    self.0.fault.set(Some(&reason));
                }
            }
            tick::sleep(if result.is_ok() && self.0.write_fault.check().is_ok() { PROBE_EVERY } else { PROBE_FAILING_EVERY }).await;
        }
    }
}

pub(super) fn storage_failure(error: anyhow::Error) -> RequestError {
    error.downcast::<store::Error>().map(RequestError::from).unwrap_or_else(|error| {
        tracing::warn!(error = shorten_s3_error(&format!("{error:#}")), "file storage failed");
        telemetry::errors("unavailable").increment(1);
        unavailable()
    })
}

pub(super) fn unavailable() -> RequestError {
    RequestError::new(ErrorCode::Unavailable, "file storage is unavailable; retry later")
}

/// Whether the storage is recorded as the installation's. `None` if no storage is.
pub async fn is_known_storage(records: &dyn Records, storage: &Storage) -> anyhow::Result<Option<bool>> {
    let Some((known, _)) = records.fetch::<KnownStorage>(KnownStorage::key_of()).await? else { return Ok(None) };
    Ok(Some(storage.marker().await?.or(storage.address()) == Some(known.identity)))
}

/// Succeeds for a known storage. Another becomes known if it holds the installation's files, or if there are none.
async fn verify(records: &dyn Records, storage: &Storage) -> anyhow::Result<()> {
    boxed(async move {
        let is_known = is_known_storage(records, storage).await?;
        if is_known == Some(true) {
            return Ok(());
        }
        let (lasting, transient) = sample(records).await?;
        // Data of an earlier release may have lost some files already, and may have been restored without its export archives.
        let expected = if lasting.is_empty() && is_known.is_some() { transient } else { lasting };
        let mut found = 0;
        let needed = if is_known.is_some() { expected.len() } else { expected.len().min(1) };
        for name in &expected {
            found += usize::from(storage.has_part(*name).await?);
        }
        ensure!(
            found >= needed,
            "the configured storage does not hold this installation's files; mount its volume or correct [files]. If the files are lost, \
         run `hubbub store check-files --allow-missing`"
        );
        match storage.address() {
            Some(address) if expected.is_empty() => record(records, storage.marker().await?.unwrap_or(address)).await,
            _ => accept(records, storage).await,
        }
    })
    .await
}

/// A bucket stays empty, and is known by its address, until it holds a file.
async fn mark_once_used(records: &dyn Records, storage: &Storage) -> anyhow::Result<()> {
    if storage.marker().await?.is_none()
        && let Some(name) = sample(records).await?.0.first()
        && storage.has_part(*name).await?
    {
        accept(records, storage).await?;
    }
    Ok(())
}

/// Marks the storage, and records it as the installation's.
pub(super) async fn accept(records: &dyn Records, storage: &Storage) -> anyhow::Result<()> {
    record(records, storage.mark().await.context("cannot write to the file storage")?).await
}

async fn record(records: &dyn Records, identity: Uuid) -> anyhow::Result<()> {
    let known = KnownStorage { identity };
    store::retry_unknown(|| records.store(&known, Expect::Any)).await?;
    Ok(())
}

/// The first parts of some finished files, and of some uploads, archives and files that are being removed.
async fn sample(records: &dyn Records) -> Result<(Vec<PartName>, Vec<PartName>), store::Error> {
    let mut pages = RecordPages::new(records);
    let mut lasting = Vec::new();
    let mut transient = Vec::new();
    while lasting.len() < SAMPLE_FILES
        && let Some(page) = pages.next().await?
    {
        for FileRecord { id, state, parts, .. } in page {
            let names = if state == FileState::Ready && !is_archive(id.0) { &mut lasting } else { &mut transient };
            names.extend(parts.first().map(|(part, _)| PartName { file: id.0, part: *part }));
            names.truncate(SAMPLE_FILES);
        }
    }
    Ok((lasting, transient))
}
