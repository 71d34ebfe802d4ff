//! Pure. A device's view of one room: a contiguous prefix, and the events received beyond a gap.
//!
//! The device subscribes, fills the gap and merges by seq. The log stores no messages, only the position and a hash chain, which lets two
//! devices that started at the same seq be compared.

use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use crate::history::ObservedEvent;

/// Maximum events buffered beyond a gap. Further ones are dropped and fetched again by the gap fill.
const AHEAD_MAX: usize = 10_000;

#[derive(Clone, Debug, Default)]
pub struct RoomLog {
    last_seq: u64,
    /// The highest seq known to this device.
    head: u64,
    chain: u64,
    ahead: BTreeMap<u64, ObservedEvent>,
    /// Whether a gap fill is in flight.
    pub filling: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OfferResult {
    Next,
    /// The event is a duplicate.
    Double,
    Ahead,
}

impl RoomLog {
    /// Starts after the given seq and ignores earlier events.
    pub fn after(last_seq: u64) -> Self {
        Self { last_seq, head: last_seq, ..Self::default() }
    }

    pub fn last_seq(&self) -> u64 {
        self.last_seq
    }
    pub fn head(&self) -> u64 {
        self.head
    }
    /// Returns a hash that is equal on two devices that started at the same seq and received the same events.
    pub fn chain(&self) -> u64 {
        self.chain
    }
    pub fn is_caught_up(&self) -> bool {
        self.last_seq >= self.head
    }

    pub fn raise_head(&mut self, head: u64) {
        self.head = self.head.max(head);
    }

    pub fn offer(&mut self, seen: ObservedEvent) -> OfferResult {
        self.raise_head(seen.seq);
        if seen.seq <= self.last_seq {
            return OfferResult::Double;
        }
        if seen.seq > self.last_seq + 1 {
            if self.ahead.len() < AHEAD_MAX {
                self.ahead.insert(seen.seq, seen);
            }
            return OfferResult::Ahead;
        }
        self.append(seen);
        while let Some(next) = self.ahead.remove(&(self.last_seq + 1)) {
            self.append(next);
        }
        self.ahead = self.ahead.split_off(&(self.last_seq + 1));
        OfferResult::Next
    }

    fn append(&mut self, seen: ObservedEvent) {
        self.last_seq = seen.seq;
        let mut link = [0; 16];
        link[..8].copy_from_slice(&self.chain.to_be_bytes());
        link[8..].copy_from_slice(&seen.digest.to_be_bytes());
        self.chain = xxh3_64(&link);
    }

    /// Discards the events beyond a gap, which are sent again after the reconnect.
    pub(crate) fn on_disconnect(&mut self) {
        self.ahead.clear();
        self.filling = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::{Cmid, UserId};

    fn seen(seq: u64) -> ObservedEvent {
        ObservedEvent { seq, cmid: Cmid::default(), user: UserId::default(), digest: seq * 31, erased: false }
    }

    #[test]
    fn events_beyond_a_gap_wait_for_the_fill() {
        let (mut reordered, mut in_order) = (RoomLog::default(), RoomLog::default());
        assert_eq!([1, 3, 4, 3, 1].map(|seq| reordered.offer(seen(seq))), {
            use OfferResult::{Ahead, Double, Next};
            [Next, Ahead, Ahead, Ahead, Double]
        });
        assert_eq!((reordered.last_seq(), reordered.head(), reordered.is_caught_up()), (1, 4, false));
        reordered.offer(seen(2));
        assert_eq!((reordered.last_seq(), reordered.is_caught_up()), (4, true));
        (1..=4).for_each(|seq| assert_eq!(in_order.offer(seen(seq)), OfferResult::Next));
        assert_eq!(reordered.chain(), in_order.chain());
    }

    #[test]
    fn chain_depends_on_order_and_content() {
        let chain = |digests: [u64; 2]| {
            let mut log = RoomLog::default();
            for (index, digest) in digests.into_iter().enumerate() {
                log.offer(ObservedEvent { digest, ..seen(index as u64 + 1) });
            }
            log.chain()
        };
        assert_ne!(chain([5, 6]), chain([6, 5]));
        assert_ne!(chain([5, 6]), chain([5, 7]));
    }
}
