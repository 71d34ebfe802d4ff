//! What a user wrote in rooms besides messages, in data exports and erasure. The author index supplies the rooms.

use std::sync::Arc;

use schema::UserId;
use serde_json::Value;

use super::index;
use crate::Host;
use crate::documents::Documents;
use crate::platform::lifecycle::{BoxFuture, PersonalData, RoomData};

pub struct DocumentData {
    pub host: Host,
    pub documents: Arc<Documents>,
}

impl PersonalData for DocumentData {
    fn name(&self) -> &'static str {
        "documents"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let mut exported = Vec::new();
            for room in index::rooms(&self.host, user).await? {
                exported.extend(self.documents.export_author(user, room).await?);
            }
            Ok(if exported.is_empty() { Value::Null } else { Value::Array(exported) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for room in index::rooms(&self.host, user).await? {
                self.documents.erase_author(user, room).await?;
            }
            Ok(())
        })
    }
}

/// Applies `RoomData::erase_author` to every room that the user has been in.
pub struct Contributions {
    pub host: Host,
    pub room_data: Vec<Arc<dyn RoomData>>,
}

impl PersonalData for Contributions {
    fn name(&self) -> &'static str {
        "contributions"
    }

    fn export(&self, _: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async { Ok(Value::Null) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            for room in index::rooms(&self.host, user).await? {
                for data in &self.room_data {
                    data.erase_author(room, user).await?;
                }
            }
            Ok(())
        })
    }
}
