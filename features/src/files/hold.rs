//! Postpones the expiry of uploads that a scheduled message will post.

use schema::content::Attachment;
use schema::error::RequestError;
use schema::record::FileRecord;
use schema::{ErrorCode, FileId, RoomId, UserId};

use super::Files;
use crate::now_ms;

impl Files {
    /// Keeps the user's own uploads to the room at least until the given time. Errors: `NotFound` if a file is gone or incomplete.
    pub(crate) async fn hold(&self, user: UserId, room: RoomId, attachments: &[Attachment], until: u64) -> Result<(), RequestError> {
        let extend = |file: &mut FileRecord| {
            if file.owner == user && file.room == Some(room) {
                file.expires_at = file.expires_at.map(|at| at.max(until));
            }
        };
        for attachment in attachments {
            if self.ready(attachment.id).await?.is_none() || self.update(attachment.id, extend).await?.is_none() {
                return Err(RequestError::new(
                    ErrorCode::NotFound,
                    "field `attachments`: a file is missing or incomplete; upload it again",
                ));
            }
        }
        Ok(())
    }

    /// Lets held files expire like new uploads.
    pub(crate) async fn end_hold(&self, user: UserId, room: RoomId, ids: &[FileId]) -> Result<(), RequestError> {
        let due = now_ms() + self.0.settings.upload_expiry_ms;
        for file in self.all_ready(ids).await? {
            if file.owner == user && file.room == Some(room) && file.expires_at.is_some() {
                self.update(file.id, |file| file.expires_at = file.expires_at.map(|at| at.min(due))).await?;
                self.schedule_expiry(file.id, user, due).await?;
            }
        }
        Ok(())
    }
}
