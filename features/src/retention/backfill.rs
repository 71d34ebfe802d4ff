//! Sweeps every room with a retention policy once, so that history which expired before floors existed is dropped in quiet rooms too.

use std::time::Duration;

use schema::RoomId;
use schema::record::{FloorBackfill, Key, Record, Table};
use store::Write;

use super::{Retention, Task};
use crate::now_ms;

const ROOMS_PAGE: usize = 500;
/// Spreads the sweeps, so that they do not delay the expiry of new messages.
const DELAY_PER_ROOM_MS: u64 = 20;
const RETRY_DELAY: Duration = Duration::from_secs(60);

impl Retention {
    /// Returns once some node has scheduled the sweeps.
    pub(super) async fn backfill(&self) {
        loop {
            match self.try_backfill().await {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) => tracing::warn!(%error, "cannot schedule the removal of expired history; retrying"),
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    async fn try_backfill(&self) -> Result<bool, store::Error> {
        let records = self.host.records();
        if records.get(FloorBackfill::default().key()).await?.is_some() {
            return Ok(true);
        }
        // One node is enough. A repetition only causes sweeps that find nothing to do.
        if !self.host.owns(RoomId::default()) {
            return Ok(false);
        }
        let mut after = Key::new(Table::Retention, &[], &[]);
        let mut rooms = 0;
        loop {
            let page = records.partitions(after, ROOMS_PAGE).await?;
            for key in &page {
                let Ok(room) = <[u8; 16]>::try_from(&key.partition[..]) else { continue };
                self.schedule(self.host.steady_ms() + rooms * DELAY_PER_ROOM_MS, Task::Sweep(RoomId::from_bytes(room))).await?;
                rooms += 1;
            }
            let Some(last) = page.last() else { break };
            after = last.clone();
        }
        if rooms > 0 {
            tracing::info!(rooms, "scheduled the removal of expired history");
        }
        records.put_many(vec![Write::put(&FloorBackfill { finished_at: now_ms() }, 1)]).await?;
        Ok(true)
    }
}
