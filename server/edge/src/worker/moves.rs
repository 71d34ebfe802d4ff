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

impl IoWorker {
    /// Each search continues where the last one ended, so a client is asked again only after all others. Moves for which it finds no idle
    /// connection are dropped.
    pub(super) fn move_idle_clients(&mut self) {
        if self.handle.moves.load(Ordering::Relaxed) == 0 {
            return;
        }
        let mut remaining = self.handle.moves.swap(0, Ordering::Relaxed);
        let index_count = self.slab.index_count();
        for _ in 0..index_count.min(SCANNED_MAX) {
            if remaining == 0 {
                return;
            }
            let index = self.next_move % index_count;
            self.next_move = index + 1;
            if self.is_idle(index) {
                self.send_event(index, &ServerEvent::Reconnect(Reconnect { delay_ms: 0 }));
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
