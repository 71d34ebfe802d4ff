//! A room's folder: paths with versions, each of which names a stored file or records a deletion.
//!
//! A change is one conditional write to the path's shard. Versions can share a file, so restoring and renaming copy no content.

mod attachments;
mod history;
pub mod ignore;
pub mod path;
mod references;

use schema::authz::Action;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{FileRecord, FolderRevision, FolderShard, Installation, Record, StoredFileVersion};
use schema::rest::{AddFileVersion, FileVersion, FolderPage, FolderStatus};
use schema::{ErrorCode, FileId, RoomId, UserId};
use sha2::{Digest, Sha256};
use store::{Expect, Range, RecordsExt};

use super::Files;
use crate::now_ms;
use crate::platform::rows;

const SHARDS_PER_READ: usize = 16;
/// A page ends with the read that reaches this many paths.
const PAGE_PATHS: usize = 2000;
/// Tells members to list the folder again.
const SIGNAL: &str = "folder";

impl Files {
    /// Paths and content would be readable by the server, so nothing is added once a room is encrypted.
    pub async fn require_folder(&self, room: RoomId) -> Result<(), RequestError> {
        if self.0.host.is_encrypted(room).await? {
            return Err(RequestError::new(ErrorCode::Forbidden, "file versions and sync are unavailable in end-to-end encrypted rooms"));
        }
        self.storage().map(drop)
    }

    pub async fn folder_status(&self, room: RoomId) -> Result<FolderStatus, RequestError> {
        self.require_folder(room).await?;
        let row = rows::load(&self.0.host, FolderRevision { room, revision: 0 }).await?;
        let installation = rows::get::<Installation>(&self.0.host, Installation::key_of()).await?.ok_or(ErrorCode::Unavailable)?;
        Ok(FolderStatus { revision: format!("{:x}", row.revision), installation: installation.id })
    }

    pub async fn folder_page(&self, room: RoomId, first_shard: u8) -> Result<FolderPage, RequestError> {
        let mut files = Vec::new();
        let mut next = Some(first_shard);
        while let Some(first) = next.filter(|_| files.len() < PAGE_PATHS) {
            let shards;
            (shards, next) = self.shards_from(room, first).await?;
            for shard in shards {
                files.extend(shard.paths.iter().filter_map(|(path, versions)| Some(describe(path, versions.last()?))));
            }
        }
        Ok(FolderPage { files, cursor: next.map(|shard| shard.to_string()) })
    }

    /// Newest first.
    pub async fn versions(&self, room: RoomId, path: &str) -> Result<Vec<FileVersion>, RequestError> {
        let path = path::normalize(path)?;
        let versions = self.shard(room, shard_of(room, &path)).await?.paths.remove(&path).ok_or(ErrorCode::NotFound)?;
        Ok(versions.iter().rev().map(|version| describe(&path, version)).collect())
    }

    /// Checks that the user may use the file, or delete the path.
    pub async fn add_version(&self, user: UserId, room: RoomId, request: AddFileVersion) -> Result<FileVersion, RequestError> {
        let path = path::normalize(&request.path)?;
        let is_usable = |file: &FileRecord| file.room == Some(room) && (!file.versions.is_empty() || (file.exact && file.owner == user));
        let unusable =
            || RequestError::new(ErrorCode::NotFound, "`file` must be your own `exact` upload to this room, or a file in its folder");
        let file = match request.file {
            Some(id) => {
                self.require_folder(room).await?;
                Some(self.ready(id).await?.filter(is_usable).ok_or_else(unusable)?)
            }
            None => {
                // `replaces` makes the write fail if the path changes after this check.
                let versions = self.shard(room, shard_of(room, &path)).await?.paths.remove(&path).unwrap_or_default();
                let replaced = versions.iter().rfind(|version| version.file.is_some() && version.file == request.replaces);
                self.0.host.permit(user, room, Action::DeleteFile { own: replaced.is_none_or(|version| version.user == user) }).await?;
                None
            }
        };
        let version = self.write_version(user, room, &path, file.as_ref(), request.replaces).await?;
        // The room may have been deleted, and its folder cleared, since the permission check.
        if self.0.host.is_deleted(room).await? {
            self.clear_folder(room).await?;
        }
        self.0.host.signal_room(room, SIGNAL, "");
        Ok(describe(&path, &version))
    }

