//! Knows which messages cannot have stored outcomes yet, which saves a read for each recipient.
//!
//! A wrong answer, after a clock step or an eviction, repeats a push and never loses one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use quick_cache::sync::Cache;
use schema::{Event, RoomId, SlotId};

use super::CACHE_ENTRIES;
use crate::platform::host::CommitListener;
use crate::{Host, now_ms};

pub(crate) struct Attempted {
    /// Another node or process may have handled the events up to this time.
    last_takeover: AtomicU64,
    /// The highest seq of each room that this process has begun to handle.
    rooms: Cache<RoomId, u64>,
}

impl Attempted {
    pub fn new(host: &Host) -> Arc<Self> {
        let attempted = Arc::new(Self { last_takeover: AtomicU64::new(now_ms()), rooms: Cache::new(CACHE_ENTRIES) });
        host.listen(Arc::<Self>::downgrade(&attempted));
        attempted
    }

    /// Records an attempt at the events. Returns the seq from which on it is the first attempt.
    pub fn begin(&self, room: RoomId, events: &[Arc<Event>]) -> u64 {
        let before = self.rooms.get(&room).unwrap_or(0);
        let takeover = self.last_takeover.load(Ordering::Relaxed);
        self.rooms.insert(room, before.max(events.last().map_or(0, |event| event.seq)));
        events.iter().find(|event| event.seq > before && event.at > takeover).map_or(u64::MAX, |event| event.seq)
    }
}

impl CommitListener for Attempted {
    fn committed(&self, _: SlotId, _: &[Arc<Event>]) {}

    fn opened(&self, _: SlotId) {
        self.last_takeover.fetch_max(now_ms(), Ordering::Relaxed);
    }
}
