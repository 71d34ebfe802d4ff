//! The audit log: who performed which administrative or moderator action on what. Entries hold ids, never names or message text.
//!
//! Every entry is in the server's log. One that concerns a workspace, its channels or its tenant's rooms is in that workspace's log too.

mod expiry;
mod query;
mod reader;
mod rooms;

use std::collections::BTreeSet;
use std::time::Duration;

use schema::RoomId;
use schema::record::{AuditDay, AuditRow, Record};
use schema::rest::{AuditActor, AuditEntry};
use schema::timing::Backoff;
use store::Write;
use uuid::Uuid;

pub use self::query::Query;
use crate::platform::SERVER;
use crate::platform::shard::Shard;
use crate::tenants::Tenants;
use crate::{Host, now_ms};

const DAY_MS: u64 = 86_400_000;
const ATTEMPTS: u32 = 12;
/// Operators must be able to act while the store is down.
const CALLER_WAIT: Duration = Duration::from_secs(2);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(10));

#[derive(Clone)]
pub struct Audit {
    host: Host,
}

impl Audit {
    pub fn new(host: Host) -> Self {
        Self { host }
    }

    /// Records an action. A target named `scope`, `workspace` or `room` selects the workspace's log.
    ///
    /// If the store is slow, this returns early and the write continues. An entry that cannot be stored goes to the server log.
    pub async fn record(&self, actor: AuditActor, action: &str, targets: &[(&str, String)]) {
        self.record_call(actor, action, targets, None).await;
    }

    /// Like `record`, with the HTTP status.
    pub async fn record_call(&self, actor: AuditActor, action: &str, targets: &[(&str, String)], status: Option<u16>) {
        let entry = AuditEntry { status, ..entry(now_ms(), Uuid::now_v7(), actor, action, targets) };
        let _ = tokio::time::timeout(CALLER_WAIT, crate::task::spawn(self.clone().write_with_retries(entry))).await;
    }

    async fn write_with_retries(self, entry: AuditEntry) {
        let room = room_of(&entry);
        for attempt in 1..=ATTEMPTS {
            let Err(error) = self.write(room, std::slice::from_ref(&entry)).await else { return };
            if attempt == ATTEMPTS || !matches!(error, store::Error::Unknown(_)) {
                tracing::warn!(%error, ?entry, "cannot store an audit entry");
                return;
            }
            tokio::time::sleep(BACKOFF.delay(attempt)).await;
        }
    }

    async fn workspace_of(&self, room: Option<RoomId>) -> Result<Option<RoomId>, store::Error> {
        let Some(room) = room else { return Ok(None) };
        Tenants::new(self.host.clone()).workspace_of(room).await
    }

    async fn write(&self, room: Option<RoomId>, entries: &[AuditEntry]) -> Result<(), store::Error> {
        let workspace = self.workspace_of(room).await?;
        let mut writes = Vec::new();
        let mut days = BTreeSet::new();
        for scope in workspace.into_iter().chain([SERVER]) {
            for entry in entries {
                let bucket = AuditDay { scope, day: (entry.at / DAY_MS) as u32 };
                let shard = Shard::of(scope, entry.id.as_bytes());
                if days.insert((shard, bucket.day)) {
                    writes.push(put(shard, &bucket));
                }
                writes.push(put(shard, &AuditRow { bucket, entry: entry.clone() }));
            }
        }
        self.host.records().put_many(writes).await?;
        self.host.records().sync().await
    }
}

fn put(shard: Shard, record: &impl Record) -> Write {
    Write { key: shard.key(record.key()), stamp: 1, value: Some(record.encode_row()) }
}

fn room_of(entry: &AuditEntry) -> Option<RoomId> {
    ["scope", "workspace", "room"].iter().find_map(|name| entry.targets.get(*name))?.parse().ok()
}

fn entry(at: u64, unique: Uuid, actor: AuditActor, action: &str, targets: &[(&str, String)]) -> AuditEntry {
    let targets = targets.iter().map(|(name, id)| ((*name).to_owned(), id.clone())).collect();
    AuditEntry { id: format!("{at:014}-{}", unique.simple()), at, actor, action: action.to_owned(), targets, status: None }
}
