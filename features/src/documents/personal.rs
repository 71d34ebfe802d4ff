//! Exports and erases what one user wrote in a room's documents.

use schema::error::RequestError;
use schema::record::DocumentCatalog;
use schema::{DocumentId, ErrorCode, RoomId, UserId};
use serde_json::{Value, json};

use super::protocol::Command;
use super::storage::{Stored, blocking};
use super::{Documents, catalog};
use crate::platform::lifecycle::{BoxFuture, RoomData};

impl Documents {
    /// Omits the text and titles of others, because the user may have left the room.
    pub(crate) async fn export_author(&self, user: UserId, room: RoomId) -> Result<Vec<Value>, RequestError> {
        let mut exported = Vec::new();
        for entry in catalog::entries(&self.host, room).await? {
            let runs = match self.written_by(user, entry.id).await? {
                Some(stored) => blocking(move || Ok(stored.replica()?.runs())).await?,
                None => Vec::new(),
            };
            let passages: Vec<String> = runs.into_iter().filter(|(author, _)| *author == user).map(|(_, text)| text).collect();
            let title = (entry.titled_by == user).then_some(entry.title);
            if title.is_some() || !passages.is_empty() {
                exported.push(json!({ "room": room, "document": entry.id, "title": title, "passages": passages }));
            }
        }
        Ok(exported)
    }

    pub(crate) async fn erase_author(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        let entries = catalog::entries(&self.host, room).await?;
        for entry in &entries {
            if self.written_by(user, entry.id).await?.is_some() {
                self.command(user, room, entry.id, Command::Erase).await?;
            }
        }
        if entries.iter().any(|entry| entry.titled_by == user) {
            catalog::update(&self.host, room, |entries| {
                entries.iter_mut().filter(|entry| entry.titled_by == user).for_each(|entry| entry.title.clear());
            })
            .await?;
            catalog::announce(&self.host, room);
        }
        Ok(())
    }

    /// The document, if the user has ever inserted text into it.
    async fn written_by(&self, user: UserId, id: DocumentId) -> Result<Option<Stored>, RequestError> {
        match Stored::read(&self.host, id).await {
            Ok(stored) => Ok(Some(stored).filter(|stored| stored.authors().iter().any(|(_, author)| *author == user))),
            Err(error) if error.code == ErrorCode::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }
}

impl RoomData for Documents {
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for entry in catalog::entries(&self.host, room).await? {
                self.usage(entry.id, entry.created_by).purge().await?;
                catalog::quota().release(&self.host, entry.created_by, entry.id.0).await?;
            }
            Ok(self.host.records().delete(DocumentCatalog::key_of(room)).await?)
        })
    }
}
