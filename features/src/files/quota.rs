//! Counts files towards the storage quota.

use schema::error::RequestError;
use schema::rest::StorageUsage;
use schema::{ErrorCode, FileId, UserId};

use super::Files;
use crate::platform::storage_quota::{self, ITEMS_MAX, Item};

impl Files {
    pub async fn usage(&self, user: UserId) -> Result<StorageUsage, RequestError> {
        let used_bytes = storage_quota::total(&self.0.host, user).await?.bytes;
        Ok(StorageUsage { used_bytes, quota_bytes: self.0.settings.user_bytes_max, file_bytes_max: self.file_bytes_max() })
    }

    /// Includes the items of documents, which have no file record.
    pub(super) async fn owned(&self, user: UserId) -> Result<Vec<Item>, RequestError> {
        storage_quota::items(&self.0.host, user).await
    }

    /// Adds the file first and checks afterwards, so that concurrent uploads see each other. `None` exempts it from the quota.
    pub(super) async fn reserve(&self, user: UserId, id: FileId, bytes: Option<u64>) -> Result<(), RequestError> {
        storage_quota::add_file(&self.0.host, user, id, bytes.unwrap_or(0)).await?;
        let Some(bytes) = bytes else { return Ok(()) };
        let used = storage_quota::total(&self.0.host, user).await?;
        let quota = self.0.settings.user_bytes_max;
        let reason = if used.items > ITEMS_MAX {
            format!("you have reached the limit of {ITEMS_MAX} files, documents and versions")
        } else if quota > 0 && used.bytes > quota {
            format!("you use {} of {quota} bytes and the file needs {bytes}", used.bytes.saturating_sub(bytes))
        } else {
            return Ok(());
        };
        self.release(user, id).await?;
        Err(RequestError::new(ErrorCode::QuotaExceeded, format!("{reason}; delete documents, file versions or messages with files")))
    }

    pub(super) async fn release(&self, user: UserId, id: FileId) -> Result<(), RequestError> {
        Ok(storage_quota::remove_file(&self.0.host, user, id).await?)
    }
}
