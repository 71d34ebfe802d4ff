//! Lists the files of messages in the room's folder, so that they are synced and can get new versions.

use schema::error::RequestError;
use schema::record::FileRecord;
use schema::wire::to_msgpack;
use schema::{Event, EventBody, RoomId};

use super::history::SHARD_BYTES_MAX;
use super::{path, shard_of};
use crate::files::Files;

/// Leaves most of the folder to the files that members put there themselves.
const FILL_BYTES_MAX: usize = SHARD_BYTES_MAX / 4;

impl Files {
    /// Must follow `attach`, which decides whether the message may carry each file.
    pub(in crate::files) async fn list_in_folder(&self, event: &Event) -> Result<(), RequestError> {
        let EventBody::Message(message) = &event.body else { return Ok(()) };
        if message.attachments.is_empty() || self.0.host.is_encrypted(event.room).await? {
            return Ok(());
        }
        for attachment in &message.attachments {
            if !attachment.sticker
                && let Some(file) = self.ready(attachment.id).await?
                && !file.exact
                && file.room == Some(event.room)
                && file.messages.contains(&event.seq)
                && !self.is_in_folder(&file).await?
                && let Err(error) = self.add_under_free_name(event.room, &file).await
                && error.code.is_temporary()
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Unrelated attachments often share a name, so none becomes a version of another.
    async fn add_under_free_name(&self, room: RoomId, file: &FileRecord) -> Result<(), RequestError> {
        let plain = format!("{}{}", path::ATTACHMENTS, file.name);
        let distinct = format!(" ({})", &file.id.to_string()[..8]);
        for suffix in ["", distinct.as_str()] {
            let path = path::normalize(&path::with_suffix(&plain, suffix))?;
            let shard = self.shard(room, shard_of(room, &path)).await?;
            if !shard.paths.contains_key(&path) && to_msgpack(&shard).len() < FILL_BYTES_MAX {
                return self.write_version(file.owner, room, &path, Some(file), None).await.map(drop);
            }
        }
        Ok(())
    }
}
