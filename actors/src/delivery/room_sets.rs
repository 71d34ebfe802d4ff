//! Pure. Determines whether two users share a room. Each user has a sorted set of interned room numbers, so the check needs no store read
//! and takes about the same time for every user.

use std::ops::Deref;

use schema::RoomId;
use schema::hash::FastMap;
use store::locks::{SHARDS, Sharded, shard_of};

/// One user's sorted room numbers and an optional payload, in one allocation because there is one set per user. The first word holds the
/// room count (lower half) and the payload's length in bytes (upper half). The room numbers, the payload's tag and the payload follow.
#[derive(Clone, Debug, Default)]
pub(crate) struct RoomSet(Box<[u32]>);

impl RoomSet {
    fn new(numbers: &[u32]) -> Self {
        Self(if numbers.is_empty() { Box::default() } else { [&[numbers.len() as u32], numbers].concat().into() })
    }
    /// Replaces the payload. Returns false, and leaves no payload, if the set is empty or `bytes` is empty or too long.
    pub fn set_payload(&mut self, tag: u32, bytes: &[u8]) -> bool {
        self.clear_payload();
        let Some(len) = u16::try_from(bytes.len()).ok().filter(|len| *len > 0 && !self.is_empty()) else { return false };
        let words = bytes.chunks(4).map(|chunk| {
            let mut word = [0; 4];
            word[..chunk.len()].copy_from_slice(chunk);
            u32::from_le_bytes(word)
        });
        let first = u32::from(len) << 16 | self.len() as u32;
        self.0 = [first].into_iter().chain(self.iter().copied()).chain([tag]).chain(words).collect();
        true
    }
    pub fn clear_payload(&mut self) {
        if self.has_payload() {
            *self = Self::new(self);
        }
    }
    pub fn has_payload(&self) -> bool {
        self.0.first().is_some_and(|first| first >> 16 > 0)
    }
    pub fn payload(&self) -> Option<(u32, Vec<u8>)> {
        let len = self.0.first().map(|first| (first >> 16) as usize).filter(|len| *len > 0)?;
        let (tag, words) = self.0[1 + self.len()..].split_first()?;
        let mut bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
        bytes.truncate(len);
        Some((*tag, bytes))
    }
}

impl Deref for RoomSet {
    type Target = [u32];

    fn deref(&self) -> &[u32] {
        let count = self.0.first().map_or(0, |first| usize::from(*first as u16));
        self.0.get(1..=count).unwrap_or_default()
    }
}

/// Assigns reference-counted numbers to the rooms of the users in the presence table. A number is its index in the room's shard times
/// `SHARDS`, plus that shard's index. It may stand for another room as soon as its last reference is released.
#[derive(Debug, Default)]
pub(crate) struct RoomInterner(Sharded<Shard>);

#[derive(Debug, Default)]
struct Shard {
    by_room: FastMap<RoomId, u32>,
    /// Each room with its reference count.
    rooms: Vec<(RoomId, u32)>,
    free: Vec<u32>,
}

impl RoomInterner {
    /// Interns the rooms and increments their reference counts.
    pub fn acquire(&self, rooms: impl IntoIterator<Item = RoomId>) -> RoomSet {
        let mut rooms: Vec<RoomId> = rooms.into_iter().collect();
        rooms.sort_unstable();
        rooms.dedup();
        let mut numbers: Vec<u32> = rooms.into_iter().map(|room| self.0.lock(room.as_bytes()).acquire(room)).collect();
        numbers.sort_unstable();
        RoomSet::new(&numbers)
    }

    pub fn release(&self, numbers: &[u32]) {
        for number in numbers {
            let shard = &mut *self.0.lock_at(*number as usize);
            let (room, references) = &mut shard.rooms[*number as usize / SHARDS];
            *references -= 1;
            if *references == 0 {
                shard.by_room.remove(room);
                shard.free.push(*number);
            }
        }
    }

