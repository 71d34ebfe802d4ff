//! A slot's blocks above the watermark, indexed by room. Pages, resumes and room activations read it.
//!
//! Readers take the tail first and history second: an event that leaves the tail in between is in history by then.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use schema::hash::FastMap;
use schema::peer::PeerResponse;
use schema::{Cmid, Event, RoomId, SlotId};
use tokio::sync::futures::Notified;
use tokio::sync::{MutexGuard, Notify};
use tokio::time::Instant;

use super::block::weight;
use super::budget::TailBudget;
use super::failures::LastFailure;
use super::heads::HeadCache;
use super::known::{KnownRoom, KnownRooms, Ticket};
use super::memberships::Memberships;
use super::room_tail::RoomTail;

/// A former owner reports its watermark only for this long, because other owners may have written much since.
const WATERMARK_TTL: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub struct Tail {
    inner: RwLock<Inner>,
    progress: Notify,
    slot: SlotId,
    memberships: Arc<Memberships>,
    budget: Arc<TailBudget>,
    known_rooms: Option<Arc<KnownRooms>>,
    /// Lets concurrent ownership confirmations share one store call.
    confirmation_lock: tokio::sync::Mutex<()>,
    /// See [`Self::take_reported`].
    reported: Mutex<Option<u64>>,
    pub(crate) projection_failure: LastFailure,
    pub(crate) trim_failure: LastFailure,
    /// Why this process never serves the slot again.
    pub(crate) halt: OnceLock<String>,
}

#[derive(Debug, Default)]
struct Inner {
    /// The grant under which this node serves the slot and holds its complete tail. `None` if it does not serve the slot.
    grant: Option<u64>,
    /// Rises whenever the rooms may have changed other than through this tail.
    tenure: u64,
    /// The request time of the last store call that showed no higher grant. `None` if there was none under this grant.
    confirmed: Option<Instant>,
    /// The grant and request time of the last fence.
    fenced: Option<(u64, Instant)>,
    /// The highest grant that the store has reported as superseded.
    superseded: Option<u64>,
    /// Whether local subscribers have received all events from before this grant.
    is_caught_up: bool,
    /// The newest block, projected or not; `heads` is current as of it. Both outlive ownership, because the next owner may request them.
    upto: u64,
    heads: HeadCache,
    /// The last projected block, and the time when this node stopped serving the slot.
    watermark: u64,
    closed: Option<Instant>,
    /// A block number and the room heads as of that block, received from the previous owner for the next `open`.
    handover: Option<(u64, Vec<(RoomId, u64)>)>,
    blocks: BTreeMap<u64, Vec<Arc<Event>>>,
    rooms: FastMap<RoomId, RoomTail>,
    events: usize,
    bytes: usize,
}

impl Inner {
    fn ticket(&self, room: RoomId) -> Ticket {
        Ticket { tenure: self.tenure, head: self.heads.get(room), generation: self.heads.generation() }
    }
}

impl Tail {
    pub(super) fn new(slot: SlotId, memberships: Arc<Memberships>, budget: Arc<TailBudget>, known_rooms: Option<Arc<KnownRooms>>) -> Self {
        Self {
            inner: RwLock::default(),
            progress: Notify::new(),
            slot,
            memberships,
            budget,
            known_rooms,
            confirmation_lock: tokio::sync::Mutex::default(),
            reported: Mutex::default(),
            projection_failure: LastFailure::default(),
            trim_failure: LastFailure::default(),
            halt: OnceLock::new(),
        }
    }

