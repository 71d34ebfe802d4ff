//! An application's own data about users and rooms: custom JSON, external room ids and labels.

use std::sync::Arc;

use schema::content::Custom;
use schema::error::RequestError;
use schema::record::{RoomAppData, UserAppData, ViewerSettingsRow};
use schema::{RoomId, UserId};
use serde_json::Value;
use store::memory::{Bounds, Cache};
use uuid::Version;

use super::labels::normalize_labels;
use crate::Host;
use crate::platform::lifecycle::{BoxFuture, PersonalData, RoomData};
use crate::platform::rows;

/// Tells a room's members that its custom data or labels have changed.
const SIGNAL: &str = "room_data";
/// The name-based version. Clients may only create version 7 ids, and version 8 is reserved for direct rooms.
const EXTERNAL_VERSION: Version = Version::Sha1;

#[derive(Clone)]
pub struct AppData {
    host: Host,
    external_ids: Arc<Cache<RoomId, String>>,
}

impl AppData {
    pub fn new(host: Host) -> Self {
        Self { host, external_ids: Arc::new(Cache::new(Bounds::SMALL, |_, id: &String| id.len())) }
    }

    pub async fn user(&self, user: UserId) -> Result<Custom, RequestError> {
        Ok(rows::get::<UserAppData>(&self.host, UserAppData::key_of(user)).await?.map(|data| data.custom).unwrap_or_default())
    }

    pub async fn set_user(&self, user: UserId, custom: Custom) -> Result<(), RequestError> {
        rows::update(&self.host, UserAppData::key_of(user), |_| Ok(UserAppData { user, custom: custom.clone() })).await.map(drop)
    }

    pub async fn room(&self, room: RoomId) -> Result<RoomAppData, RequestError> {
        Ok(rows::load(&self.host, RoomAppData::empty(room)).await?)
    }

    pub async fn set_room(&self, room: RoomId, custom: Custom) -> Result<(), RequestError> {
        self.update_room(room, |data| data.custom = Some(custom.clone())).await
    }

    /// Errors: `bad_request` for invalid labels.
    pub async fn set_labels(&self, room: RoomId, labels: Vec<String>) -> Result<(), RequestError> {
        let labels = normalize_labels(labels)?;
        self.update_room(room, |data| data.labels.clone_from(&labels)).await
    }

    async fn update_room(&self, room: RoomId, change: impl Fn(&mut RoomAppData)) -> Result<(), RequestError> {
        let updated = rows::edit(&self.host, RoomAppData::empty(room), change).await;
        // Before the signal, so that a client that reloads does not get the cached row.
        self.host.labels_changed(room.0);
        // A write that failed may still have happened, and its retry would then change nothing.
        if !updated.as_ref().is_ok_and(|(before, after)| looks_same(before, after)) {
            self.host.signal_room(room, SIGNAL, "");
        }
        Ok(updated.map(drop)?)
    }

    /// Sets the external id. `first` applies only while the room has no custom data, which its creation stores last.
    pub(super) async fn initialize_room(
        &self,
        room: RoomId,
        external_id: Option<&str>,
        first: impl Fn(&mut RoomAppData),
    ) -> Result<(), RequestError> {
        let change = |data: &mut RoomAppData| {
            data.external_id = external_id.map(str::to_owned);
            if data.custom.is_none() {
                first(data);
            }
        };
        self.update_room(room, change).await
    }

    pub async fn external_id(&self, room: RoomId) -> Result<Option<String>, RequestError> {
        if room.0.get_version() != Some(EXTERNAL_VERSION) {
            return Ok(None);
        }
        if let Some(id) = self.external_ids.get(&room) {
            return Ok(Some(id));
        }
        Ok(self.room(room).await?.external_id.inspect(|id| self.external_ids.insert(room, id.clone())))
    }
}

/// Whether members see the same custom data and labels in both.
fn looks_same(before: &RoomAppData, after: &RoomAppData) -> bool {
    let custom = |data: &RoomAppData| data.custom.clone().unwrap_or_default();
    custom(before) == custom(after) && before.labels == after.labels
}

impl PersonalData for AppData {
    fn name(&self) -> &'static str {
        "custom_data"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let fields = self.user(user).await?.fields().clone();
            Ok(if fields.is_empty() { Value::Null } else { Value::Object(fields) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.host.records().delete(UserAppData::key_of(user)).await?) })
    }
}

impl RoomData for AppData {
    /// The external id stays, so that webhooks can name the deleted room.
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        let clear = |data: &mut RoomAppData| *data = RoomAppData { external_id: data.external_id.take(), ..RoomAppData::empty(data.room) };
        Box::pin(async move {
            rows::delete_stamped(self.host.records(), ViewerSettingsRow::partition(room)).await?;
            Ok(self.update_room(room, clear).await?)
        })
    }
}