    pub fn resolve(&self, numbers: &[u32]) -> impl Iterator<Item = RoomId> {
        numbers.iter().map(|number| self.0.lock_at(*number as usize).rooms[*number as usize / SHARDS].0)
    }

    /// Returns the sorted numbers of those rooms that are interned. Compare them only with a set that was acquired before this call.
    pub fn lookup(&self, rooms: impl IntoIterator<Item = RoomId>) -> Vec<u32> {
        let mut numbers: Vec<u32> = rooms.into_iter().filter_map(|room| self.0.lock(room.as_bytes()).by_room.get(&room).copied()).collect();
        numbers.sort_unstable();
        numbers
    }
}

impl Shard {
    fn acquire(&mut self, room: RoomId) -> u32 {
        let number = *self.by_room.entry(room).or_insert_with(|| {
            self.free.pop().unwrap_or_else(|| {
                self.rooms.push((room, 0));
                ((self.rooms.len() - 1) * SHARDS + shard_of(room.as_bytes())) as u32
            })
        });
        let entry = &mut self.rooms[number as usize / SHARDS];
        *entry = (room, entry.1 + 1);
        number
    }
}

/// Returns whether two sorted lists share an element.
pub fn intersects(one: &[u32], other: &[u32]) -> bool {
    let (few, many) = if one.len() < other.len() { (one, other) } else { (other, one) };
    few.iter().any(|number| many.binary_search(number).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn room(n: u8) -> RoomId {
        // All in the first shard.
        RoomId::from_bytes((u128::from(n) << 8).to_be_bytes())
    }

    #[test]
    fn sets_intersect_only_if_they_share_a_room() {
        let interner = RoomInterner::default();
        let (ada, bob, eve) = (interner.acquire([1, 2].map(room)), interner.acquire([3, 2].map(room)), interner.acquire([4].map(room)));
        assert!(intersects(&ada, &bob) && intersects(&bob, &ada));
        assert!(!intersects(&ada, &eve) && !intersects(&eve, &[]) && !intersects(&[], &[]));
        assert!(intersects(&interner.lookup([9, 4].map(room)), &eve), "a lookup works without acquiring the rooms");
    }

    #[test]
    fn payload_round_trips_and_leaves_the_rooms_unchanged() {
        let mut rooms = RoomInterner::default().acquire([1, 2].map(room));
        for len in 1..=9 {
            let bytes: Vec<u8> = (1..=len).collect();
            assert!(rooms.set_payload(7, &bytes));
            assert_eq!((rooms.payload(), &rooms[..]), (Some((7, bytes)), &[0, SHARDS as u32][..]));
        }
        assert!(!rooms.set_payload(7, &[1; 65_536]) && !RoomSet::default().set_payload(7, &[1]), "the payload is rejected");
        assert_eq!((rooms.payload(), &rooms[..], rooms.0.len()), (None, &[0, SHARDS as u32][..], 3));
    }

    #[test]
    fn rooms_of_all_shards_resolve_to_themselves_once() {
        let (interner, rooms) = (RoomInterner::default(), Vec::from_iter((0..200_u128).map(|n| RoomId::from_bytes(n.to_be_bytes()))));
        let set = interner.acquire(rooms.iter().chain(&rooms).copied());
        assert_eq!(interner.resolve(&set).collect::<Vec<_>>(), rooms);
        interner.release(&set);
        assert!(interner.lookup(rooms).is_empty());
    }

    #[test]
    fn number_is_reused_only_after_its_last_release() {
        let interner = RoomInterner::default();
        let (ada, bob) = (interner.acquire([room(1)]), interner.acquire([room(1)]));
        interner.release(&ada);
        assert!(!intersects(&interner.acquire([room(2)]), &bob));
        interner.release(&bob);
        assert!(interner.lookup([room(1)]).is_empty());
        assert_eq!(interner.acquire([room(3)])[..], bob[..], "the released number is reused");
        assert_eq!(interner.0.lock_at(0).rooms.len(), 2);
    }
}
