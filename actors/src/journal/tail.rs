//! What a slot's journal holds above the watermark, by room, for everybody on the node who reads: pages, resumes, wakings.
//!
//! Readers take from here first and from history then: what has left the tail in between is in history.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use schema::peer::Answer;
use schema::{Event, RoomId, SlotId};
use tokio::sync::{MutexGuard, watch};
use tokio::time::Instant;

use super::above::Above;
use super::block::weight;
use super::failures::LastFailure;
use super::heads::Heads;
use super::memberships::Memberships;

/// Whoever had a slot for the last time longer ago says nothing of its watermark: others may have written much since.
const KNOWN_FOR: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub struct Tail {
    inner: RwLock<Inner>,
    /// What `Inner::grant` is, for those who wait.
    open: watch::Sender<Option<u64>>,
    slot: SlotId,
    memberships: Arc<Memberships>,
    above: Arc<Above>,
    /// One asks the store, whoever else wants to know waits for its answer.
    confirming: tokio::sync::Mutex<()>,
    pub(crate) projection_failure: LastFailure,
    pub(crate) trim_failure: LastFailure,
}

#[derive(Debug, Default)]
struct Inner {
    /// By which the slot is served: it is that of its owner, whole. `None`: it is not served here.
    grant: Option<u64>,
    /// When the store was last asked who answered that the slot is served by no higher grant. `None`: not by this grant.
    confirmed: Option<Instant>,
    /// By which grant the store was told that the slot is served next, and when that was asked.
    fenced: Option<(u64, Instant)>,
    /// The highest that the store knew of a grant above.
    outgrown: Option<u64>,
    /// Whoever watches a room of the slot here was shown all that happened before it was served by this grant.
    is_caught_up: bool,
    /// The newest block, carried or not: the heads are those behind it. Kept when somebody else has the slot, who may ask for them.
    upto: u64,
    heads: Heads,
    /// Everything up to this block is in the projections, and when the slot was served here for the last time, if it is not.
    watermark: u64,
    closed: Option<Instant>,
    /// A block, and how far rooms are behind it, as whoever had the slot before said it to this node, which is to serve it next.
    handed: Option<(u64, Vec<(RoomId, u64)>)>,
    blocks: BTreeMap<u64, Vec<Arc<Event>>>,
    rooms: HashMap<RoomId, Vec<Arc<Event>>>,
    events: usize,
    bytes: usize,
}

impl Tail {
    pub fn new(slot: SlotId, memberships: Arc<Memberships>, above: Arc<Above>) -> Self {
        let (inner, open, confirming) = (RwLock::default(), watch::Sender::new(None), tokio::sync::Mutex::default());
        Self {
            inner,
            open,
            slot,
            memberships,
            above,
            confirming,
            projection_failure: LastFailure::default(),
            trim_failure: LastFailure::default(),
        }
    }

    /// Waits until the slot is served by this grant.
    pub async fn opened(&self, grant: u64) {
        // Never closed: `self` has the sender.
        let _ = self.open.subscribe().wait_for(|open| *open == Some(grant)).await;
    }
    /// The slot is served here: this is all there is above the watermark, and nobody sees less of it.
    pub fn open(&self, grant: u64, watermark: u64, blocks: Vec<(u64, Vec<Arc<Event>>)>) {
        let mut inner = self.inner.write();
        // Where less was known than was carried since, it is nothing.
        let handed = inner.handed.take().filter(|(block, _)| *block >= watermark);
        self.empty(&mut inner);
        (inner.upto, inner.watermark, inner.heads) = (watermark, watermark, Heads::after(&inner.heads));
        handed.into_iter().flat_map(|(_, heads)| heads).for_each(|(room, head)| inner.heads.raise(room, head));
        blocks.into_iter().for_each(|(block, events)| self.add(&mut inner, block, events));
        self.memberships.serve(self.slot);
        inner.grant = Some(grant);
        inner.confirmed = inner.fenced.take().filter(|(by, _)| *by == grant).map(|(_, asked)| asked);
        self.open.send_replace(Some(grant));
    }
    /// Somebody else has the slot.
    pub fn close(&self) {
        let mut inner = self.inner.write();
        inner.closed = if inner.grant.is_some() { Some(Instant::now()) } else { inner.closed };
        self.empty(&mut inner);
        self.open.send_replace(None);
    }

