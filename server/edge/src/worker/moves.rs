//! Asks idle clients to reconnect, so that other nodes take them. The node keeps serving a client that ignores the request.

use std::sync::atomic::Ordering;

use schema::ServerEvent;
use schema::server::Reconnect;

use super::IoWorker;
use crate::slab::Phase;

/// A client that has sent anything within this time is likely to send more.
const IDLE_MS: u32 = 1_000;
/// Limits the time of one search for idle connections.
const SCANNED_MAX: u32 = 16_384;
/// A prime above any slab's size, so that its multiples visit every index once.
const STRIDE: u64 = 2_654_435_761;

/// Neighbours in the slab connected together. They tend to share rooms, and their tokens have the same age.
fn scattered_index(position: u32, index_count: u32) -> u32 {
    (u64::from(position) * STRIDE % u64::from(index_count)) as u32
}

impl IoWorker {
    /// Each search continues where the last one ended, so a client is asked again only after all others. Moves for which it finds no idle
    /// connection are dropped.
    pub(super) fn move_idle_clients(&mut self) {
        if self.handle.moves.load(Ordering::Relaxed) == 0 {
            return;
        }
        let mut remaining = self.handle.moves.swap(0, Ordering::Relaxed);
        let request = ServerEvent::Reconnect(Reconnect { delay_ms: 0, node: self.handle.move_target.lock().clone() });
        let index_count = self.slab.index_count();
        for _ in 0..index_count.min(SCANNED_MAX) {
            if remaining == 0 {
                return;
            }
            let index = scattered_index(self.next_move, index_count);
            self.next_move = (self.next_move + 1) % index_count;
            if self.is_idle(index) {
                self.send_event(index, &request);
                self.metrics.moves.increment(1);
                remaining -= 1;
            }
        }
    }

    fn is_idle(&mut self, index: u32) -> bool {
        let now = self.now;
        let entry = self.slab.at(index);
        let is_busy = entry.in_flight > 0 || entry.outbox.as_ref().is_some_and(|outbox| outbox.has_bytes());
        entry.phase == Phase::Live && !entry.draining && !is_busy && entry.last_activity.after_ms(IDLE_MS) <= now
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_search_visits_every_connection_once_and_spreads_over_the_slab() {
        for count in [1, 2, 1_000, 16_384] {
            let visited: BTreeSet<u32> = (0..count).map(|position| scattered_index(position, count)).collect();
            assert!(visited.into_iter().eq(0..count));
        }
        let tenths: BTreeSet<u32> = (0..50).map(|position| scattered_index(position, 1_000) / 100).collect();
        assert_eq!(tenths.len(), 10);
    }
}
