//! Pure. A room's newest events, admitted or applied, indexed by cmid.
//!
//! Where viewers take part, thousands of events can pass between a sender's head and its request. The index then outlasts the events, so
//! that deduplication needs no read.

use std::collections::VecDeque;
use std::sync::Arc;

use schema::hash::FastMap;
use schema::{Cmid, Event, EventBody};

use crate::journal::weight;
use crate::routing::directory::shrink_if_sparse;

/// This many events are retained regardless of age, if the memory budget allows it.
const EVENTS_MIN: usize = 128;
/// The limits on retained events. A client's head lags by a round trip, during which a busy room adds many events.
const EVENTS_MAX: usize = 4_096;
const BYTES_MAX: usize = 1 << 20;
pub(super) const AGE_MS: u64 = 10_000;
/// An import would otherwise leave one room after another at the limits. It refers back no further than this.
const IMPORTED_EVENTS_MAX: usize = 512;
/// The limits on evicted events that stay indexed. Each takes about 80 bytes.
pub(super) const EVICTED_MAX: usize = 32_768;
pub(super) const EVICTED_AGE_MS: u64 = 120_000;
/// A dormant room keeps this many cmids, as many as a load would find. They stay indexed until newer events take their place.
const DORMANT_CMIDS: usize = 64;

#[derive(Debug)]
struct Evicted {
    cmid: Cmid,
    at: u64,
}

/// What the rules for imports need to know of an event that is only indexed. Most events have none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Note {
    Imported,
    Edit { target: u64 },
}

impl Note {
    fn of(event: &Event) -> Option<Self> {
        match event.body {
            EventBody::Edit { target, .. } => Some(Self::Edit { target }),
            _ => event.origin().is_some().then_some(Self::Imported),
        }
    }
}

#[derive(Debug, Default)]
pub struct Recent {
    /// Invariant: contiguous seqs.
    events: VecDeque<Arc<Event>>,
    /// Invariant: contiguous, and directly before `events`.
    evicted: VecDeque<Evicted>,
    /// The notes of `evicted`, ordered by seq.
    notes: VecDeque<(u64, Note)>,
    /// Covers `events` and `evicted`.
    by_cmid: FastMap<Cmid, u64>,
    /// The seq of the newest event, retained or evicted.
    head: u64,
    bytes: usize,
}

impl Recent {
    /// Undoes `drop_events`, except for the events themselves. `cmids` are those of the events up to `head`, oldest first.
    pub(crate) fn restore_index(&mut self, cmids: &[Cmid], head: u64, at: u64) {
        let first = head + 1 - cmids.len() as u64;
        self.evicted = cmids.iter().map(|&cmid| Evicted { cmid, at }).collect();
        self.by_cmid = cmids.iter().copied().zip(first..).collect();
        self.head = head;
    }

    /// Keeps only the notes of the newest events, and returns their cmids.
    pub(crate) fn drop_events(&mut self) -> Box<[Cmid]> {
        let cmids = self.newest_cmids();
        let last_forgotten = self.head - cmids.len() as u64;
        let retained = self.events.iter().filter_map(|event| Some((event.seq, Note::of(event)?)));
        let mut notes: VecDeque<_> = self.notes.iter().copied().chain(retained).filter(|(seq, _)| *seq > last_forgotten).collect();
        notes.shrink_to_fit();
        *self = Self { notes, ..Self::default() };
        cmids
    }

    /// False only if the index covers every event after `as_of`, and none of them edits `target`.
    pub(crate) fn may_have_edit(&self, target: u64, as_of: u64) -> bool {
        let edit = Note::Edit { target };
        self.head - self.indexed_count() as u64 > as_of
            || self.events.iter().rev().take_while(|event| event.seq > as_of).any(|event| Note::of(event) == Some(edit))
            || self.notes.iter().rev().take_while(|(seq, _)| *seq > as_of).any(|(_, note)| *note == edit)
    }

    /// The seq and cmid of each indexed event that was imported, newest first.
    pub fn imported(&self) -> impl Iterator<Item = (u64, Cmid)> {
        let first = self.head + 1 - self.indexed_count() as u64;
        let retained = self.events.iter().rev().filter(|event| event.origin().is_some()).map(|event| (event.seq, event.cmid));
        let evicted = self.notes.iter().rev().filter(|(_, note)| *note == Note::Imported);
        retained.chain(evicted.map(move |&(seq, _)| (seq, self.evicted[(seq - first) as usize].cmid)))
    }

    fn newest_cmids(&self) -> Box<[Cmid]> {
        let cmids = self.evicted.iter().map(|evicted| evicted.cmid).chain(self.events.iter().map(|event| event.cmid));
        cmids.skip(self.indexed_count().saturating_sub(DORMANT_CMIDS)).collect()
    }

    fn indexed_count(&self) -> usize {
        self.evicted.len() + self.events.len()
    }

    /// Evicts the oldest events while a limit is exceeded, but never an unapplied one.
    pub fn push(&mut self, event: Arc<Event>, applied: u64, indexes_evicted: bool) {
        if self.indexed_count() > 0 {
            assert_eq!(event.seq, self.head + 1, "a room's events are contiguous");
        }
        self.head = event.seq;
        let now_ms = event.at;
        self.bytes += weight(&event);
        self.by_cmid.insert(event.cmid, event.seq);
        self.events.push_back(event);
        while self.is_over_limit() && self.evictable(applied).is_some() {
            self.evict(indexes_evicted);
        }
        self.expire_index(now_ms, indexes_evicted);
    }

