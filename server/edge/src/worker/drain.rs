//! Drains connections before shutdown, or when the node is unfit: gradually if other nodes can take them, otherwise all at once.

use actors::worker_queue::Drain;
use schema::server::Reconnect;
use schema::{CloseCode, ServerEvent};

use super::IoWorker;
use crate::heartbeat::Tick;
use crate::slab::Phase;

/// The progress of a drain that disconnects clients one by one, in slab order. No new connection is accepted meanwhile.
#[derive(Clone, Copy, Debug)]
pub(super) struct StaggeredDrain {
    started_ms: u64,
    spread_ms: u32,
    /// The number of connections when the drain started. `drained` of them have been told to reconnect.
    count: u32,
    drained: u32,
    next: u32,
}

impl StaggeredDrain {
    /// Returns how many connections should be drained by now, or `u32::MAX` once the spread has passed.
    fn due(&self, now_ms: u64) -> u32 {
        let elapsed_ms = now_ms.saturating_sub(self.started_ms);
        if elapsed_ms >= u64::from(self.spread_ms) {
            u32::MAX
        } else {
            (u64::from(self.count) * elapsed_ms / u64::from(self.spread_ms)) as u32
        }
    }
}

impl IoWorker {
    /// After the deadline the worker accepts connections again, and only the listener keeps them away.
    pub(super) fn is_draining(&self) -> bool {
        self.draining.is_some_and(|until| self.now < until)
    }

    /// Announces the drain to the next slice of connections, and closes those without an initial sync. Returns whether all are done.
    pub(super) fn drain_slice(&mut self, drain: Drain, next: &mut u32, budget: &mut usize) -> bool {
        if !self.is_draining() {
            self.draining = Some(self.now.after_ms(drain.timeout_ms));
        }
        while *budget > 0 && *next < self.slab.index_count() {
            let index = *next;
            let phase = self.slab.at(*next).phase;
            *next += 1;
            match phase {
                Phase::Closing | Phase::Closed => continue,
                Phase::AwaitingHello | Phase::Syncing => self.close(index, CloseCode::Drain),
                Phase::Live => {
                    self.send_event(index, &ServerEvent::Draining {});
                    if !drain.is_staggered {
                        self.drain_connection(index, rand::random_range(0..=drain.spread_ms));
                    }
                }
            }
            *budget -= 1;
        }
        let is_done = *next >= self.slab.index_count();
        if is_done {
            let progress =
                StaggeredDrain { started_ms: self.now_ms, spread_ms: drain.spread_ms, count: self.slab.occupied(), drained: 0, next: 0 };
            self.staggered_drain = drain.is_staggered.then_some(progress);
        }
        is_done
    }

    /// Drains the connections that are due, at most one slice per call.
    pub(super) fn drain_due(&mut self) {
        let Some(mut progress) = self.staggered_drain else { return };
        let due = progress.due(self.now_ms).min(progress.drained.saturating_add(self.slice_size()));
        while progress.drained < due && progress.next < self.slab.index_count() {
            progress.drained += u32::from(self.drain_connection(progress.next, 0));
            progress.next += 1;
        }
        self.staggered_drain = (progress.next < self.slab.index_count()).then_some(progress);
    }

    /// Returns the time until the next drain step, or `None` if no staggered drain is running.
    pub(super) fn next_drain_ms(&self, now_ms: u64) -> Option<u64> {
        let progress = self.staggered_drain?;
        let is_late = progress.due(now_ms).saturating_sub(progress.drained) >= self.slice_size();
        Some(if is_late { 0 } else { u64::from(Tick::MS) })
    }

    fn slice_size(&self) -> u32 {
        u32::try_from(self.shared.limits.slice_members.max(1)).unwrap_or(u32::MAX)
    }

    /// Tells a connection to reconnect elsewhere. Returns false if there is no live connection at `index`.
    fn drain_connection(&mut self, index: u32, delay_ms: u32) -> bool {
        let Some(entry) = self.slab.get(index).filter(|entry| entry.phase == Phase::Live) else { return false };
        let is_idle = entry.in_flight == 0;
        self.slab.at(index).draining = true;
        self.send_event(index, &ServerEvent::Reconnect(Reconnect { delay_ms, node: None }));
        if is_idle {
            self.close(index, CloseCode::Drain);
        } else {
            self.schedule_check(index, self.draining.unwrap_or(self.now));
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drain_is_spread_evenly_and_finishes_within_the_spread() {
        let progress = StaggeredDrain { started_ms: 1_000, spread_ms: 500, count: 100, drained: 0, next: 0 };
        assert_eq!([900, 1_000, 1_004, 1_005, 1_250, 1_499].map(|now_ms| progress.due(now_ms)), [0, 0, 0, 1, 50, 99]);
        assert!(progress.due(1_500) > 100);
        let at_once = StaggeredDrain { spread_ms: 0, ..progress };
        assert!(at_once.due(1_000) > 100);
    }
}
