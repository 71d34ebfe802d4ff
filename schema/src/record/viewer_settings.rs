//! The part of a room's access that its `access_changed` event cannot carry.

use serde::{Deserialize, Serialize};

use super::{Key, Prefix, Record, Table};
use crate::access::ViewerSettings;
use crate::{Cmid, RoomId};

/// Belongs to the `access_changed` event with this cmid, and is in force for as long as that event is the room's latest.
///
/// It is stored before the event and never changes, so both take effect together on every node. An event without such a row ends the
/// earlier settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ViewerSettingsRow {
    pub room: RoomId,
    pub cmid: Cmid,
    pub settings: ViewerSettings,
}

impl ViewerSettingsRow {
    pub fn partition(room: RoomId) -> Key {
        Prefix::ViewerSettings.key(room.as_bytes(), &[])
    }

    pub fn key_of(room: RoomId, cmid: Cmid) -> Key {
        Prefix::ViewerSettings.key(room.as_bytes(), cmid.as_bytes())
    }
}

impl Record for ViewerSettingsRow {
    const TABLE: Table = Prefix::ViewerSettings.table();
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.cmid)
    }
}