    /// Evicts the events from before `before_ms`, and releases their space.
    pub fn evict_before(&mut self, before_ms: u64, applied: u64, indexes_evicted: bool) {
        while self.evictable(applied).is_some_and(|event| event.at < before_ms) {
            self.evict(indexes_evicted);
        }
        if let Some(newest_ms) = self.events.back().map(|event| event.at) {
            self.expire_index(newest_ms, indexes_evicted);
        }
        self.events.shrink_to(self.events.len() * 2);
        self.evicted.shrink_to(self.evicted.len() * 2);
        shrink_if_sparse(&mut self.by_cmid);
    }

    pub fn memory_bytes(&self) -> usize {
        self.bytes
            + self.events.len() * size_of::<Event>()
            + self.events.capacity() * size_of::<Arc<Event>>()
            + self.evicted.capacity() * size_of::<Evicted>()
            + self.notes.capacity() * size_of::<(u64, Note)>()
            + self.by_cmid.capacity() * size_of::<(Cmid, u64)>()
    }

    /// The oldest event, if it is applied. The newest event stays, because a handover snapshot needs one.
    fn evictable(&self, applied: u64) -> Option<&Arc<Event>> {
        self.events.front().filter(|event| self.events.len() > 1 && event.seq <= applied)
    }

    fn expire_index(&mut self, now_ms: u64, indexes_evicted: bool) {
        while self.evicted.front().is_some_and(|oldest| match indexes_evicted {
            true => self.evicted.len() > EVICTED_MAX || oldest.at.abs_diff(now_ms) > EVICTED_AGE_MS,
            false => self.indexed_count() > DORMANT_CMIDS,
        }) {
            let seq = self.indexed_first().expect("an event remains");
            let oldest = self.evicted.pop_front().expect("the queue is not empty");
            self.unindex(oldest.cmid, seq);
            self.notes.pop_front_if(|(noted, _)| *noted == seq);
        }
    }

    fn evict(&mut self, indexes_evicted: bool) {
        let event = self.events.pop_front().expect("the queue is not empty");
        self.bytes -= weight(&event);
        if !indexes_evicted && self.evicted.is_empty() {
            return self.unindex(event.cmid, event.seq);
        }
        self.evicted.push_back(Evicted { cmid: event.cmid, at: event.at });
        self.notes.extend(Note::of(&event).map(|note| (event.seq, note)));
    }

    fn unindex(&mut self, cmid: Cmid, seq: u64) {
        debug_assert!(self.seq_of(cmid) >= Some(seq), "the evicted events end directly before the retained ones");
        if self.by_cmid.get(&cmid) == Some(&seq) {
            self.by_cmid.remove(&cmid);
        }
    }

    pub fn seq_of(&self, cmid: Cmid) -> Option<u64> {
        self.by_cmid.get(&cmid).copied()
    }

    /// `seq_of` knows all events from this seq to the head.
    pub(crate) fn indexed_first(&self) -> Option<u64> {
        let count = self.indexed_count() as u64;
        (count > 0).then(|| self.head + 1 - count)
    }

    fn is_over_limit(&self) -> bool {
        let (Some(first), Some(last)) = (self.events.front(), self.events.back()) else { return false };
        let is_old = last.at.abs_diff(first.at) > AGE_MS;
        let events_max = if last.origin().is_some() { IMPORTED_EVENTS_MAX } else { EVENTS_MAX };
        self.bytes > BYTES_MAX || self.events.len() > events_max || (self.events.len() > EVENTS_MIN && is_old)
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

#[cfg(test)]
mod tests {
    use schema::event::{Message, Origin};
    use schema::{RoomId, UserId};
    use uuid::Uuid;

    use super::*;

    fn event(seq: u64) -> Arc<Event> {
        let body = match seq {
            10 | 90 => EventBody::Message(Message { origin: Some(Origin { at: 1, thread: None }), ..Default::default() }),
            95 => EventBody::Edit { target: 90, text: String::new(), silent: false },
            _ => EventBody::Message(Message::default()),
        };
        let cmid = Cmid(Uuid::from_u128(seq.into()));
        Arc::new(Event { room: RoomId::default(), seq, ordinal: seq, at: seq, user: UserId::default(), cmid, body })
    }

    #[test]
    fn a_dormant_room_tells_an_import_what_a_reloaded_one_does() {
        let (mut dormant, mut reloaded) = (Recent::default(), Recent::default());
        (1..=100).for_each(|seq| dormant.push(event(seq), seq, false));
        (37..=100).for_each(|seq| reloaded.push(event(seq), seq, false));
        for _ in 0..2 {
            let cmids = dormant.drop_events();
            dormant.restore_index(&cmids, 100, 100);
            for recent in [&dormant, &reloaded] {
                assert_eq!(recent.imported().collect::<Vec<_>>(), [(90, event(90).cmid)]);
                let answers = [(90, 94), (90, 95), (10, 36), (10, 35)].map(|(target, as_of)| recent.may_have_edit(target, as_of));
                assert_eq!(answers, [true, false, false, true]);
            }
        }
        (101..=170).for_each(|seq| dormant.push(event(seq), seq, false));
        assert!(dormant.notes.is_empty());
    }
}
