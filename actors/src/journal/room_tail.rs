//! Pure. One room's part of a slot's tail, indexed so that the cost of a read does not grow with the room's plain messages.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use schema::mention::Mentions;
use schema::{Cmid, Event};

#[derive(Debug, Default)]
pub(super) struct RoomTail {
    events: Vec<Arc<Event>>,
    /// The events other than messages without mentions.
    notable: Vec<Arc<Event>>,
    /// The ids that stand for idempotency keys, each with its seq.
    keys: BTreeSet<(Cmid, u64)>,
}

impl RoomTail {
    pub fn events(&self) -> &[Arc<Event>] {
        &self.events
    }

    pub fn push(&mut self, event: &Arc<Event>) {
        if !event.body.is_message() || Mentions::of(event).is_some() {
            self.notable.push(event.clone());
        }
        if is_key(event.cmid) {
            self.keys.insert((event.cmid, event.seq));
        }
        self.events.push(event.clone());
    }

    pub(crate) fn drop_through(&mut self, seq: u64) {
        self.notable.drain(..position(&self.notable, seq + 1));
        self.events.drain(..position(&self.events, seq + 1));
        self.keys.retain(|(_, key_seq)| *key_seq > seq);
    }

    /// The events in order, without the plain messages outside `messages`. The first and the last event are always included.
    pub fn excerpt(&self, messages: &Range<u64>) -> Vec<Arc<Event>> {
        let events = &self.events;
        let notable = &self.notable;
        let start = messages.start;
        let end = messages.end.max(messages.start);
        let parts = [
            &notable[..position(notable, start)],
            &events[position(events, start)..position(events, end)],
            &notable[position(notable, end)..],
        ];
        let mut excerpt = Vec::with_capacity(parts.iter().map(|part| part.len()).sum::<usize>() + 2);
        excerpt.extend(events.first().into_iter().chain(parts.into_iter().flatten()).chain(events.last()).cloned());
        excerpt.dedup_by(|a: &mut Arc<Event>, b| Arc::ptr_eq(a, b));
        excerpt
    }

    /// The first event with this request id.
    pub fn find(&self, cmid: Cmid) -> Option<&Arc<Event>> {
        if !is_key(cmid) {
            return self.events.iter().find(|event| event.cmid == cmid);
        }
        let (_, seq) = self.keys.range((cmid, 0)..=(cmid, u64::MAX)).next()?;
        self.events.get(position(&self.events, *seq))
    }
}

fn is_key(cmid: Cmid) -> bool {
    cmid.0.get_version_num() == 8
}

/// The number of events below `seq`.
fn position(events: &[Arc<Event>], seq: u64) -> usize {
    events.partition_point(|event| event.seq < seq)
}
