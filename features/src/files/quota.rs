//! Storage quotas. Usage is the sum over a user's list of files, so repeating a step after a crash cannot skew it.

use schema::record::OwnedFiles;
use schema::rest::StorageUsage;
use schema::{ErrorCode, FileId, UserId};
use store::{Range, RecordsExt};

use super::Files;
use crate::Error;

/// Keeps each shard well below the row size limit.
const FILES_MAX: usize = 250_000;

impl Files {
    pub async fn usage(&self, user: UserId) -> Result<StorageUsage, Error> {
        let used_bytes = total(&self.owned(user).await?);
        Ok(StorageUsage { used_bytes, quota_bytes: self.0.settings.user_bytes_max, file_bytes_max: self.file_bytes_max() })
    }

    pub(super) async fn owned(&self, user: UserId) -> Result<Vec<(FileId, u64)>, Error> {
        let shards = self.0.host.records().list::<OwnedFiles>(Range::all(OwnedFiles::partition(user), OwnedFiles::SHARDS.into())).await?;
        Ok(shards.into_iter().flat_map(|(shard, _)| shard.files).collect())
    }

    /// Adds the file first and checks afterwards, so that concurrent uploads see each other. `None` exempts it from the quota.
    pub(super) async fn reserve(&self, user: UserId, id: FileId, bytes: Option<u64>) -> Result<(), Error> {
        self.set_usage(user, id, Some(bytes.unwrap_or(0))).await?;
        let Some(bytes) = bytes else { return Ok(()) };
        let (files, quota) = (self.owned(user).await?, self.0.settings.user_bytes_max);
        let reason = if files.len() > FILES_MAX {
            format!("you have reached the limit of {FILES_MAX} files")
        } else if quota > 0 && total(&files) > quota {
            format!("you use {} of {quota} bytes and the file needs {bytes}", total(&files).saturating_sub(bytes))
        } else {
            return Ok(());
        };
        self.release(user, id).await?;
        Err(Error::new(ErrorCode::QuotaExceeded, format!("{reason}; delete messages with files, or earlier file versions, to free space")))
    }

    pub(super) async fn release(&self, user: UserId, id: FileId) -> Result<(), Error> {
        self.set_usage(user, id, None).await
    }

    async fn set_usage(&self, user: UserId, id: FileId, bytes: Option<u64>) -> Result<(), Error> {
        let change = |shard: &mut OwnedFiles| {
            shard.files.retain(|(file, _)| *file != id);
            shard.files.extend(bytes.map(|bytes| (id, bytes)));
        };
        self.modify(OwnedFiles::shard_for(user, id), change).await.map(drop)
    }
}

fn total(files: &[(FileId, u64)]) -> u64 {
    files.iter().map(|(_, bytes)| *bytes).sum()
}
