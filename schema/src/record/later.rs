//! Records for scheduled messages, reminders and sidebar sections. Each is one bounded row per user.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::rest::{ScheduledMessage, SidebarSection};
use crate::{RoomId, UserId};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredReminder {
    pub room: RoomId,
    pub seq: u64,
    pub at: u64,
    pub due: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemindersRow {
    pub user: UserId,
    /// Earliest first.
    pub reminders: Vec<StoredReminder>,
}

impl Record for RemindersRow {
    const TABLE: Table = Table::Reminders;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.user.as_bytes()], &[])
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduledRow {
    pub user: UserId,
    /// In the order in which they are sent.
    pub messages: Vec<ScheduledMessage>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<(crate::id::ScheduledId, super::Grant)>,
}

impl Record for ScheduledRow {
    const TABLE: Table = Table::ScheduledMessages;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.user.as_bytes()], &[])
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SectionsRow {
    pub user: UserId,
    pub version: u64,
    pub sections: Vec<SidebarSection>,
    /// The rooms that the user has hidden from the inbox. Each is hidden until its ordinal exceeds this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hidden: Vec<(RoomId, u64)>,
}

impl Record for SectionsRow {
    const TABLE: Table = Table::SidebarSections;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.user.as_bytes()], &[])
    }
}
