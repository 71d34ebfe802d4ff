//! Removes files on request, and uploads that were never posted once they expire.

use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{FileRecord, FileState};
use schema::{ErrorCode, FileId, RoomId, UserId};
use uuid::Uuid;

use super::messages::attached;
use super::rows::part_ids;
use super::{Files, storage_error};
use crate::jobs::{Handler, Job};

const SCAN_PAGE: u64 = 200;
const SCAN_EVENTS_PER_RUN: u64 = 20_000;
/// A younger part without a reference may belong to a running conversion.
const ORPHAN_AGE_MS: u64 = 3_600_000;

impl Files {
    /// Idempotent. On success the content is gone from storage.
    pub async fn remove(&self, file: FileId) -> Result<(), RequestError> {
        boxed(async move {
            self.update(file, |record| record.state = FileState::Removing).await?;
            let Some(record) = self.record(file).await? else { return Ok(()) };
            if let Some(scope) = record.asset {
                self.unlink(scope, file).await?;
            }
            for reference in &record.versions {
                self.remove_versions_of(record.room.unwrap_or_default(), reference.shard, file).await?;
            }
            self.storage_for_deletion().await?.delete_file(file.0).await.map_err(|error| storage_error(file, error))?;
            self.release(record.owner, file).await?;
            Ok(self.0.host.records().delete(FileRecord::key_of(file)).await?)
        })
        .await
    }

    /// Makes the file inaccessible at once. If storage is down, a job deletes the content later.
    pub(super) async fn discard(&self, id: FileId, owner: UserId) -> Result<(), RequestError> {
        boxed(async move {
            self.update(id, |file| file.state = FileState::Removing).await?;
            if self.remove(id).await.is_err() {
                self.schedule_expiry(id, owner, 0).await?;
            }
            Ok(())
        })
        .await
    }

    /// Checks that the user owns the upload and has not used it.
    pub async fn cancel(&self, user: UserId, id: FileId) -> Result<(), RequestError> {
        self.own_upload(user, id).await?;
        let unless_used = |file: &mut FileRecord| {
            if file.messages.is_empty() && file.versions.is_empty() {
                file.state = FileState::Removing;
            }
        };
        if self.update(id, unless_used).await?.is_some() {
            return Err(RequestError::new(
                ErrorCode::Forbidden,
                "the file is part of a message or of the room's folder; delete it there instead",
            ));
        }
        self.discard(id, user).await
    }

    pub(super) async fn schedule_expiry(&self, id: FileId, owner: UserId, due: u64) -> Result<(), RequestError> {
        self.0.expiry_jobs.schedule(due, [*id.as_bytes(), *owner.as_bytes()].concat().into()).await?;
        Ok(())
    }

    /// Looks for the file's message in history, because the feed may be behind. Returns whether it reached the room's head.
    pub(super) async fn find_message(&self, file: &FileRecord, room: RoomId) -> Result<bool, RequestError> {
        let host = &self.0.host;
        host.read_barrier(room).await?;
        let head = host.room(room).await?.map_or(0, |view| view.head);
        let end = head.min(file.checked_seq + SCAN_EVENTS_PER_RUN);
        for from in (file.checked_seq + 1..=end).step_by(SCAN_PAGE as usize) {
            for event in host.events_unchecked(room, from, end.min(from + SCAN_PAGE - 1)).await? {
                if attached(&event).contains(&file.id) {
                    self.attach(room, event.seq, event.user, &attached(&event)).await?;
                }
            }
        }
        self.update(file.id, |file| file.checked_seq = end).await?;
        Ok(end == head)
    }
}

pub struct Expiry(pub Files);

impl Handler for Expiry {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (id, owner) = job.payload.split_at_checked(16).unwrap_or_default();
        let files = &self.0;
        let id = FileId(Uuid::from_slice(id)?);
        let owner = UserId(Uuid::from_slice(owner)?);
        let now = files.0.host.checked_ms()?;
        let Some(file) = files.record(id).await? else {
            files.storage_for_deletion().await?.delete_file(id.0).await?;
            return Ok(files.release(owner, id).await?);
        };
        let is_due = |file: &FileRecord| file.expires_at.is_some_and(|at| at <= now);
        let is_unused = match file.room {
            Some(room) if file.state == FileState::Ready && is_due(&file) => files.find_message(&file, room).await?,
            _ => is_due(&file),
        };
        // A node can stop between writing a version and clearing the expiry time.
        let is_in_folder = is_unused && files.is_in_folder(&file).await?;
        let expire = |file: &mut FileRecord| {
            if is_in_folder {
                file.expires_at = None;
            } else if is_unused && is_due(file) {
                file.state = FileState::Removing;
            }
        };
        match files.update(id, expire).await? {
            None => files.remove(id).await?,
            Some(FileRecord { expires_at: Some(due), .. }) => files.schedule_expiry(id, owner, due).await?,
            Some(file) => files.storage_for_deletion().await?.prune(id.0, &part_ids(&file), (now - ORPHAN_AGE_MS) as i64).await?,
        }
        Ok(())
    }
}
