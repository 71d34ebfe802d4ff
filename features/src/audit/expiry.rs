//! Deletes audit entries that are older than the configured number of days.

use std::collections::HashMap;
use std::time::Duration;

use schema::record::{AuditDay, AuditRow, Record};
use store::{Range, RecordsExt, Write};

use super::{Audit, DAY_MS, room_of};
use crate::platform::SERVER;
use crate::platform::shard::Shard;

const CHECK_EVERY: Duration = Duration::from_secs(3_600);
const OWNER_POLL: Duration = Duration::from_secs(10);
const PAGE: usize = 200;
/// Entries are written with stamp 1.
const DELETED: u64 = 2;

impl Audit {
    /// Runs until the future is dropped. Only the node that owns the server scope's slot deletes.
    pub async fn expire(self, days: u32) {
        loop {
            let Some(now) = self.host.try_checked_ms().filter(|_| self.host.owns(SERVER)) else {
                crate::platform::host::tick::sleep(OWNER_POLL).await;
                continue;
            };
            if let Err(error) = self.delete_before(((now / DAY_MS) as u32).saturating_sub(days)).await {
                tracing::warn!(%error, "cannot delete old audit entries; retrying in an hour");
            }
            tokio::time::sleep(CHECK_EVERY).await;
        }
    }

    /// Deletes the entries before a UTC day, counted from 1970. The server's log leads to the copies in the workspaces' logs.
    pub async fn delete_before(&self, day: u32) -> Result<(), store::Error> {
        for shard in Shard::all(SERVER) {
            self.delete_in(shard, day).await?;
        }
        Ok(())
    }

    async fn delete_in(&self, shard: Shard, day: u32) -> Result<(), store::Error> {
        let records = self.host.records();
        let oldest = Range::all(shard.key(AuditDay { scope: SERVER, day: 0 }.key()), 1).to(day.to_be_bytes().to_vec());
        while let Some((bucket, _)) = records.list::<AuditDay>(oldest.clone()).await?.pop() {
            let mut workspaces = HashMap::new();
            let mut from = Vec::new();
            loop {
                let page = records.list::<AuditRow>(Range::all(shard.key(AuditRow::key_of(bucket, "")), PAGE).from(from)).await?;
                let Some((last, _)) = page.last() else { break };
                from = [last.entry.id.as_bytes(), &[0]].concat();
                let mut copies = Vec::new();
                for (row, _) in &page {
                    let room = room_of(&row.entry);
                    let workspace = match workspaces.get(&room) {
                        Some(known) => *known,
                        None => self.workspace_of(room).await?,
                    };
                    workspaces.insert(room, workspace);
                    let copy = workspace.map(|scope| AuditDay { scope, ..bucket });
                    copies.extend(copy.into_iter().flat_map(|copy| [copy.key(), AuditRow::key_of(copy, &row.entry.id)]));
                }
                copies.sort_unstable();
                copies.dedup();
                // The copies go first, so that an interruption leaves the way to them.
                for keys in [copies, page.iter().map(|(row, _)| shard.key(row.key())).collect()] {
                    records.put_many(keys.into_iter().map(|key| Write::delete(key, DELETED)).collect()).await?;
                    records.sync().await?;
                }
            }
            records.put_many(vec![Write::delete(shard.key(bucket.key()), DELETED)]).await?;
        }
        Ok(())
    }
}