    /// Completes when the slot opens or catches up after this call.
    pub(crate) fn progress(&self) -> Notified<'_> {
        self.progress.notified()
    }
    /// Starts serving the slot. `blocks` is the complete tail, and is installed atomically.
    pub fn open(&self, grant: u64, watermark: u64, blocks: Vec<(u64, Vec<Arc<Event>>)>) {
        let mut inner = self.inner.write();
        // Heads from below the watermark may miss projected events, so they are discarded.
        let handover = inner.handover.take().filter(|(block, _)| *block >= watermark);
        self.clear(&mut inner);
        (inner.upto, inner.watermark, inner.heads) = (watermark, watermark, HeadCache::next_generation(&inner.heads));
        handover.into_iter().flat_map(|(_, heads)| heads).for_each(|(room, head)| inner.heads.raise(room, head));
        blocks.into_iter().for_each(|(block, events)| self.add(&mut inner, block, events));
        self.memberships.mark_served(self.slot);
        inner.grant = Some(grant);
        inner.confirmed = inner.fenced.take().filter(|(fenced_grant, _)| *fenced_grant == grant).map(|(_, requested_at)| requested_at);
        self.progress.notify_waiters();
    }
    /// Stops serving the slot and drops its tail.
    pub fn close(&self) {
        let mut inner = self.inner.write();
        inner.closed = if inner.grant.is_some() { Some(Instant::now()) } else { inner.closed };
        self.clear(&mut inner);
    }

    /// Records a fence request. If the takeover succeeds, it counts as the first ownership confirmation.
    pub(crate) fn record_fence(&self, grant: u64, requested_at: Instant) {
        self.inner.write().fenced = Some((grant, requested_at));
    }
    /// Records that a store call made at `requested_at` showed no higher grant.
    pub fn confirm(&self, grant: u64, requested_at: Instant) {
        let mut inner = self.inner.write();
        if inner.grant == Some(grant) {
            inner.confirmed = inner.confirmed.max(Some(requested_at));
        }
    }
    /// Returns whether the grant was confirmed after `since`. If so, any other owner took over after that time.
    pub fn is_confirmed(&self, grant: u64, since: Option<Instant>) -> bool {
        let inner = self.inner.read();
        inner.grant == Some(grant) && inner.confirmed.is_some_and(|requested_at| since.is_none_or(|since| requested_at > since))
    }
    /// Records that the store knows a higher grant, so this one can never be confirmed again.
    pub(crate) fn mark_superseded(&self, grant: u64) {
        let mut inner = self.inner.write();
        inner.superseded = inner.superseded.max(Some(grant));
    }
    pub fn is_superseded(&self, grant: u64) -> bool {
        self.inner.read().superseded.is_some_and(|superseded| grant <= superseded)
    }
    /// Records that local subscribers have received the events that they missed during the takeover.
    pub fn mark_caught_up(&self, grant: u64) {
        let mut inner = self.inner.write();
        inner.is_caught_up |= inner.grant == Some(grant);
        self.progress.notify_waiters();
    }
    pub fn is_caught_up(&self, grant: u64) -> bool {
        let inner = self.inner.read();
        inner.is_caught_up && inner.grant == Some(grant)
    }
    pub(crate) async fn lock_confirmation(&self) -> MutexGuard<'_, ()> {
        self.confirmation_lock.lock().await
    }

    /// Returns the room's cached head if the slot is served under this grant, and the generation to pass to `cache_head`.
    pub fn head(&self, room: RoomId, grant: u64) -> (Option<u64>, u64) {
        let inner = self.inner.read();
        let head = inner.heads.get(room).or_else(|| Some(self.known_rooms.as_ref()?.get(room, inner.tenure)?.view?.head));
        (head.filter(|_| inner.grant == Some(grant)), inner.heads.generation())
    }
    /// Caches a head that was read from the store after `head` returned `generation`.
    pub(crate) fn cache_head(&self, grant: u64, generation: u64, (room, head): (RoomId, u64)) {
        let mut inner = self.inner.write();
        if inner.grant == Some(grant) {
            inner.heads.insert_loaded(room, head, generation);
        }
    }

    /// Returns what is remembered of the room, if the slot is served under this grant.
    pub(crate) fn known(&self, room: RoomId, grant: u64) -> Option<KnownRoom> {
        let inner = self.inner.read();
        self.known_rooms.as_ref().filter(|_| inner.grant == Some(grant))?.get(room, inner.tenure)
    }
    /// Returns `None` unless the slot is served under this grant.
    pub(crate) fn ticket(&self, room: RoomId, grant: u64) -> Option<Ticket> {
        let inner = self.inner.read();
        (inner.grant == Some(grant)).then(|| inner.ticket(room))
    }
    /// Remembers the result of a read that began after `ticket` was taken, unless it may be outdated.
    pub(crate) fn remember(&self, room: RoomId, ticket: Ticket, change: impl FnOnce(&mut KnownRoom)) {
        let inner = self.inner.read();
        if let Some(known_rooms) = self.known_rooms.as_ref().filter(|_| inner.ticket(room) == ticket) {
            known_rooms.update(room, ticket.tenure, change);
        }
    }
    /// Forgets one room, and the reads that are in progress. The tenure continues, so dormant rooms stay.
    pub(crate) fn forget_known(&self, room: RoomId) {
        let mut inner = self.inner.write();
        inner.heads.ignore_lookups();
        if let Some(known_rooms) = &self.known_rooms {
            known_rooms.remove(room);
        }
    }
    /// Starts a new tenure, because the room's rows have changed without an event.
    pub(crate) fn forget(&self, room: RoomId) {
        let mut inner = self.inner.write();
        inner.tenure += 1;
        if let Some(known_rooms) = &self.known_rooms {
            known_rooms.remove(room);
        }
    }

    /// Returns the heads and the watermark for the slot's next owner.
    pub(crate) fn handover_state(&self) -> PeerResponse {
        let inner = self.inner.read();
        let is_recent_owner = inner.grant.is_some() || inner.closed.is_some_and(|closed| closed.elapsed() < WATERMARK_TTL);
        PeerResponse::HandOver {
            block: inner.upto,
            heads: inner.heads.all().collect(),
            watermark: is_recent_owner.then_some(inner.watermark),
        }
    }
    /// Stores the previous owner's heads for the next `open`.
    pub fn store_handover(&self, block: u64, heads: Vec<(RoomId, u64)>) {
        self.inner.write().handover = Some((block, heads));
    }

    /// The highest block that this node or the slot's previous owner has seen in the journal.
    pub fn acknowledged(&self) -> u64 {
        let inner = self.inner.read();
        inner.upto.max(inner.handover.as_ref().map_or(0, |(block, _)| *block))
    }
    /// Records that the commit listeners have been told of the newest block, or of the takeover that read it.
    pub(crate) fn mark_reported(&self) {
        *self.reported.lock() = Some(self.inner.read().upto);
    }
    /// The newest block that the commit listeners have been told of, unless an earlier call has returned it since. It outlives ownership.
    pub fn take_reported(&self) -> Option<u64> {
        self.reported.lock().take()
    }
    pub fn watermark(&self) -> u64 {
        self.inner.read().watermark
    }
    pub fn bytes(&self) -> usize {
        self.inner.read().bytes
    }
    pub fn events(&self) -> usize {
        self.inner.read().events
    }
    /// Returns the numbers of the oldest and newest block, or `None` if everything is projected.
    pub fn span(&self) -> Option<(u64, u64)> {
        let inner = self.inner.read();
        Some((*inner.blocks.first_key_value()?.0, *inner.blocks.last_key_value()?.0))
    }

    /// Whether this is the next block, and each of its events directly follows the room's previous one in the block or the tail.
    pub(crate) fn is_continued_by(&self, block: u64, events: &[Arc<Event>]) -> bool {
        let inner = self.inner.read();
        let mut last_seqs: FastMap<RoomId, u64> = FastMap::default();
        let follows = |event: &Arc<Event>| {
            let last_in_tail = inner.rooms.get(&event.room).and_then(|tail| tail.events().last()).map(|last| last.seq);
            last_seqs.insert(event.room, event.seq).or(last_in_tail).is_none_or(|last| event.seq == last + 1)
        };
        block == inner.upto + 1 && events.iter().all(follows)
    }

    pub fn push(&self, block: u64, events: Vec<Arc<Event>>) {
        self.add(&mut self.inner.write(), block, events);
    }
    fn add(&self, inner: &mut Inner, block: u64, events: Vec<Arc<Event>>) {
        let bytes = bytes_of(&events);
        self.budget.add(bytes);
        inner.bytes += bytes;
        inner.events += events.len();
        for event in &events {
            self.memberships.add(event);
            inner.heads.raise(event.room, event.seq);
            inner.rooms.entry(event.room).or_default().push(event);
        }
        if let Some(known_rooms) = &self.known_rooms {
            known_rooms.apply(inner.tenure, &events);
        }
        inner.upto = inner.upto.max(block);
        inner.blocks.insert(block, events);
    }

    /// Returns the room's applied events above the watermark, in order, if the slot is served under this grant.
    pub(crate) fn room_events(&self, room: RoomId, grant: u64) -> Option<Vec<Arc<Event>>> {
        self.read_room(room, grant, |tail| tail.events().to_vec())
    }
    /// Like `room_events`, but of the plain messages outside `messages` it includes at most the first and the last event.
    pub(crate) fn room_excerpt(&self, room: RoomId, grant: u64, messages: &Range<u64>) -> Option<Vec<Arc<Event>>> {
        self.read_room(room, grant, |tail| tail.excerpt(messages))
    }
    /// Looks for the room's event with this request id, if the slot is served under this grant.
    pub(crate) fn find_request(&self, room: RoomId, grant: u64, cmid: Cmid) -> Option<Option<Arc<Event>>> {
        self.read_room(room, grant, |tail| tail.find(cmid).cloned())
    }
    fn read_room<T: Default>(&self, room: RoomId, grant: u64, read: impl FnOnce(&RoomTail) -> T) -> Option<T> {
        let inner = self.inner.read();
        (inner.grant == Some(grant)).then(|| inner.rooms.get(&room).map(read).unwrap_or_default())
    }

    pub fn is_open(&self, grant: u64) -> bool {
        self.inner.read().grant == Some(grant)
    }

    /// Returns the heads of the rooms that have events in the tail, if the slot is served under this grant.
    pub fn room_heads(&self, grant: u64) -> Option<Vec<(RoomId, u64)>> {
        let inner = self.inner.read();
        (inner.grant == Some(grant))
            .then(|| inner.rooms.iter().filter_map(|(room, tail)| Some((*room, tail.events().last()?.seq))).collect())
    }

    /// Returns the events of the oldest blocks and the number of the last of them. Takes whole blocks until it has `events_min` events.
    pub fn oldest(&self, events_min: usize) -> Option<(u64, Vec<Arc<Event>>)> {
        let inner = self.inner.read();
        let mut events = Vec::new();
        let mut last = None;
        for (number, block) in &inner.blocks {
            events.extend_from_slice(block);
            last = Some(*number);
            if events.len() >= events_min {
                break;
            }
        }
        last.map(|number| (number, events))
    }

    /// Raises the watermark to `block` and drops the blocks up to it, which must be projected.
    pub fn drop_upto(&self, block: u64) {
        let mut inner = self.inner.write();
        inner.watermark = inner.watermark.max(block);
        let remaining = inner.blocks.split_off(&(block + 1));
        let projected = std::mem::replace(&mut inner.blocks, remaining);
        let bytes = projected.values().map(|events| bytes_of(events)).sum();
        inner.bytes -= bytes;
        inner.events -= projected.values().map(Vec::len).sum::<usize>();
        let mut last: FastMap<RoomId, u64> = FastMap::default();
        for event in projected.into_values().flatten() {
            self.memberships.remove(&event);
            last.insert(event.room, event.seq);
        }
        for (room, seq) in last {
            if let Some(tail) = inner.rooms.get_mut(&room) {
                tail.drop_through(seq);
                if tail.events().is_empty() {
                    inner.rooms.remove(&room);
                }
            }
        }
        drop(inner);
        self.budget.release(bytes);
    }

    fn clear(&self, inner: &mut Inner) {
        self.memberships.mark_unserved(self.slot);
        let Inner { blocks, bytes, upto, heads, watermark, closed, fenced, tenure, .. } = std::mem::take(inner);
        *inner = Inner { upto, heads, watermark, closed, fenced, tenure: tenure + 1, ..Inner::default() };
        blocks.into_values().flatten().for_each(|event| self.memberships.remove(&event));
        self.budget.release(bytes);
    }
}

