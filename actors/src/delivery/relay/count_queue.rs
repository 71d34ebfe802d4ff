//! Pure. Paces the broadcasts of online counts by their number of recipients.
//!
//! Every member who reconnects changes a count that all the others receive. After the loss of a node, those frames would cost far more than
//! the reconnects, so they get only the CPU time that is spare. A room waits in the queue once, however often its count changes.

use std::collections::VecDeque;
use std::collections::hash_map::Entry;

use cluster::recovery::Headroom;
use schema::RoomId;
use schema::hash::FastMap;

use crate::routing::directory::shrink_if_sparse;

/// Recipients per tick.
const RATE_START: i64 = 1_024;
const RATE_MIN: i64 = 8;
/// The longest that one large room delays the next.
const PAUSE_TICKS_MAX: i64 = 40;

pub(crate) struct CountQueue {
    order: VecDeque<RoomId>,
    queued: FastMap<RoomId, ()>,
    rate: i64,
    /// Negative after a room with more recipients than a tick allows.
    balance: i64,
}

impl Default for CountQueue {
    fn default() -> Self {
        Self { order: VecDeque::new(), queued: FastMap::default(), rate: RATE_START, balance: 0 }
    }
}

impl CountQueue {
    pub fn push(&mut self, room: RoomId) {
        if let Entry::Vacant(entry) = self.queued.entry(room) {
            entry.insert(());
            self.order.push_back(room);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// Must be called once per tick. Calls `send`, which returns the number of recipients, for the rooms that have waited longest.
    pub fn drain(&mut self, headroom: Headroom, mut send: impl FnMut(RoomId) -> u32) {
        if headroom == Headroom::Exhausted {
            self.rate = (self.rate / 2).max(RATE_MIN);
        }
        self.balance = self.balance.clamp(-PAUSE_TICKS_MAX * self.rate, 0) + self.rate;
        while self.balance > 0
            && let Some(room) = self.order.pop_front()
        {
            self.queued.remove(&room);
            self.balance -= i64::from(send(room).max(1));
        }
        // Growth is slower than the decrease, because a node notices its delay only after several ticks.
        if headroom == Headroom::Ample && (!self.is_empty() || self.rate < RATE_START) {
            self.rate += self.rate / 4;
        }
        shrink_if_sparse(&mut self.queued);
        self.order.shrink_to(2 * self.queued.capacity());
    }
}

#[cfg(test)]
mod tests {
    use cluster::recovery::Headroom::{Ample, Exhausted, Scarce};

    use super::*;

    fn room(number: u32) -> RoomId {
        RoomId::from_bytes(u128::from(number).to_be_bytes())
    }

    fn queue_of(rooms: u32) -> CountQueue {
        let mut queue = CountQueue::default();
        (0..rooms).for_each(|number| queue.push(room(number)));
        queue
    }

    fn sent_in(queue: &mut CountQueue, ticks: usize, headroom: Headroom, members: u32) -> Vec<RoomId> {
        let mut sent = Vec::new();
        for _ in 0..ticks {
            queue.drain(headroom, |room| {
                sent.push(room);
                members
            });
        }
        sent
    }

    #[test]
    fn a_few_counts_are_sent_in_the_same_tick() {
        assert_eq!(sent_in(&mut queue_of(10), 1, Ample, 100).len(), 10);
        assert_eq!(sent_in(&mut queue_of(1), 1, Exhausted, 100_000).len(), 1);
    }

    #[test]
    fn a_late_node_sends_few_counts_and_catches_up_afterwards() {
        let mut queue = queue_of(1_000);
        let at_first = sent_in(&mut queue, 10, Exhausted, 100).len();
        let in_a_minute = sent_in(&mut queue, 240, Exhausted, 100).len();
        assert_eq!((at_first, in_a_minute), (11, 19));
        assert_eq!(sent_in(&mut queue, 100, Scarce, 100).len(), 8, "recovery has the first claim on spare time");
        let in_a_second = sent_in(&mut queue, 4, Ample, 100).len();
        assert!(in_a_second <= 1, "{in_a_second} counts in the first second");
        assert_eq!(sent_in(&mut queue, 36, Ample, 100).len(), 962 - in_a_second);
        assert!(queue.is_empty() && queue.order.capacity() + queue.queued.capacity() < 64);
    }

    #[test]
    fn a_huge_room_delays_the_next_by_ten_seconds_at_most() {
        let mut queue = queue_of(10);
        sent_in(&mut queue, 10, Exhausted, 100_000);
        assert_eq!(sent_in(&mut queue, 82, Exhausted, 100_000).len(), 2);
    }

    #[test]
    fn rooms_that_keep_changing_do_not_overtake_the_others() {
        let mut queue = queue_of(100);
        let mut sent = Vec::new();
        while sent.len() < 100 {
            (0..5).for_each(|number| queue.push(room(number)));
            sent.extend(sent_in(&mut queue, 1, Exhausted, 100));
        }
        assert_eq!(sent, (0..100).map(room).collect::<Vec<_>>());
        assert_eq!(queue.order.len(), 5);
    }
}
