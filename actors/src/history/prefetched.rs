//! The tails of remote rooms that an initial sync has fetched with one RPC per owner. Its joins, mention lookups and replays use them
//! instead of asking the owner for each room.
//!
//! Invariant: a prefetched tail serves only reads up to the head that its owner reported with it.

use std::ops::Range;
use std::sync::Arc;

use schema::hash::FastMap;
use schema::limits::RESUME_ROOM_EVENTS_MAX;
use schema::{Event, RoomId};

use super::Reader;
use super::owner::NO_MESSAGES;

pub(crate) struct PrefetchedTail {
    /// The owner's broadcast head, which it read before the tail.
    pub head: u64,
    /// The client's resume position.
    pub after: Option<u64>,
    /// The outline, and the messages in [`replayed_range`].
    pub events: Vec<Arc<Event>>,
    /// As in `JoinedRoom`.
    pub last_mention: Option<u64>,
}

/// The seqs that an initial sync replays to a client that resumes from `after`.
pub(crate) fn replayed_range(after: Option<u64>, head: u64) -> Range<u64> {
    match after {
        Some(after) if after < head && head - after <= RESUME_ROOM_EVENTS_MAX => after + 1..head + 1,
        _ => NO_MESSAGES,
    }
}

impl Reader {
    /// Returns a reader for one initial sync. It must not be kept, because it does not confirm these tails again.
    pub(crate) fn with_prefetched(&self, tails: FastMap<RoomId, PrefetchedTail>) -> Self {
        Self { prefetched: Some(Arc::new(tails)), ..self.clone() }
    }

    /// Returns the room's prefetched tail if it covers the events up to `seq`.
    pub(super) fn prefetched_through(&self, room: RoomId, seq: u64) -> Option<&PrefetchedTail> {
        self.prefetched.as_deref()?.get(&room).filter(|tail| seq <= tail.head)
    }

    /// Like `tail_excerpt`, without I/O.
    pub(super) fn prefetched_excerpt(&self, room: RoomId, from: u64, to: u64) -> Option<Vec<Arc<Event>>> {
        let tail = self.prefetched_through(room, to)?;
        replayed_range(tail.after, tail.head).contains(&from).then(|| tail.events.clone())
    }

    /// Like `tail_outline`, but may lack the events after `head`.
    pub(super) async fn outline_through(&self, room: RoomId, head: u64) -> Result<Vec<Arc<Event>>, store::Error> {
        match self.prefetched_through(room, head) {
            Some(tail) => Ok(tail.events.clone()),
            None => self.tail_outline(room).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use cluster::{NodeId, Ring, Table};
    use store::SimStore;

    use super::*;
    use crate::config::Config;
    use crate::env::NodeEnv;
    use crate::journal::Tails;

    #[test]
    fn only_a_short_absence_is_replayed() {
        assert_eq!(replayed_range(Some(7), 9), 8..10);
        assert_eq!(replayed_range(Some(0), RESUME_ROOM_EVENTS_MAX), 1..RESUME_ROOM_EVENTS_MAX + 1);
        for (after, head) in [(None, 9), (Some(9), 9), (Some(u64::MAX), 9), (Some(0), RESUME_ROOM_EVENTS_MAX + 1)] {
            assert!(replayed_range(after, head).is_empty());
        }
    }

    #[test]
    fn prefetched_tail_serves_no_read_beyond_its_head_or_before_its_messages() {
        let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, 4)));
        let (room, tail) = (RoomId::default(), PrefetchedTail { head: 9, after: Some(7), events: Vec::new(), last_mention: None });
        let env = Arc::new(NodeEnv::new(Config::default(), ring, Arc::default(), Arc::new(SimStore::default())));
        let reader = Reader::new(env, Arc::new(Tails::new(4, None)), None).with_prefetched([(room, tail)].into_iter().collect());
        let is_served = |(from, to)| reader.prefetched_excerpt(room, from, to).is_some();
        assert_eq!([(8, 9), (8, 10), (7, 9)].map(is_served), [true, false, false]);
    }
}
