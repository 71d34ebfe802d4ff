//! Keeps a file for as long as a version uses it, and removes its versions when the file is removed.
//!
//! A crash can leave a reference without a version, but never a version without a reference.

use schema::error::RequestError;
use schema::record::{FileRecord, FileState, FolderShard, VersionRef};
use schema::{ErrorCode, FileId, RoomId};

use super::history;
use crate::files::Files;
use crate::now_ms;

const REFERENCES_MAX: usize = 10_000;
/// A younger reference may belong to a request that has yet to write its version.
const IN_FLIGHT_MS: u64 = 600_000;

impl Files {
    pub(super) async fn add_reference(&self, file: FileId, shard: u8, id: u64) -> Result<(), RequestError> {
        let reference = VersionRef { shard, id, at: now_ms() };
        let add = |file: &mut FileRecord| {
            if !file.versions.contains(&reference) && file.versions.len() < REFERENCES_MAX {
                file.versions.push(reference);
                file.expires_at = file.expires_at.map(|at| at.max(reference.at + IN_FLIGHT_MS));
            }
        };
        if !self.update(file, add).await?.ok_or(ErrorCode::NotFound)?.versions.contains(&reference) {
            return Err(RequestError::new(ErrorCode::TooLong, "too many versions share this file; upload it again"));
        }
        Ok(())
    }

    /// Removes the file if nothing else uses it. An upload that was never used stays until it expires.
    pub(super) async fn release_reference(&self, id: FileId, version: u64) -> Result<(), RequestError> {
        let Some(file) = self.record(id).await? else { return Ok(()) };
        let is_in_flight = file.versions.iter().any(|other| other.id != version && other.at + IN_FLIGHT_MS > now_ms());
        let is_used = is_in_flight || self.is_in_folder(&file).await?;
        let release = |current: &mut FileRecord| {
            current.versions.retain(|other| other.id != version && (is_used || !file.versions.contains(other)));
            if current.versions.is_empty() && current.messages.is_empty() && current.expires_at.is_none() {
                current.state = FileState::Removing;
            }
        };
        if self.update(id, release).await?.is_none() {
            Box::pin(self.discard(id, file.owner)).await?;
        }
        Ok(())
    }

    /// After a crash, the shard's next change repeats this.
    pub(super) async fn release_dropped(&self, shard: FolderShard) -> Result<(), RequestError> {
        if shard.dropped.is_empty() {
            return Ok(());
        }
        for &(file, version) in &shard.dropped {
            self.release_reference(file, version).await?;
        }
        let forget = |row: &mut FolderShard| row.dropped.retain(|entry| !shard.dropped.contains(entry));
        self.change_shard(shard.room, shard.shard, forget).await.map(drop)
    }

    pub(in crate::files) async fn is_in_folder(&self, file: &FileRecord) -> Result<bool, RequestError> {
        for reference in &file.versions {
            let shard = self.shard(file.room.unwrap_or_default(), reference.shard).await?;
            if shard.paths.values().flatten().any(|version| version.id == reference.id) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A path whose current version goes falls back to its previous one.
    pub(in crate::files) async fn remove_versions_of(&self, room: RoomId, shard: u8, file: FileId) -> Result<(), RequestError> {
        let remove = |row: &mut FolderShard| {
            history::remove(row, |version| version.file == Some(file));
            row.dropped.retain(|(dropped, _)| *dropped != file);
        };
        self.change_shard(room, shard, remove).await.map(drop)
    }
}
