//! Removes the location from the attachments that releases before 0.7.0 stored with it. One node schedules a job for each, once.

use std::time::Duration;

use media::{location, sniff};
use schema::error::RequestError;
use schema::level::Capability;
use schema::record::{FileRecord, FileState, LocationBackfill};
use schema::timing::Backoff;
use schema::{ErrorCode, FileId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use super::check::RecordPages;
use super::{Files, is_archive};
use crate::jobs::{self, Handler, Job};
use crate::now_ms;
use crate::platform::SERVER;

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// Every release has stripped all metadata from the images that it stored under these types.
const STRIPPED_TYPES: [&str; 4] = ["image/jpeg", "image/png", "image/gif", "image/webp"];
/// The jobs are spread out, so that they read about 10 files or 20 MB a second.
const FILE_INTERVAL_MS: u64 = 100;
const BYTES_PER_MS: u64 = 20_000;
/// Downloads and backups that are running still need the replaced parts.
const KEEP_REPLACED_MS: u64 = 24 * 3_600_000;
/// A file that keeps failing on working storage is missing or damaged.
const ATTEMPTS_MAX: u32 = 10;

/// Runs until the future is dropped.
pub(super) async fn run(files: Files) {
    let backfill = Backfill(files.clone());
    tokio::join!(jobs::run(files.0.location_jobs.clone(), backfill.clone()), backfill.schedule_once());
}

#[derive(Clone)]
struct Backfill(Files);

impl Backfill {
    async fn schedule_once(&self) {
        for attempt in 0.. {
            let moved = self.0.0.host.slots_moved();
            match self.try_schedule().await {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "cannot list the attachments that may have a location; retrying"),
            }
            let _ = tokio::time::timeout(BACKOFF.delay(attempt), moved).await;
        }
    }

    /// Returns whether some node has scheduled the jobs.
    async fn try_schedule(&self) -> Result<bool, store::Error> {
        let inner = &self.0.0;
        let records = inner.host.records();
        // An older node could still store a location.
        if !inner.host.supports(Capability::SafeDefaults) {
            return Ok(false);
        }
        if records.get(LocationBackfill::key_of()).await?.is_some() {
            return Ok(true);
        }
        if !inner.host.owns(SERVER) {
            return Ok(false);
        }
        let mut pages = RecordPages::new(records);
        let mut due = now_ms();
        while let Some(page) = pages.next().await? {
            for file in page.iter().filter(|file| may_have_location(file)) {
                inner.location_jobs.schedule(due, file.id.as_bytes().to_vec().into()).await?;
                due += FILE_INTERVAL_MS + file.size() / BYTES_PER_MS;
            }
        }
        records.store(&LocationBackfill { scheduled_at: now_ms() }, Expect::Any).await?;
        Ok(true)
    }

    async fn remove_location(&self, id: FileId) -> Result<(), RequestError> {
        let files = &self.0;
        let Some(file) = files.ready(id).await? else { return Ok(()) };
        if !location::is_supported(&files.read_to_vec(&file, 0..sniff::HEAD_BYTES).await?) {
            return Ok(());
        }
        let patches = files.find_location(&file).await?.patches;
        let mut parts = Vec::new();
        files.write_patched(&file, &patches, &mut parts).await?;
        if parts == file.parts {
            return Ok(());
        }
        // That job deletes whichever parts the record does not name.
        files.schedule_expiry(id, file.owner, now_ms() + KEEP_REPLACED_MS).await?;
        let replace = |current: &mut FileRecord| {
            if current.parts == file.parts {
                current.parts.clone_from(&parts);
            }
        };
        files.commit(id, &[], replace).await.map(drop)
    }
}

fn may_have_location(file: &FileRecord) -> bool {
    let is_attachment = file.state == FileState::Ready && !file.exact && file.asset.is_none() && !is_archive(file.id.0);
    is_attachment && !STRIPPED_TYPES.contains(&file.content_type.as_str())
}

impl Handler for Backfill {
    const TIMEOUT: Duration = Duration::from_secs(1_800);

    fn concurrency(&self) -> usize {
        2
    }

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let file = FileId(Uuid::from_slice(&job.payload)?);
        // A restored copy must not change the files of its original.
        self.0.storage_for_deletion().await?;
        match self.remove_location(file).await {
            Err(error) if error.code.is_temporary() && job.attempt < ATTEMPTS_MAX => return Err(error.into()),
            Err(error) if error.code != ErrorCode::NotFound => {
                tracing::warn!(%file, %error, "cannot remove the location from an attachment")
            }
            _ => {}
        }
        Ok(())
    }
}