    /// Permanently removes one earlier version, or all of them. Checks that the user added them or is a moderator.
    pub async fn purge_versions(&self, user: UserId, room: RoomId, path: &str, only: Option<u64>) -> Result<(), RequestError> {
        let mut earlier = self.versions(room, path).await?;
        let latest = earlier.remove(0);
        if only == Some(latest.id) {
            return Err(RequestError::new(ErrorCode::Forbidden, "this is the current version; replace or delete the file first"));
        }
        earlier.retain(|version| only.is_none_or(|id| id == version.id));
        let own = earlier.iter().all(|version| version.user == user || version.file.is_none());
        self.0.host.permit(user, room, Action::PurgeVersions { own }).await?;
        let ids: Vec<u64> = earlier.iter().map(|version| version.id).collect();
        let purge = |shard: &mut FolderShard| history::remove(shard, |version| ids.contains(&version.id));
        let (_, shard) = self.change_shard(room, shard_of(room, &latest.path), purge).await?;
        self.0.host.signal_room(room, SIGNAL, "");
        self.release_dropped(shard).await
    }

    pub(super) async fn clear_folder(&self, room: RoomId) -> Result<(), RequestError> {
        let mut next = Some(0);
        while let Some(first) = next {
            let shards;
            (shards, next) = self.shards_from(room, first).await?;
            for row in shards {
                let (_, cleared) = self.change_shard(room, row.shard, |shard| history::remove(shard, |_| true)).await?;
                self.release_dropped(cleared).await?;
            }
        }
        Ok(())
    }

    async fn write_version(
        &self,
        user: UserId,
        room: RoomId,
        path: &str,
        file: Option<&FileRecord>,
        replaces: Option<FileId>,
    ) -> Result<StoredFileVersion, RequestError> {
        boxed(async move {
            let shard = shard_of(room, path);
            let size = file.map_or(0, FileRecord::size);
            let file = file.map(|file| file.id);
            let version = StoredFileVersion { id: rand::random::<u64>() >> 11, number: 0, file, size, user, at: now_ms() };
            if let Some(file) = file {
                self.add_reference(file, shard, version.id).await?;
            }
            let append = |row: &mut FolderShard| history::append(row, path, &version, replaces);
            let (mut before, after) = self.change_shard(room, shard, |row| drop(append(row))).await?;
            let latest = append(&mut before);
            if let Some(file) = file {
                if !latest.as_ref().is_ok_and(|latest| latest.id == version.id) {
                    self.release_reference(file, version.id).await?;
                }
                if latest.is_ok() && self.update(file, |file| file.expires_at = None).await?.is_none() {
                    // The file's removal may have passed this shard before the version was written.
                    self.remove_versions_of(room, shard, file).await?;
                    return Err(ErrorCode::NotFound.into());
                }
            }
            self.release_dropped(after).await?;
            latest
        })
        .await
    }

    /// Returns the shard as it was before and after.
    async fn change_shard(
        &self,
        room: RoomId,
        shard: u8,
        change: impl Fn(&mut FolderShard) + Send,
    ) -> Result<(FolderShard, FolderShard), RequestError> {
        let (before, after) = self.modify(FolderShard::empty(room, shard), change).await?;
        if before.paths != after.paths {
            let revision = FolderRevision { room, revision: rand::random() };
            self.0.host.records().store(&revision, Expect::Any).await?;
        }
        Ok((before, after))
    }

    async fn shard(&self, room: RoomId, shard: u8) -> Result<FolderShard, RequestError> {
        Ok(rows::load(&self.0.host, FolderShard::empty(room, shard)).await?)
    }

    /// Some of the stored shards, and where to continue.
    async fn shards_from(&self, room: RoomId, first: u8) -> Result<(Vec<FolderShard>, Option<u8>), RequestError> {
        let range = Range::all(FolderShard::empty(room, 0).key(), SHARDS_PER_READ).from(vec![first]);
        let rows = self.0.host.records().list::<FolderShard>(range).await?;
        let next = rows.get(SHARDS_PER_READ - 1).and_then(|(last, _)| last.shard.checked_add(1));
        Ok((rows.into_iter().map(|(shard, _)| shard).collect(), next))
    }
}

fn shard_of(room: RoomId, path: &str) -> u8 {
    Sha256::new().chain_update(room.as_bytes()).chain_update(path).finalize()[0]
}

fn describe(path: &str, version: &StoredFileVersion) -> FileVersion {
    let StoredFileVersion { id, number, file, size, user, at } = *version;
    FileVersion { path: path.to_owned(), id, number, file, size, user, at }
}