fn bytes_of(events: &[Arc<Event>]) -> usize {
    events.iter().map(|event| weight(event)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tail_is_readable_only_under_the_grant_that_opened_it() {
        let (tail, room) = (Tail::new(SlotId(0), Arc::default(), Arc::default(), None), RoomId::default());
        assert_eq!(tail.room_events(room, 7), None);
        tail.open(7, 0, Vec::new());
        assert_eq!((tail.room_events(room, 7), tail.room_events(room, 8)), (Some(Vec::new()), None));
        tail.close();
        assert_eq!(tail.room_events(room, 7), None);
    }

    #[test]
    fn a_read_is_remembered_only_if_neither_an_event_nor_a_new_tenure_came_in_between() {
        fn push(tail: &Tail, rooms: Range<u128>) {
            let event = |n: u128| {
                let (room, body) = (RoomId::from_bytes(n.to_be_bytes()), schema::EventBody::Erased);
                Arc::new(Event { room, seq: 2, ordinal: 0, at: 0, user: Default::default(), cmid: Cmid::default(), body })
            };
            tail.push(1, rooms.map(event).collect());
        }
        let room = RoomId::from_bytes([0; 16]);
        let is_remembered = |meanwhile: &dyn Fn(&Tail)| {
            let tail = Tail::new(SlotId(0), Arc::default(), Arc::default(), Some(Arc::default()));
            tail.open(7, 0, Vec::new());
            let ticket = tail.ticket(room, 7).unwrap();
            meanwhile(&tail);
            tail.remember(room, ticket, |known| known.last_mention = Some(1));
            tail.known(room, 7).is_some()
        };
        assert!(is_remembered(&|tail| push(tail, 1..2)), "another room's event");
        assert!(!is_remembered(&|tail| push(tail, 0..1)));
        assert!(!is_remembered(&|tail| push(tail, 0..2_000)), "the room's new head was evicted");
        assert!(!is_remembered(&|tail| tail.open(7, 0, Vec::new())));
        assert!(!is_remembered(&|tail| tail.forget(room)));
    }

    #[test]
    fn only_the_next_block_with_the_next_seqs_continues_the_tail() {
        let event = |seq| {
            let body = schema::EventBody::Erased;
            Arc::new(Event { room: RoomId::default(), seq, ordinal: 0, at: 0, user: Default::default(), cmid: Cmid::default(), body })
        };
        let tail = Tail::new(SlotId(0), Arc::default(), Arc::default(), None);
        tail.open(7, 3, vec![(4, vec![event(10)])]);
        let blocks = [(5, [11, 12]), (6, [11, 12]), (5, [10, 11]), (5, [11, 13])];
        assert_eq!(blocks.map(|(block, seqs)| tail.is_continued_by(block, &seqs.map(event))), [true, false, false, false]);
    }
}
