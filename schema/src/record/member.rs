//! Journal projections of rooms and their members. A row's stamp is the seq of the event that wrote it.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::access::RoomAccess;
use crate::event::{Role, RoomKind, RoomSettings};
use crate::id::{RoomId, SlotId, UserId};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRow {
    pub room: RoomId,
    pub user: UserId,
    pub role: Role,
    /// The seq of the event that set the role, which is also the row's stamp.
    pub seq: u64,
}

impl MemberRow {
    pub fn key_of(room: RoomId, user: UserId) -> Key {
        Key::new(Table::Members, &[room.as_bytes()], &[user.as_bytes()])
    }
}

impl Record for MemberRow {
    const TABLE: Table = Table::Members;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.user)
    }
}

/// A room's immutable properties, from its first event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomRow {
    pub room: RoomId,
    pub kind: RoomKind,
    /// The two users of a direct room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pair: Option<(UserId, UserId)>,
}

impl RoomRow {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::Rooms, &[room.as_bytes()], &[])
    }
}

impl Record for RoomRow {
    const TABLE: Table = Table::Rooms;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// The head of a passive room. Each slot has one partition, so a takeover needs one read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomHead {
    pub slot: SlotId,
    pub room: RoomId,
    /// Also the row's stamp.
    pub head: u64,
    pub ordinal: u64,
    pub at: u64,
    /// The original time of the latest event, if that is an imported message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sent_at: Option<u64>,
}

impl RoomHead {
    pub fn key_of(slot: SlotId, room: RoomId) -> Key {
        Key::new(Table::RoomHeads, &[&slot.0.to_be_bytes()], &[room.as_bytes()])
    }
}

impl Record for RoomHead {
    const TABLE: Table = Table::RoomHeads;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.slot, self.room)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomListEntry {
    pub user: UserId,
    pub room: RoomId,
    pub role: Role,
    /// The event that made the user a member with this role; also the row's stamp.
    pub seq: u64,
}

impl RoomListEntry {
    pub fn key_of(user: UserId, room: RoomId) -> Key {
        Key::new(Table::RoomList, &[user.as_bytes()], &[room.as_bytes()])
    }
}

impl Record for RoomListEntry {
    const TABLE: Table = Table::RoomList;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user, self.room)
    }
}

/// A channel as its workspace's members may browse it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Channel {
    pub workspace: RoomId,
    pub room: RoomId,
    pub settings: RoomSettings,
    pub seq: u64,
}

impl Channel {
    pub fn key_of(workspace: RoomId, room: RoomId) -> Key {
        Key::new(Table::Channels, &[workspace.as_bytes()], &[room.as_bytes()])
    }
}

impl Record for Channel {
    const TABLE: Table = Table::Channels;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.workspace, self.room)
    }
}

/// Maps a name to a channel within its workspace. It is written with `Absent`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelName {
    pub workspace: RoomId,
    pub name: String,
    pub room: RoomId,
}

impl ChannelName {
    pub fn key_of(workspace: RoomId, name: &str) -> Key {
        Key::new(Table::ChannelNames, &[workspace.as_bytes()], &[name.to_lowercase().as_bytes()])
    }
}

impl Record for ChannelName {
    const TABLE: Table = Table::ChannelNames;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.workspace, &self.name)
    }
}

/// A room's member count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomSize {
    pub room: RoomId,
    pub members: u32,
}

impl RoomSize {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::RoomSizes, &[room.as_bytes()], &[])
    }
}

impl Record for RoomSize {
    const TABLE: Table = Table::RoomSizes;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// The last event that removed any member from the room. A membership that dates from a later event is still valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastRemoval {
    pub room: RoomId,
    pub seq: u64,
}

impl LastRemoval {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::Removals, &[room.as_bytes()], &[])
    }
}

impl Record for LastRemoval {
    const TABLE: Table = Table::Removals;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// A room's current settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsRow {
    pub room: RoomId,
    pub settings: RoomSettings,
}

impl SettingsRow {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::RoomSettings, &[room.as_bytes()], &[])
    }
}

impl Record for SettingsRow {
    const TABLE: Table = Table::RoomSettings;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// A room's policy for viewers. It shares the partition of the `RoomRow`, so that one read finds both. A room without it is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomAccessRow {
    pub room: RoomId,
    pub access: RoomAccess,
}

impl RoomAccessRow {
    /// Sorts after the partition's other rows.
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::Rooms, &[room.as_bytes()], &[b"viewers"])
    }
}

impl Record for RoomAccessRow {
    const TABLE: Table = Table::Rooms;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// Marks a deleted room. It shares the partition of the `RoomRow`, so that one read finds both.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomTombstone {
    pub room: RoomId,
    /// Milliseconds since 1970.
    pub at: u64,
}

impl RoomTombstone {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::Rooms, &[room.as_bytes()], &[b"deleted"])
    }
}

impl Record for RoomTombstone {
    const TABLE: Table = Table::Rooms;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}
