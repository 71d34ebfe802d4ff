//! Files in data exports, account erasure and room deletion.

use schema::error::RequestError;
use schema::record::{AssetScope, FileRecord};
use schema::{FileId, RoomId, UserId};
use serde_json::{Value, json};

use super::{Files, is_archive};
use crate::platform::lifecycle::{BoxFuture, PersonalData, RoomData};

impl Files {
    /// The user's finished files and pictures, oldest first, without export archives.
    pub async fn owned_by(&self, user: UserId) -> Result<Vec<FileRecord>, RequestError> {
        let ids: Vec<FileId> = self.owned(user).await?.into_iter().map(|(id, _)| id).filter(|id| !is_archive(id.0)).collect();
        let mut files = self.all_ready(&ids).await?;
        files.sort_by_key(|file| file.created_at);
        Ok(files)
    }
}

impl PersonalData for Files {
    fn name(&self) -> &'static str {
        "files"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move { Ok(Value::Array(self.owned_by(user).await?.iter().map(summary).collect())) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for (id, _) in self.owned(user).await? {
                self.remove(id).await?;
                // A crash can leave an entry without a record.
                self.release(user, id).await?;
            }
            Ok(())
        })
    }
}

impl RoomData for Files {
    /// Attachments go with their messages, and the feed clears the folder.
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            self.remove_picture(AssetScope::RoomPicture(room)).await?;
            Ok(self.remove_picture(AssetScope::Emoji(room)).await?)
        })
    }
}

fn summary(file: &FileRecord) -> Value {
    json!({
        "id": file.id, "name": file.name, "content_type": file.content_type, "size": file.size(),
        "created_at": file.created_at, "room": file.room, "messages": file.messages,
    })
}
