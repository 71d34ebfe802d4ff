//! Estimates how much of a backfill is done. Nodes share their estimates, and report the lowest.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::Host;
use crate::platform::host::next_notice;

const TOPIC: &str = "search-progress";
/// Ordinary traffic stays below this many unindexed events.
const BACKFILL_EVENTS: u64 = 1_000;
const ESTIMATE_TTL: Duration = Duration::from_secs(3);
const LOG_EVERY_REPORTS: u64 = 10;

#[derive(Default)]
struct Backfill {
    events: u64,
    percent: u8,
    reports: u64,
}

pub struct Progress {
    host: Host,
    /// Tells this node's broadcasts from others'.
    sender: u64,
    local: Mutex<Option<Backfill>>,
    remote: Mutex<Option<(u8, Instant)>>,
}

impl Progress {
    /// Until the first report, the index may be incomplete.
    pub fn new(host: Host) -> Self {
        Self { host, sender: rand::random(), local: Mutex::new(Some(Backfill::default())), remote: Mutex::new(None) }
    }

    pub fn restart(&self) {
        *self.local.lock() = Some(Backfill::default());
    }

    pub fn advance(&self, events: u64) {
        if let Some(backfill) = self.local.lock().as_mut() {
            backfill.events += events;
        }
    }

    pub fn report(&self, unscanned_slots: usize, remaining: u64) {
        let mut local = self.local.lock();
        if unscanned_slots == 0 && remaining < BACKFILL_EVENTS {
            *local = None;
            return;
        }
        let backfill = local.get_or_insert_default();
        let scanned = 1.0 - unscanned_slots as f64 / f64::from(self.host.slots());
        let indexed = (backfill.events + 1) as f64 / (backfill.events + 1 + remaining) as f64;
        backfill.percent = ((100.0 * scanned * indexed) as u8).min(99);
        backfill.reports += 1;
        if backfill.reports.is_multiple_of(LOG_EVERY_REPORTS) {
            tracing::info!(percent = backfill.percent, events = backfill.events, "indexing history for search");
        }
        self.host.broadcast(TOPIC, serde_json::json!([self.sender, backfill.percent]).to_string());
    }

    /// Receives the other nodes' estimates.
    pub async fn listen(&self) {
        let mut notices = self.host.subscribe(TOPIC);
        while let Some(notice) = next_notice(&mut notices).await {
            if let Ok((sender, percent)) = serde_json::from_str::<(u64, u8)>(&notice)
                && sender != self.sender
                && self.remote_within(ESTIMATE_TTL / 2).is_none_or(|known| percent <= known)
            {
                *self.remote.lock() = Some((percent, Instant::now()));
            }
        }
    }

    fn remote_within(&self, age: Duration) -> Option<u8> {
        let (percent, received) = (*self.remote.lock())?;
        (received.elapsed() < age).then_some(percent)
    }

    pub fn percent(&self) -> Option<u8> {
        let local = self.local.lock().as_ref().map(|backfill| backfill.percent);
        local.into_iter().chain(self.remote_within(ESTIMATE_TTL)).min()
    }
}
