//! Pure. Finds the busiest rooms without a counter per room (J. Misra, D. Gries, "Finding repeated elements", 1982). A room with more than
//! 1/15 of its shard's events in a window is always found, and is undercounted by at most that much.

use std::sync::Arc;

use schema::RoomId;
use schema::hash::FastMap;
use store::locks::Sharded;

const WINDOW_MS: u64 = 10_000;
/// Per shard.
const ROOMS_MAX: usize = 14;

#[derive(Debug, Default)]
pub struct HotRooms(Arc<Sharded<Shard>>);

#[derive(Debug, Default)]
struct Shard {
    window: u64,
    counts: FastMap<RoomId, u32>,
    previous_counts: FastMap<RoomId, u32>,
}

impl HotRooms {
    /// Returns a handle to the same counts, so that its holder needs no lock around it.
    pub(crate) fn share(&self) -> Self {
        Self(self.0.clone())
    }

    pub fn count(&mut self, room: RoomId, events: u32, now_ms: u64) {
        self.0.lock(room.as_bytes()).count(room, events, now_ms);
    }

    /// Returns the `max` busiest rooms of the last complete ten-second window, with their event counts.
    pub fn top(&mut self, max: usize, now_ms: u64) -> Vec<(RoomId, u32)> {
        let mut top: Vec<(RoomId, u32)> = Vec::new();
        for mut shard in self.0.each() {
            shard.advance_window(now_ms);
            top.extend(shard.previous_counts.iter().map(|(room, count)| (*room, *count)));
        }
        top.sort_by_key(|(room, count)| (std::cmp::Reverse(*count), *room));
        top.truncate(max);
        top
    }
}

impl Shard {
    fn count(&mut self, room: RoomId, events: u32, now_ms: u64) {
        self.advance_window(now_ms);
        if self.counts.len() < ROOMS_MAX || self.counts.contains_key(&room) {
            *self.counts.entry(room).or_default() += events;
            return;
        }
        self.counts.retain(|_, count| {
            *count = count.saturating_sub(events);
            *count > 0
        });
    }

    fn advance_window(&mut self, now_ms: u64) {
        let window = now_ms / WINDOW_MS;
        if window == self.window {
            return;
        }
        let counts = std::mem::take(&mut self.counts);
        self.previous_counts = if window == self.window + 1 { counts } else { FastMap::default() };
        self.window = window;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use uuid::Uuid;

    #[test]
    fn a_busy_room_is_found_among_any_number_of_quiet_ones() {
        let (mut hot, room) = (HotRooms::default(), |n| RoomId(Uuid::from_u128(n)));
        for n in 1..=10_000 {
            hot.count(room(n), 1, 5);
            hot.count(room(0), 1, 6);
        }
        assert!(hot.top(3, 7).is_empty(), "the window is not complete");
        let top = hot.top(1, WINDOW_MS);
        assert!(top[0].0 == room(0) && top[0].1 > 10_000 - 20_000 / 256 && top[0].1 <= 10_000, "{top:?}");
        assert!(hot.top(1, 3 * WINDOW_MS).is_empty(), "the window has expired");
    }
}
