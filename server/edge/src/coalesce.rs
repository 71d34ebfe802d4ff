//! Pure. Output that a busy worker holds back, so that a connection's next frames share its write.
//!
//! A connection is written one delay after its *first* held frame. That takes fewer writes than a shared timer with the same longest wait.
//! The bytes count as sent, like those in the kernel's buffer: they are never dropped, and they precede all later output.

use std::collections::VecDeque;

use crate::deliveries::Deliveries;

/// A new buffer has space for a response and a few messages.
const INITIAL_BYTES: usize = 1024;
const NONE: u32 = u32::MAX;

#[derive(Debug, Default)]
pub(crate) struct HeldWrites {
    /// Oldest first. An entry whose bytes were taken early stays until it reaches the front.
    queue: VecDeque<HeldWrite>,
    /// The number of entries that have left `queue`, modulo `NONE`.
    popped: u32,
    /// By connection, the number of its entry, counted like `popped`, or `NONE`. Empty while nothing is held.
    numbers: Vec<u32>,
}

#[derive(Debug)]
struct HeldWrite {
    connection: u32,
    since_us: u64,
    bytes: Vec<u8>,
    deliveries: Deliveries,
}

impl HeldWrites {
    /// When the oldest held write began to wait.
    pub fn oldest_us(&self) -> Option<u64> {
        self.queue.front().map(|held| held.since_us)
    }

    pub fn bytes_of(&self, connection: u32) -> usize {
        self.position(connection).map_or(0, |position| self.queue[position].bytes.len())
    }

    /// The connection's buffer, to which the caller must append `deliveries`. A new one counts as waiting since `since_us`, but
    /// overtakes no other.
    pub fn buffer(&mut self, connection: u32, since_us: u64, deliveries: Deliveries) -> &mut Vec<u8> {
        let position = self.position(connection).unwrap_or_else(|| {
            let index = connection as usize;
            self.numbers.resize(self.numbers.len().max(index + 1), NONE);
            self.numbers[index] = ((u64::from(self.popped) + self.queue.len() as u64) % u64::from(NONE)) as u32;
            self.queue.push_back(HeldWrite {
                connection,
                since_us,
                bytes: Vec::with_capacity(INITIAL_BYTES),
                deliveries: Deliveries::NONE,
            });
            self.queue.len() - 1
        });
        let held = &mut self.queue[position];
        held.deliveries = held.deliveries.merge(deliveries);
        &mut held.bytes
    }

    /// Removes the connection's write.
    pub fn take(&mut self, connection: u32) -> Option<(Vec<u8>, Deliveries)> {
        let position = self.position(connection)?;
        self.numbers[connection as usize] = NONE;
        let held = &mut self.queue[position];
        Some((std::mem::take(&mut held.bytes), held.deliveries))
    }

    /// Removes the oldest write that has waited since `since_us` or earlier.
    pub fn pop(&mut self, since_us: u64) -> Option<(u32, Vec<u8>, Deliveries)> {
        while let Some(held) = self.queue.pop_front_if(|held| held.since_us <= since_us || held.bytes.is_empty()) {
            self.popped = (self.popped + 1) % NONE;
            if !held.bytes.is_empty() {
                self.numbers[held.connection as usize] = NONE;
                return Some((held.connection, held.bytes, held.deliveries));
            }
        }
        None
    }

    /// Releases the memory if nothing is held.
    pub fn shrink(&mut self) {
        if self.queue.is_empty() {
            *self = Self::default();
        }
    }

    fn position(&self, connection: u32) -> Option<usize> {
        let number = *self.numbers.get(connection as usize).filter(|number| **number != NONE)?;
        Some(((u64::from(number) + u64::from(NONE - self.popped)) % u64::from(NONE)) as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(count: usize, accepted_ms: u64) -> Deliveries {
        Deliveries { count, accepted_ms }
    }

    #[test]
    fn a_connection_waits_from_its_first_frame_and_keeps_their_order() {
        for popped in [0, NONE - 1] {
            let mut held = HeldWrites { popped, ..HeldWrites::default() };
            for (connection, now_us, byte) in [(7, 10, b'a'), (2, 20, b'b'), (7, 30, b'c'), (4, 40, b'd'), (2, 50, b'e')] {
                held.buffer(connection, now_us, events(1, now_us)).push(byte);
            }
            assert_eq!((held.pop(9), held.oldest_us(), held.bytes_of(7), held.bytes_of(99)), (None, Some(10), 2, 0));
            assert_eq!(
                [held.pop(20), held.pop(20), held.pop(20)],
                [Some((7, b"ac".to_vec(), events(2, 10))), Some((2, b"be".to_vec(), events(2, 20))), None]
            );
            held.buffer(7, 60, Deliveries::NONE).push(b'f');
            assert_eq!([held.pop(60), held.pop(60)], [Some((4, b"d".to_vec(), events(1, 40))), Some((7, b"f".to_vec(), Deliveries::NONE))]);
        }
    }

    #[test]
    fn bytes_that_were_taken_early_do_not_shorten_the_next_wait() {
        let mut held = HeldWrites::default();
        held.buffer(1, 10, events(1, 10)).push(b'a');
        assert_eq!((held.take(1), held.take(1)), (Some((b"a".to_vec(), events(1, 10))), None));
        held.buffer(1, 30, events(1, 30)).push(b'b');
        assert_eq!((held.pop(20), held.oldest_us()), (None, Some(30)));
        assert_eq!(held.pop(30), Some((1, b"b".to_vec(), events(1, 30))));
    }
}
