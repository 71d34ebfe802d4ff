//! Records for moderation, the audit log and engagement.
//!
//! A `scope` is a workspace, or the nil id for the whole server. Settings are deleted only with their room, so scans cross few tombstones.

use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::id::ReportId;
use crate::rest::{AuditEntry, MessageReport, ModerationRule, PostingLimits, Sanction};
use crate::{RoomId, UserId};

/// One of a scope's settings. They share a partition, so that one scan loads them all.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModerationRow {
    pub scope: RoomId,
    pub item: ModerationItem,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ModerationItem {
    Rules(Vec<ModerationRule>),
    Posting {
        channel: RoomId,
        limits: PostingLimits,
    },
    /// A lifted sanction stays as an expired one.
    Sanction(Sanction),
}

impl ModerationRow {
    pub fn rules_key(scope: RoomId) -> Key {
        Key::new(Self::TABLE, &[scope.as_bytes()], &[b"r"])
    }
    pub fn sanction_key(scope: RoomId, user: UserId, channel: Option<RoomId>) -> Key {
        Key::new(Self::TABLE, &[scope.as_bytes()], &[b"s", user.as_bytes(), channel.unwrap_or_default().as_bytes()])
    }
}

impl Record for ModerationRow {
    const TABLE: Table = Table::Moderation;
    codec!();
    fn key(&self) -> Key {
        match &self.item {
            ModerationItem::Rules(_) => Self::rules_key(self.scope),
            ModerationItem::Posting { channel, .. } => Key::new(Self::TABLE, &[self.scope.as_bytes()], &[b"p", channel.as_bytes()]),
            ModerationItem::Sanction(sanction) => Self::sanction_key(self.scope, sanction.user, sanction.channel),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockList {
    pub user: UserId,
    /// Sorted.
    pub blocked: Vec<UserId>,
}

impl BlockList {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Self::TABLE, &[user.as_bytes()], &[])
    }
}

impl Record for BlockList {
    const TABLE: Table = Table::BlockLists;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// The order of a scope's reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportQueue {
    pub scope: RoomId,
    /// The position of the latest entry in either list.
    pub position: u64,
    /// Both lists ascend by position.
    pub open: Vec<(u64, ReportId)>,
    pub resolved: Vec<(u64, ReportId)>,
}

impl ReportQueue {
    pub fn key_of(scope: RoomId) -> Key {
        Key::new(Self::TABLE, &[scope.as_bytes()], &[])
    }
}

impl Record for ReportQueue {
    const TABLE: Table = Table::ReportQueues;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.scope)
    }
}

impl MessageReport {
    pub fn key_of(id: ReportId) -> Key {
        Key::new(Self::TABLE, &[id.as_bytes()], &[])
    }
}

impl Record for MessageReport {
    const TABLE: Table = Table::Reports;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.id)
    }
}

/// A UTC day, counted from 1970, on which the scope has audit entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditDay {
    pub scope: RoomId,
    pub day: u32,
}

impl Record for AuditDay {
    const TABLE: Table = Table::AuditDays;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.scope.as_bytes()], &[&self.day.to_be_bytes()])
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRow {
    pub bucket: AuditDay,
    pub entry: AuditEntry,
}

impl AuditRow {
    pub fn key_of(bucket: AuditDay, id: &str) -> Key {
        Key::new(Self::TABLE, &[bucket.scope.as_bytes(), &bucket.day.to_be_bytes()], &[id.as_bytes()])
    }
}

impl Record for AuditRow {
    const TABLE: Table = Table::AuditLog;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.bucket, &self.entry.id)
    }
}

/// What one process has counted on one UTC day. It holds totals, so a repeated write adds nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngagementRow {
    pub day: u32,
    /// Random, chosen at start-up.
    pub process: u64,
    pub messages: u64,
    pub media: u64,
}

impl Record for EngagementRow {
    const TABLE: Table = Table::Engagement;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[&self.day.to_be_bytes()], &[&self.process.to_be_bytes()])
    }
}
