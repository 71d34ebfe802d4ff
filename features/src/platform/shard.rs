//! Spreads the server's own lists over many partitions, because every node writes to them. A workspace's lists have one partition.

use schema::RoomId;
use schema::record::Key;

use super::SERVER;

/// Part of the stored format.
pub(crate) const SHARDS: u8 = 32;

/// One part of a scope's list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shard {
    pub scope: RoomId,
    /// From 1 to `SHARDS`, or 0 for the base.
    pub number: u8,
}

impl Shard {
    /// A workspace's whole list, or the server's items from before feature level 2.
    pub fn base(scope: RoomId) -> Self {
        Self { scope, number: 0 }
    }

    /// The shard that takes a new item.
    pub fn of(scope: RoomId, id: &[u8]) -> Self {
        if scope != SERVER {
            return Self::base(scope);
        }
        Self { scope, number: 1 + super::cmid::derive_cmid(&[id]).as_bytes()[15] % SHARDS }
    }

    /// Every shard, including the base.
    pub fn all(scope: RoomId) -> Vec<Self> {
        (0..=if scope == SERVER { SHARDS } else { 0 }).map(|number| Self { scope, number }).collect()
    }

    pub(crate) fn is_base(self) -> bool {
        self.number == 0
    }

    /// Moves a key of the base to this shard.
    pub fn key(self, key: Key) -> Key {
        if self.is_base() { key } else { Key::new(key.table, &[&key.partition, &[self.number]], &[&key.sort]) }
    }
}

#[cfg(test)]
mod tests {
    use schema::record::ReportQueue;

    use super::*;

    #[test]
    fn keys_have_the_stored_format() {
        let partition = |scope| Shard::of(scope, b"id").key(ReportQueue::key_of(scope)).partition.to_vec();
        assert_eq!(partition(SERVER), [&[0; 16][..], &[17]].concat());
        assert_eq!(partition(RoomId::from_bytes([7; 16])), [7; 16]);
    }
}