    /// The store was told at this time that the slot is served by this grant: it knows of no higher one.
    pub fn fence(&self, grant: u64, asked: Instant) {
        self.inner.write().fenced = Some((grant, asked));
    }
    /// The store was asked at this time, and knew of no higher grant.
    pub fn confirm(&self, grant: u64, asked: Instant) {
        let mut inner = self.inner.write();
        if inner.grant == Some(grant) {
            inner.confirmed = inner.confirmed.max(Some(asked));
        }
    }
    /// Whether that was after this time: another owner, if there is one, is not older than that.
    pub fn is_confirmed(&self, grant: u64, since: Option<Instant>) -> bool {
        let inner = self.inner.read();
        inner.grant == Some(grant) && inner.confirmed.is_some_and(|asked| since.is_none_or(|since| asked > since))
    }
    /// The store knew of a grant above this one. It does not forget it.
    pub fn outgrow(&self, grant: u64) {
        let mut inner = self.inner.write();
        inner.outgrown = inner.outgrown.max(Some(grant));
    }
    pub fn is_outgrown(&self, grant: u64) -> bool {
        self.inner.read().outgrown.is_some_and(|outgrown| grant <= outgrown)
    }
    /// What was missed is shown, to all who watch rooms of the slot here.
    pub fn catch_up(&self, grant: u64) {
        let mut inner = self.inner.write();
        inner.is_caught_up |= inner.grant == Some(grant);
    }
    /// What is shown here of the slot's rooms is all there is of them.
    pub fn is_caught_up(&self, grant: u64) -> bool {
        let inner = self.inner.read();
        inner.is_caught_up && inner.grant == Some(grant)
    }
    pub async fn confirming(&self) -> MutexGuard<'_, ()> {
        self.confirming.lock().await
    }

    /// How far a room is, if the slot is served by this grant and that is known; and what `learn` is to be told if it is not.
    pub fn head(&self, room: RoomId, grant: u64) -> (Option<u64>, u64) {
        let inner = self.inner.read();
        (inner.heads.get(room).filter(|_| inner.grant == Some(grant)), inner.heads.turn())
    }
    /// What the store said since.
    pub fn learn(&self, grant: u64, turn: u64, (room, head): (RoomId, u64)) {
        let mut inner = self.inner.write();
        if inner.grant == Some(grant) {
            inner.heads.learn(room, head, turn);
        }
    }
    /// What this node knows of the slot, for who has it next.
    pub fn hand_over(&self) -> Answer {
        let inner = self.inner.read();
        let had_it = inner.grant.is_some() || inner.closed.is_some_and(|closed| closed.elapsed() < KNOWN_FOR);
        Answer::HandOver { block: inner.upto, heads: inner.heads.all().collect(), watermark: had_it.then_some(inner.watermark) }
    }
    /// The same, as this node was told it.
    pub fn take_over(&self, block: u64, heads: Vec<(RoomId, u64)>) {
        self.inner.write().handed = Some((block, heads));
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
    /// Numbers of the oldest and the newest block; `None`: everything is in the projections.
    pub fn span(&self) -> Option<(u64, u64)> {
        let inner = self.inner.read();
        Some((*inner.blocks.first_key_value()?.0, *inner.blocks.last_key_value()?.0))
    }

    pub fn push(&self, block: u64, events: Vec<Arc<Event>>) {
        self.add(&mut self.inner.write(), block, events);
    }
    fn add(&self, inner: &mut Inner, block: u64, events: Vec<Arc<Event>>) {
        let bytes = bytes_of(&events);
        self.above.add(bytes);
        inner.bytes += bytes;
        inner.events += events.len();
        for event in &events {
            self.memberships.add(event);
            inner.heads.raise(event.room, event.seq);
            inner.rooms.entry(event.room).or_default().push(event.clone());
        }
        inner.upto = inner.upto.max(block);
        inner.blocks.insert(block, events);
    }

    /// A room's events above the watermark, applied ones only, in order; if the slot is served by this grant.
    pub fn look(&self, room: RoomId, grant: u64) -> Option<Vec<Arc<Event>>> {
        let inner = self.inner.read();
        (inner.grant == Some(grant)).then(|| inner.rooms.get(&room).cloned().unwrap_or_default())
    }

    pub fn is_open(&self, grant: u64) -> bool {
        self.inner.read().grant == Some(grant)
    }

    /// The heads of the rooms that have events here, if the slot is served under this grant.
    pub fn room_heads(&self, grant: u64) -> Option<Vec<(RoomId, u64)>> {
        let inner = self.inner.read();
        (inner.grant == Some(grant)).then(|| inner.rooms.iter().filter_map(|(room, events)| Some((*room, events.last()?.seq))).collect())
    }

    /// The oldest blocks, at least one, until they have `events_min` events: the number of the last one, and all their events.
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

    /// Everything up to this block is in the projections.
    pub fn drop_upto(&self, block: u64) {
        let mut inner = self.inner.write();
        inner.watermark = inner.watermark.max(block);
        let kept = inner.blocks.split_off(&(block + 1));
        let gone = std::mem::replace(&mut inner.blocks, kept);
        let bytes = gone.values().map(|events| bytes_of(events)).sum();
        inner.bytes -= bytes;
        inner.events -= gone.values().map(Vec::len).sum::<usize>();
        let mut last: HashMap<RoomId, u64> = HashMap::new();
        for event in gone.into_values().flatten() {
            self.memberships.remove(&event);
            last.insert(event.room, event.seq);
        }
        for (room, seq) in last {
            if let Some(events) = inner.rooms.get_mut(&room) {
                events.drain(..events.partition_point(|e| e.seq <= seq));
                if events.is_empty() {
                    inner.rooms.remove(&room);
                }
            }
        }
        drop(inner);
        self.above.take_off(bytes);
    }

    fn empty(&self, inner: &mut Inner) {
        self.memberships.give_up(self.slot);
        let Inner { blocks, bytes, upto, heads, watermark, closed, fenced, .. } = std::mem::take(inner);
        *inner = Inner { upto, heads, watermark, closed, fenced, ..Inner::default() };
        blocks.into_values().flatten().for_each(|event| self.memberships.remove(&event));
        self.above.take_off(bytes);
    }
}

fn bytes_of(events: &[Arc<Event>]) -> usize {
    events.iter().map(|event| weight(event)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tail_is_looked_at_by_the_grant_that_it_was_opened_for_and_by_no_other() {
        let (tail, room) = (Tail::new(SlotId(0), Arc::default(), Arc::default()), RoomId::default());
        assert_eq!(tail.look(room, 7), None);
        tail.open(7, 0, Vec::new());
        assert_eq!((tail.look(room, 7), tail.look(room, 8)), (Some(Vec::new()), None));
        tail.close();
        assert_eq!(tail.look(room, 7), None);
    }
}
