//! Finds the files that viewers may download: the attachments of a room's undeleted messages.

use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::record::FileRecord;
use schema::{ErrorCode, FileId, RoomId};

use super::{Viewer, Viewers, current_second};
use crate::files::{Content, Variant};

impl Viewers {
    /// A viewer cannot know which variants a file has, so the original stands in where a browser can use it instead.
    ///
    /// Errors: `NotFound`, also unless the room shows its attachments to this viewer; `Forbidden` if the viewer is banned.
    pub async fn attachment(
        &self,
        viewer: Viewer,
        room: RoomId,
        seq: u64,
        file: FileId,
        variant: Variant,
    ) -> Result<Content, RequestError> {
        let open = self.open_room(room).await?;
        if !open.shows_attachments {
            return Err(ErrorCode::NotFound.into());
        }
        self.permit(viewer, room, &open, Action::View).await?;
        let key = (room, seq, file, current_second());
        let record = self.attachments.get_or_insert_async(&key, Box::pin(self.read_attachment(room, seq, file))).await?;
        let record = record.ok_or(ErrorCode::NotFound)?;
        let variant = match variant {
            Variant::Preview if record.preview.is_none() && record.content_type.starts_with("image/") => Variant::Original,
            Variant::Web if record.web.is_none() => Variant::Original,
            variant => variant,
        };
        Content::of(FileRecord::clone(&record), variant)
    }

    async fn read_attachment(&self, room: RoomId, seq: u64, file: FileId) -> Result<Option<Arc<FileRecord>>, RequestError> {
        let (messages, _) = self.host.messages_at_unchecked(room, &[seq]).await?;
        let Some(message) = messages.first() else { return Ok(None) };
        Ok(self.files.uploaded_for(message, file).await?.map(Arc::new))
    }
}
