//! Records for server settings, message requests, quotas and the evidence of reports.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Key, Record, Table};
use crate::id::ReportId;
use crate::rest::ServerSettings;
use crate::{RoomId, UserId};

macro_rules! record {
    ($name:ident in $table:ident, $this:ident => $key:expr) => {
        impl Record for $name {
            const TABLE: Table = Table::$table;
            codec!();
            fn key(&self) -> Key {
                let $this = self;
                $key
            }
        }
    };
}

record!(ServerSettings in Installations, _row => Key::new(Self::TABLE, &[b"server settings"], &[]));

/// The rooms that strangers added a user to, oldest first. It follows the user's `BlockList`, so that one read finds both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestList {
    pub user: UserId,
    pub requests: Vec<StoredRequest>,
}

record!(RequestList in BlockLists, row => Key::new(Self::TABLE, &[row.user.as_bytes()], &[b"requests"]));

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredRequest {
    pub room: RoomId,
    /// A channel's workspace. Answering the workspace's request answers this one too.
    pub workspace: Option<RoomId>,
    pub from: UserId,
    /// When it was made or last answered.
    pub at: u64,
    pub state: RequestState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestState {
    Pending,
    Accepted,
    /// The user declined or left.
    Declined,
}

/// The members whose presence the room's online count must not reveal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenMembers {
    pub room: RoomId,
    pub users: Vec<UserId>,
}

record!(HiddenMembers in BlockLists, row => Key::new(Self::TABLE, &[b"room", row.room.as_bytes()], &[]));

/// The items that count against one of a user's quotas. A list, so that repeating a step cannot skew the count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaUsage {
    pub user: UserId,
    pub quota: String,
    pub items: Vec<Uuid>,
}

record!(QuotaUsage in OwnedFiles, row => Key::new(Self::TABLE, &[b"quota", row.user.as_bytes()], &[row.quota.as_bytes()]));

/// The versions of a message that were reported, kept while the report is open.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportEvidence {
    pub room: RoomId,
    pub seq: u64,
    pub report: ReportId,
    pub author: UserId,
    pub texts: Vec<String>,
}

record!(ReportEvidence in Reports, row => {
    Key::new(Self::TABLE, &[b"evidence", row.room.as_bytes()], &[&row.seq.to_be_bytes(), row.report.as_bytes()])
});

/// The administrators who have opened the server's report queue, and are alerted to new reports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportWatchers {
    pub users: Vec<UserId>,
}

record!(ReportWatchers in ReportQueues, _row => Key::new(Self::TABLE, &[b"watchers"], &[]));
