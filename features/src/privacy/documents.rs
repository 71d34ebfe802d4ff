//! Shared documents in data exports and erasure. The author index supplies every room that the user has been in.

use std::sync::Arc;

use schema::{RoomId, UserId};
use serde_json::Value;

use super::index;
use crate::Host;
use crate::documents::Documents;
use crate::personal::{BoxFuture, PersonalData};

pub struct DocumentData {
    pub host: Host,
    pub documents: Arc<Documents>,
}

impl DocumentData {
    async fn rooms(&self, user: UserId) -> Result<Vec<RoomId>, store::Error> {
        let (mut rooms, mut after) = (Vec::new(), None);
        while let Some(span) = index::spans(&self.host, user, after, 1).await?.pop() {
            rooms.push(span.room);
            after = Some((span.room, u64::MAX));
        }
        Ok(rooms)
    }
}

impl PersonalData for DocumentData {
    fn name(&self) -> &'static str {
        "documents"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let mut exported = Vec::new();
            for room in self.rooms(user).await? {
                exported.extend(self.documents.export_author(user, room).await?);
            }
            Ok(if exported.is_empty() { Value::Null } else { Value::Array(exported) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for room in self.rooms(user).await? {
                self.documents.erase_author(user, room).await?;
            }
            Ok(())
        })
    }
}
