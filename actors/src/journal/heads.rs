//! Pure. A bounded cache of room heads for a slot's owner. Only the owner appends to the rooms, so a cached head stays valid. The cache is
//! large enough for the busy rooms; other heads are read again.

use schema::RoomId;
use schema::hash::FastMap;

/// Capacity of each of the two maps.
const ROOMS_MAX: usize = 256;

#[derive(Clone, Debug, Default)]
pub(crate) struct HeadCache {
    /// The most recently updated rooms. When this map is full it replaces `older`, whose entries are evicted.
    newer: FastMap<RoomId, u64>,
    older: FastMap<RoomId, u64>,
    generation: u64,
}

impl HeadCache {
    /// Returns an empty cache that ignores the results of lookups started under `previous`.
    pub fn next_generation(previous: &Self) -> Self {
        Self { generation: previous.generation + 1, ..Self::default() }
    }

    pub fn get(&self, room: RoomId) -> Option<u64> {
        self.newer.get(&room).or_else(|| self.older.get(&room)).copied()
    }

    /// Records that the room has an event with this seq.
    pub fn raise(&mut self, room: RoomId, seq: u64) {
        if let Some(head) = self.newer.get_mut(&room) {
            *head = seq.max(*head);
            return;
        }
        let head = seq.max(self.older.get(&room).copied().unwrap_or(0));
        if self.newer.len() >= ROOMS_MAX {
            self.older = std::mem::take(&mut self.newer);
            self.generation += 1;
        }
        self.newer.insert(room, head);
    }

    /// Read this before looking up a head in the store, and pass it to `insert_loaded`.
    pub fn generation(&self) -> u64 {
        self.generation
    }
    /// Ignores the results of the lookups that are in progress.
    pub(super) fn ignore_lookups(&mut self) {
        self.generation += 1;
    }
    /// Caches a head from the store. Ignores it if entries were evicted since `generation`, because it may then be stale.
    pub fn insert_loaded(&mut self, room: RoomId, head: u64, generation: u64) {
        if generation == self.generation {
            self.raise(room, head);
        }
    }

    pub fn all(&self) -> impl Iterator<Item = (RoomId, u64)> {
        let older = self.older.iter().filter(|(room, _)| !self.newer.contains_key(room));
        self.newer.iter().chain(older).map(|(room, head)| (*room, *head))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{HashMap, VecDeque};

    use super::*;

    fn room(n: usize) -> RoomId {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&n.to_be_bytes());
        RoomId::from_bytes(bytes)
    }

    /// Each lookup completes many events after it started.
    #[test]
    fn cached_head_is_correct_despite_slow_lookups() {
        let (mut heads, mut truth, mut lookups) = (HeadCache::default(), HashMap::<RoomId, u64>::new(), VecDeque::new());
        let (mut accepted, mut ignored) = (0, 0);
        for n in 0..200_000_usize {
            let mixed = n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
            let id = room(mixed % if mixed % 7 == 0 { 8 * ROOMS_MAX } else { 40 });
            if mixed % 3 == 0 {
                lookups.push_back((id, truth.get(&id).copied().unwrap_or(0), heads.generation()));
            } else {
                let head = truth.entry(id).or_default();
                *head += 1;
                heads.raise(id, *head);
            }
            if lookups.len() > 500 {
                let (id, head, generation) = lookups.pop_front().expect("the queue is not empty");
                *if generation == heads.generation() { &mut accepted } else { &mut ignored } += 1;
                heads.insert_loaded(id, head, generation);
            }
            assert!(heads.get(id).is_none_or(|head| head == truth.get(&id).copied().unwrap_or(0)), "{id} after {n}");
        }
        assert!(accepted > 1_000 && ignored > 1_000, "{accepted} {ignored}");
    }

    #[test]
    fn cache_retains_the_latest_rooms_and_at_most_twice_its_capacity() {
        let mut heads = HeadCache::default();
        (0..10 * ROOMS_MAX).for_each(|n| heads.raise(room(n), 1));
        assert!((9 * ROOMS_MAX..10 * ROOMS_MAX).all(|n| heads.get(room(n)) == Some(1)));
        assert!(heads.all().count() <= 2 * ROOMS_MAX);
    }
}
