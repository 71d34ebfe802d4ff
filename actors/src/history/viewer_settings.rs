//! Stores and reads the settings that are saved with a room's access.

use schema::access::{RoomAccess, ViewerSettings};
use schema::error::RequestError;
use schema::record::ViewerSettingsRow;
use schema::{Cmid, ErrorCode, EventBody, RoomId};
use store::memory::{Bounds, Cache};
use store::{Error, RecordsExt, Write, code_of};

use super::Reader;

/// By room and seq of the `access_changed` event. An entry never becomes stale.
pub(super) struct SettingsCache(Cache<(RoomId, u64), Option<ViewerSettings>>);

impl Default for SettingsCache {
    fn default() -> Self {
        Self(Cache::new(Bounds::SMALL, |_, _| 0))
    }
}

impl Reader {
    /// The room's current access. The settings are `None` unless this release or a later one saved it.
    pub async fn access_settings(&self, room: RoomId) -> Result<(RoomAccess, Option<ViewerSettings>), Error> {
        let (seq, access) = self.access_with_seq(room).await?;
        Ok((access, self.viewer_settings(room, seq).await?))
    }

    /// The settings that the committed event at `seq` put in force. `seq` is 0 if the room's access was never set.
    pub(crate) async fn viewer_settings(&self, room: RoomId, seq: u64) -> Result<Option<ViewerSettings>, Error> {
        if seq == 0 {
            return Ok(None);
        }
        // Boxed, so that the future of a cache hit is small.
        let read = async { Box::pin(self.read_viewer_settings(room, seq)).await };
        self.viewer_settings.0.get_or_insert_async(&(room, seq), read).await
    }

    /// `None` if [`Self::viewer_settings`] would have to read.
    pub(crate) fn cached_viewer_settings(&self, room: RoomId, seq: u64) -> Option<Option<ViewerSettings>> {
        if seq == 0 { Some(None) } else { self.viewer_settings.0.get(&(room, seq)) }
    }

    async fn read_viewer_settings(&self, room: RoomId, seq: u64) -> Result<Option<ViewerSettings>, Error> {
        let event = self.events(room, seq, seq).await?.pop();
        match event.filter(|event| matches!(event.body, EventBody::AccessChanged(_))) {
            Some(event) => self.stored_viewer_settings(room, event.cmid).await,
            None => Ok(None),
        }
    }

    async fn stored_viewer_settings(&self, room: RoomId, cmid: Cmid) -> Result<Option<ViewerSettings>, Error> {
        let row = self.env.records.fetch::<ViewerSettingsRow>(ViewerSettingsRow::key_of(room, cmid)).await?;
        Ok(row.map(|(row, _)| row.settings))
    }

    /// Must succeed before the `SetAccess` command with this cmid is submitted. The settings take effect with its event.
    pub async fn stage_viewer_settings(&self, room: RoomId, cmid: Cmid, settings: ViewerSettings) -> Result<(), RequestError> {
        if let Some(budget) = settings.budget {
            budget.validate().map_err(RequestError::bad_request)?;
        }
        if self.stored_viewer_settings(room, cmid).await.map_err(code_of)?.is_some_and(|stored| stored != settings) {
            return Err(ErrorCode::IdConflict.into());
        }
        let write = Write::put(&ViewerSettingsRow { room, cmid, settings }, 1);
        Ok(self.write_durably(vec![write]).await.map_err(code_of)?)
    }
}
