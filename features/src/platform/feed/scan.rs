//! Finds the rooms of a slot that are behind, after a takeover or an overflow, by comparing heads with stored cursors.

use std::collections::HashMap;
use std::time::Duration;

use schema::record::{FeedCursor, RoomHead};
use schema::{RoomId, SlotId};
use store::{Range, RecordsExt};
use tokio::time::{Instant, sleep};

use super::Consumer;
use super::worker::Feed;
use crate::platform::rows;

const PAGE: usize = 500;
const PAUSE: Duration = Duration::from_millis(10);
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

impl<C: Consumer> Feed<C> {
    pub(super) async fn scan_slots(&self) {
        loop {
            self.scan_requested.notified().await;
            if let Err(error) = self.scan_requested_slots().await {
                tracing::warn!(consumer = self.consumer.name(), %error, "feed scan failed; retrying");
            }
        }
    }

    async fn scan_requested_slots(&self) -> Result<(), store::Error> {
        let mut reported = Instant::now();
        for slots_scanned in 1..=self.host.slots() {
            let Some(slot) = self.backlog.lock().begin_scan() else { break };
            let is_served = self.scan(slot).await.inspect_err(|_| self.backlog.lock().request_scan(slot))?;
            self.backlog.lock().end_scan(slot, is_served);
            if reported.elapsed() >= PROGRESS_EVERY {
                tracing::info!(consumer = self.consumer.name(), slots_scanned, slots = self.host.slots(), "feed consumer is catching up");
                reported = Instant::now();
            }
        }
        Ok(())
    }

    /// Returns whether this node serves the slot.
    async fn scan(&self, slot: SlotId) -> Result<bool, store::Error> {
        // Memory first: an event that is projected meanwhile is in the stored heads by the time they are read.
        let Some(recent) = self.host.unprojected_heads(slot) else { return Ok(false) };
        for (room, head) in recent {
            if self.covers(room) {
                self.enqueue_paced(slot, room, head).await;
            }
        }
        if let Some(rooms) = self.consumer.rooms() {
            let keys = rooms.iter().filter(|room| self.host.slot_of(**room) == slot).map(|room| RoomHead::key_of(slot, *room)).collect();
            let mut heads: Vec<RoomHead> = rows::get_all::<RoomHead>(&self.host, keys).await?.into_iter().flatten().collect();
            heads.retain(|row| row.at >= self.consumer.starts_at(row.room));
            for row in heads {
                self.enqueue_paced(slot, row.room, row.head).await;
            }
            return Ok(true);
        }
        let (records, mut from) = (self.host.records(), Vec::new());
        loop {
            let mut heads =
                records.list::<RoomHead>(Range::all(RoomHead::key_of(slot, RoomId::default()), PAGE).from(from.clone())).await?;
            let Some((last, _)) = heads.last() else { return Ok(true) };
            let (to, is_last_page) = ([&last.room.as_bytes()[..], &[0]].concat(), heads.len() < PAGE);
            heads.retain(|(row, _)| row.at >= self.consumer.starts_at(row.room));
            // A cursor that is missing from this page is looked up by the worker.
            let range =
                Range::all(FeedCursor::key_of(self.consumer.cursor_name(), slot, RoomId::default()), PAGE).from(from).to(to.clone());
            let cursors = if heads.is_empty() { Vec::new() } else { records.list::<FeedCursor>(range).await? };
            let cursors: HashMap<RoomId, u64> = cursors.iter().map(|(row, _)| (row.room, row.seq)).collect();
            for (row, _) in &heads {
                if cursors.get(&row.room) < Some(&row.head) {
                    self.enqueue_paced(slot, row.room, row.head).await;
                }
            }
            if is_last_page {
                return Ok(true);
            }
            from = to;
        }
    }

    async fn enqueue_paced(&self, slot: SlotId, room: RoomId, head: u64) {
        while !self.backlog.lock().scan_may_continue(self.now()) {
            sleep(PAUSE).await;
        }
        self.enqueue(slot, room, head);
    }
}
