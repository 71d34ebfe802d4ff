//! Pure. A room's newest events, admitted or applied, indexed by cmid.

use std::collections::VecDeque;
use std::sync::Arc;

use schema::hash::FastMap;
use schema::{Cmid, Event};

use crate::journal::weight;

/// This many events are retained regardless of age.
const EVENTS_MIN: usize = 128;
/// The limits on retained events. A client's head lags by a round trip, during which a busy room adds many events.
const EVENTS_MAX: usize = 4_096;
const BYTES_MAX: usize = 1 << 20;
const AGE_MS: u64 = 10_000;

#[derive(Debug, Default)]
pub struct Recent {
    /// Invariant: contiguous seqs.
    events: VecDeque<Arc<Event>>,
    by_cmid: FastMap<Cmid, u64>,
    bytes: usize,
}

impl Recent {
    /// Evicts the oldest events while a limit is exceeded, but never an unapplied one.
    pub fn push(&mut self, event: Arc<Event>, applied: u64) {
        if let Some(last) = self.events.back() {
            assert_eq!(event.seq, last.seq + 1, "a room's events are contiguous");
        }
        self.bytes += weight(&event);
        self.by_cmid.insert(event.cmid, event.seq);
        self.events.push_back(event);
        while self.is_over_limit() && self.events.front().is_some_and(|e| e.seq <= applied) {
            let evicted = self.events.pop_front().expect("the queue is not empty");
            self.bytes -= weight(&evicted);
            if self.by_cmid.get(&evicted.cmid) == Some(&evicted.seq) {
                self.by_cmid.remove(&evicted.cmid);
            }
        }
    }

    fn is_over_limit(&self) -> bool {
        let (Some(first), Some(last)) = (self.events.front(), self.events.back()) else { return false };
        let is_old = last.at.abs_diff(first.at) > AGE_MS;
        self.bytes > BYTES_MAX || self.events.len() > EVENTS_MAX || (self.events.len() > EVENTS_MIN && is_old)
    }
    pub fn get(&self, seq: u64) -> Option<&Arc<Event>> {
        let first = self.events.front()?.seq;
        self.events.get(usize::try_from(seq.checked_sub(first)?).ok()?)
    }
    pub fn find(&self, cmid: Cmid) -> Option<&Arc<Event>> {
        self.by_cmid.get(&cmid).and_then(|seq| self.get(*seq))
    }
    /// The oldest retained seq. All events from it to the head are retained.
    pub fn first(&self) -> Option<u64> {
        self.events.front().map(|e| e.seq)
    }
}
