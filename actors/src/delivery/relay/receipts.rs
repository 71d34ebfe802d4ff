//! Pure. Coalesces each room's receipts between ticks, and retains them until they must have been saved.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use schema::hash::FastMap;
use schema::server::{Read, ReadMark};
use schema::{RoomId, ServerEvent, UserId};
use store::memory::scaled_limit;

use super::TickEvents;

/// Maximum read markers per room and tick. The rest wait for the next tick.
pub(crate) const MARKERS_MAX: usize = 2_000;

/// The longest that it takes to save a receipt, in ticks.
const SAVE_DELAY_TICKS: usize = 60;
/// Maximum entries in `recent`, in all shards together. Further markers are listed only once they are saved, and are not resent.
const RECENT_PER_GIB: usize = 65_536;

/// The newest (seq, delivered) of each reader.
#[derive(Default)]
pub struct Receipts {
    due: FastMap<RoomId, FastMap<UserId, (u64, u64)>>,
    /// Markers that may not be saved yet, each with the tick in which it arrived. Those that went to another node's room are among them.
    recent: FastMap<RoomId, FastMap<UserId, ((u64, u64), usize)>>,
}

impl Receipts {
    /// `recent_count` is shared by all shards, so that one large room can use the whole limit.
    pub fn record(&mut self, room: RoomId, user: UserId, marker: (u64, u64), tick: usize, recent_count: &AtomicUsize) {
        raise(self.due.entry(room).or_default().entry(user).or_default(), marker);
        self.retain(room, user, marker, tick, recent_count);
    }
    /// Like `record`, for a marker that has been sent.
    pub fn retain(&mut self, room: RoomId, user: UserId, marker: (u64, u64), tick: usize, recent_count: &AtomicUsize) {
        let recent = self.recent.entry(room).or_default();
        match recent.get_mut(&user) {
            Some((current, received_at)) => {
                raise(current, marker);
                *received_at = tick;
            }
            None if recent_count.load(Relaxed) < scaled_limit(RECENT_PER_GIB) => {
                recent.insert(user, (marker, tick));
                recent_count.fetch_add(1, Relaxed);
            }
            None => {}
        }
    }
    pub fn recent(&self, room: RoomId) -> Vec<(UserId, u64, u64)> {
        self.recent.get(&room).into_iter().flatten().map(|(user, ((seq, delivered), _))| (*user, *seq, *delivered)).collect()
    }
    pub(crate) fn recently_delivered(&self, room: RoomId, user: UserId) -> u64 {
        self.recent.get(&room).and_then(|markers| markers.get(&user)).map_or(0, |((_, delivered), _)| *delivered)
    }
    pub fn recent_rooms(&self) -> Vec<RoomId> {
        self.recent.keys().copied().collect()
    }
    pub fn is_empty(&self) -> bool {
        self.due.is_empty() && self.recent.is_empty()
    }
    pub fn prune(&mut self, tick: usize, recent_count: &AtomicUsize) {
        self.recent.retain(|_, markers| {
            let before = markers.len();
            markers.retain(|_, (_, received_at)| *received_at + SAVE_DELAY_TICKS > tick);
            recent_count.fetch_sub(before - markers.len(), Relaxed);
            !markers.is_empty()
        });
    }

    pub(crate) fn collect_due(&mut self, events: &mut TickEvents) {
        for (room, markers) in &mut self.due {
            if markers.is_empty() || events.contains_key(room) {
                continue;
            }
            let users: Vec<UserId> = markers.keys().copied().take(MARKERS_MAX).collect();
            let batch = users.into_iter().filter_map(|user| markers.remove(&user).map(|marker| read_mark(user, marker))).collect();
            events.insert(*room, ServerEvent::Read(Read { room: *room, marks: batch }));
        }
        self.due.retain(|_, markers| !markers.is_empty());
    }
}

fn raise(current: &mut (u64, u64), marker: (u64, u64)) {
    *current = (current.0.max(marker.0), current.1.max(marker.1));
}

fn read_mark(user: UserId, (seq, delivered): (u64, u64)) -> ReadMark {
    ReadMark { user, seq, delivered, ordinal: 0, unread_from: None }
}
