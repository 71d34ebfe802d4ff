//! Records of the AI assistant.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::{RoomId, UserId};

/// The assistant's settings in one room. A missing row means the defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssistantRoom {
    pub room: RoomId,
    /// The room's head when the assistant was turned on. Only later questions are answered.
    pub enabled_at: Option<u64>,
    pub instructions: String,
    /// Who wrote the instructions, for erasure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<UserId>,
}

impl AssistantRoom {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::AssistantRooms, &[room.as_bytes()], &[])
    }
}

impl Record for AssistantRoom {
    const TABLE: Table = Table::AssistantRooms;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}
