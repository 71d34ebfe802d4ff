//! Handover of active rooms: limits the rate of outgoing snapshots and holds incoming ones until their rooms activate or they expire. A
//! room without a snapshot is loaded from the store.

use std::collections::HashMap;
use std::time::Duration;

use schema::RoomId;
use schema::peer::RoomSnapshot;
use schema::timing::RateLimiter;
use tokio::time::Instant;

use crate::journal::weight;
use crate::telemetry::metrics::metrics;

/// A room that has been idle for longer is not handed over, and a received snapshot expires after this time.
pub(crate) const HANDOVER_TTL: Duration = Duration::from_secs(10);
/// The limit on received snapshots. Further ones are dropped.
const BYTES_MAX: usize = 16 << 20;

/// Keeps snapshots from filling the links and delaying requests and events. Rooms over the budget are loaded from the store.
const SENT_BYTES_PER_SECOND_MAX: usize = 2 << 20;

/// Limits the rate of snapshot bytes, with a burst of one second.
pub(crate) struct HandoverBudget {
    since: Instant,
    /// Its unit of time is the time in which one byte may be sent.
    limiter: RateLimiter,
}

impl HandoverBudget {
    pub fn new(now: Instant) -> Self {
        Self { since: now, limiter: RateLimiter::default() }
    }
    pub fn try_spend(&mut self, bytes: usize, now: Instant) -> bool {
        let earned = now.duration_since(self.since).as_secs_f64() * SENT_BYTES_PER_SECOND_MAX as f64;
        self.limiter.take(bytes as u64, SENT_BYTES_PER_SECOND_MAX as u64, earned as u64).is_ok()
    }
}

#[derive(Default)]
pub(crate) struct RoomHandovers {
    rooms: HashMap<RoomId, (Instant, RoomSnapshot)>,
    bytes: usize,
}

impl RoomHandovers {
    pub fn put(&mut self, room: RoomId, snapshot: RoomSnapshot, now: Instant) {
        self.take(room);
        let bytes = bytes_of(&snapshot);
        if self.bytes + bytes <= BYTES_MAX {
            self.rooms.insert(room, (now, snapshot));
            self.set_bytes(self.bytes + bytes);
        }
    }

    pub fn take(&mut self, room: RoomId) -> Option<RoomSnapshot> {
        let (_, snapshot) = self.rooms.remove(&room)?;
        self.set_bytes(self.bytes - bytes_of(&snapshot));
        Some(snapshot)
    }

    pub fn expire(&mut self, now: Instant) {
        if !self.rooms.is_empty() {
            self.rooms.retain(|_, (since, _)| now.duration_since(*since) < HANDOVER_TTL);
            self.set_bytes(self.rooms.values().map(|(_, snapshot)| bytes_of(snapshot)).sum());
        }
    }

    fn set_bytes(&mut self, bytes: usize) {
        self.bytes = bytes;
        metrics().handover_bytes.set(bytes as f64);
    }
}

fn bytes_of(snapshot: &RoomSnapshot) -> usize {
    size_of::<RoomSnapshot>() + size_of_val(&snapshot.members[..]) + snapshot.events.iter().map(weight).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn handover_bytes_are_limited_per_second() {
        let now = Instant::now();
        let mut budget = HandoverBudget::new(now);
        assert!(budget.try_spend(SENT_BYTES_PER_SECOND_MAX - 1, now) && !budget.try_spend(2, now) && budget.try_spend(1, now));
        assert!(budget.try_spend(SENT_BYTES_PER_SECOND_MAX, now + Duration::from_secs(1)));
    }
}
