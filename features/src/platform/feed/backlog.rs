//! Pure. Tracks which rooms one consumer has to process, and which cursors are not stored yet. Times are monotonic milliseconds.
//!
//! Invariant: a room's `cursor` never passes an event that the consumer wants and has not processed.
//! Invariant: if a slot is `ScanState::Complete`, each of its rooms that is not tracked has been processed up to its head.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use schema::hash::FastMap;
use schema::timing::Backoff;
use schema::{Event, RoomId, SlotId};

const FAILED_BACKOFF_MS: Backoff<u64> = Backoff::new(50, 10_000);
const REFUSED_BACKOFF_MS: Backoff<u64> = Backoff::new(50, 60_000);
/// A refused room waits at least this long for each other waiting room, which limits the rate of retries.
const REFUSED_SPACING_MS: u64 = 15;
const REFUSED_SPACING_MS_MAX: u64 = 600_000;
/// A scan pauses at this many waiting rooms, so that new events never queue behind a whole backfill.
const SCAN_QUEUE_MAX: usize = 128;
/// Bounds the events that the queue holds for a consumer that is stuck.
const HELD_EVENTS_MAX: usize = 2_048;
/// An event that has waited longer is read from history, where it may have been erased meanwhile.
const HELD_EVENT_MS_MAX: u64 = 250;
/// Cursors that only skipped events are stored after this long without a commit. Losing one costs a read, not a repeated effect.
const SKIPPED_QUIET_MS: u64 = 25_000;
/// Under continuous traffic, those cursors are stored this often.
const SKIPPED_MS_MAX: u64 = 120_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ScanState {
    /// See [`Scan::tracked_above`].
    Needed {
        tracked_above: Option<u64>,
    },
    Running(Scan),
    Complete,
    /// Another node has the slot.
    NotServed,
}

/// One attempt to scan a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scan {
    pub slot: SlotId,
    /// The rooms of all journal blocks above this one have been tracked. `None` if any room may have been left out.
    pub tracked_above: Option<u64>,
    /// Tells it from a scan that was requested later, which another consumer may lead at the same time.
    request: u64,
}

/// A slot, one of its rooms, and the seq up to which that is processed.
pub type Cursor = (SlotId, RoomId, u64);

/// A room to process, from after `cursor` to `head`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Work {
    pub slot: SlotId,
    pub room: RoomId,
    /// `None`: the cursor must be read from the store.
    pub cursor: Option<u64>,
    pub head: u64,
}

#[derive(Debug)]
struct Room {
    slot: SlotId,
    cursor: Option<u64>,
    /// The highest cursor that was stored while the room has been tracked.
    stored: Option<u64>,
    head: u64,
    /// Set while the room is queued or being processed.
    waiting_since: Option<u64>,
    /// When the head first passed the work in flight.
    grew_at: Option<u64>,
    /// The consumer has done work that a crash would repeat.
    has_unsaved_work: bool,
    failures: u32,
    /// The room has been unreadable since it was last processed.
    is_damaged: bool,
}

impl Room {
    /// Returns whether the room has to be queued.
    fn raise_head(&mut self, head: u64, now: u64) -> bool {
        self.head = self.head.max(head);
        if self.waiting_since.is_some() {
            self.grew_at.get_or_insert(now);
            return false;
        }
        self.waiting_since = (self.cursor < Some(self.head)).then_some(now);
        self.waiting_since.is_some()
    }
}

#[derive(Debug)]
struct Queued {
    since: u64,
    room: RoomId,
    /// The commit that queued the room.
    event: Option<Arc<Event>>,
}

/// The work that remains at a checkpoint.
#[derive(Debug, PartialEq, Eq)]
pub struct Status {
    /// How long the room that has waited longest has waited.
    pub lag: u64,
    pub pending_scans: usize,
    /// The events that tracked rooms are behind.
    pub events: u64,
    /// The rooms whose last attempt failed.
    pub failing_rooms: usize,
}

#[derive(Debug)]
pub struct Backlog {
    rooms: FastMap<RoomId, Room>,
    rooms_max: usize,
    queue: VecDeque<Queued>,
    /// Failed rooms, ordered by the time from which they may be processed.
    retries: BTreeSet<(u64, RoomId)>,
    scans: Vec<ScanState>,
    /// The highest watermark at which each slot was opened.
    watermarks: Vec<u64>,
    last_scanned: usize,
    scan_requests: u64,
    /// Work or a scan was unfinished at the last checkpoint, or has arrived since.
    is_active: bool,
    /// No unsaved cursor is older than this.
    tracked_since: u64,
    last_commit: u64,
}

impl Backlog {
    pub fn new(slots: u16, rooms_max: usize) -> Self {
        Self {
            rooms: FastMap::default(),
            rooms_max,
            queue: VecDeque::new(),
            retries: BTreeSet::new(),
            scans: vec![ScanState::Needed { tracked_above: None }; slots.into()],
            watermarks: vec![0; slots.into()],
            last_scanned: 0,
            scan_requests: 0,
            is_active: true,
            tracked_since: 0,
            last_commit: 0,
        }
    }

    /// Records a new event. Returns whether a room was queued. An unwanted event in an up-to-date room only moves its cursor.
    pub fn committed(&mut self, slot: SlotId, event: &Arc<Event>, is_wanted: bool, now: u64) -> bool {
        let Event { room: id, seq, .. } = **event;
        self.last_commit = now;
        let is_up_to_date = seq == 1 || self.scans[usize::from(slot.0)] == ScanState::Complete;
        let Some(room) = self.track(slot, id, is_up_to_date.then(|| seq - 1), now) else { return false };
        if !is_wanted && room.waiting_since.is_none() && room.cursor == Some(seq - 1) {
            (room.cursor, room.head) = (Some(seq), seq);
            return false;
        }
        let is_queued = room.raise_head(seq, now);
        if is_queued {
            self.enqueue(id, (self.queue.len() < HELD_EVENTS_MAX).then(|| event.clone()), now);
        }
        is_queued
    }

    /// Records a room that may be behind `head`. Returns whether it was queued.
    pub fn found(&mut self, slot: SlotId, id: RoomId, head: u64, now: u64) -> bool {
        let is_queued = self.track(slot, id, None, now).is_some_and(|room| room.raise_head(head, now));
        if is_queued {
            self.enqueue(id, None, now);
        }
        is_queued
    }

    fn track(&mut self, slot: SlotId, id: RoomId, cursor: Option<u64>, now: u64) -> Option<&mut Room> {
        if self.rooms.len() >= self.rooms_max && !self.rooms.contains_key(&id) {
            self.request_scan(slot);
            return None;
        }
        if self.rooms.is_empty() {
            self.tracked_since = now;
        }
        let new = Room {
            slot,
            cursor,
            stored: None,
            head: 0,
            waiting_since: None,
            grew_at: None,
            has_unsaved_work: false,
            failures: 0,
            is_damaged: false,
        };
        Some(self.rooms.entry(id).or_insert(new))
    }

    fn enqueue(&mut self, room: RoomId, event: Option<Arc<Event>>, since: u64) {
        self.queue.push_back(Queued { since, room, event });
        self.is_active = true;
    }

    /// When the next room may be taken.
    pub fn next_due(&self) -> Option<u64> {
        self.queue.front().map(|queued| queued.since).into_iter().chain(self.retries.first().map(|(due, _)| *due)).min()
    }

    /// The caller must end the work with `processed`, `failed` or `abandoned`. If the work is one recent commit, its event is returned too.
    /// No known event follows that one, so none has deleted it.
    pub fn take(&mut self, now: u64) -> Option<(Work, Option<Arc<Event>>)> {
        let due = self.next_due().filter(|due| *due <= now)?;
        let (id, event) = match self.queue.pop_front_if(|queued| queued.since == due) {
            Some(Queued { room, event, .. }) => (room, event),
            None => (self.retries.pop_first()?.1, None),
        };
        let room = self.rooms.get_mut(&id)?;
        room.grew_at = None;
        let work = Work { slot: room.slot, room: id, cursor: room.cursor, head: room.head };
        Some((work, event.filter(|event| work.cursor == Some(event.seq - 1) && work.head == event.seq && now - due <= HELD_EVENT_MS_MAX)))
    }

    /// Returns how long the oldest event of the work had waited.
    pub fn processed(&mut self, work: Work, cursor: u64, now: u64) -> u64 {
        let Some(room) = self.rooms.get_mut(&work.room) else { return 0 };
        let waited = now.saturating_sub(room.waiting_since.unwrap_or(now));
        (room.cursor, room.has_unsaved_work, room.failures) = (Some(cursor), true, 0);
        room.is_damaged = false;
        if cursor >= room.head {
            room.waiting_since = None;
            return waited;
        }
        if cursor >= work.head {
            room.waiting_since = room.grew_at.or(Some(now));
        }
        self.enqueue(work.room, None, now);
        waited
    }

    pub fn failed(&mut self, work: Work, now: u64) {
        self.retry(work, 0, FAILED_BACKOFF_MS, now);
    }

    /// Like `failed`, for a room that needs a repair. Barriers do not wait for it.
    pub fn damaged(&mut self, work: Work, now: u64) {
        self.rooms.entry(work.room).and_modify(|room| room.is_damaged = true);
        self.failed(work, now);
    }

    /// Like `failed`, for [`super::Refused`].
    pub fn refused(&mut self, work: Work, retry_after: Duration, now: u64) {
        let spacing = (self.retries.len() as u64 * REFUSED_SPACING_MS).min(REFUSED_SPACING_MS_MAX);
        self.retry(work, spacing.max(retry_after.as_millis() as u64), REFUSED_BACKOFF_MS, now);
    }

    /// Makes all retries due. Returns whether there are any.
    pub(crate) fn retry_now(&mut self, now: u64) -> bool {
        self.retries = self.retries.iter().map(|(due, room)| (now.min(*due), *room)).collect();
        !self.retries.is_empty()
    }

    fn retry(&mut self, work: Work, delay_ms_min: u64, backoff_ms: Backoff<u64>, now: u64) {
        let Some(room) = self.rooms.get_mut(&work.room) else { return };
        self.retries.insert((now + delay_ms_min.max(backoff_ms.delay(room.failures)), work.room));
        room.failures = room.failures.saturating_add(1);
    }

    /// The slot has moved away. It is rescanned in case it has already come back.
    pub fn abandoned(&mut self, work: Work) {
        self.rooms.remove(&work.room);
        self.request_scan(work.slot);
    }

    /// Like `abandoned`, for a room without work. Returns false if the room is queued or being processed.
    pub fn forget(&mut self, slot: SlotId, id: RoomId) -> bool {
        let is_idle = self.rooms.get(&id).is_none_or(|room| room.waiting_since.is_none());
        if is_idle {
            self.rooms.remove(&id);
            self.request_scan(slot);
        }
        is_idle
    }

    /// This node has taken the slot over. The caller must then report the rooms of the blocks above `watermark` as `found`.
    pub fn opened(&mut self, slot: SlotId, watermark: Option<u64>) {
        // A starting consumer reports its slots from another thread than their takeovers, so the later call may have the older number.
        let highest = &mut self.watermarks[usize::from(slot.0)];
        *highest = watermark.unwrap_or(0).max(*highest);
        let tracked_above = watermark.and(Some(*highest));
        self.need_scan(slot, tracked_above);
    }

    fn request_scan(&mut self, slot: SlotId) {
        self.need_scan(slot, None);
    }

    fn need_scan(&mut self, slot: SlotId, tracked_above: Option<u64>) {
        self.scans[usize::from(slot.0)] = ScanState::Needed { tracked_above };
        self.scan_requests += 1;
        self.is_active = true;
    }

    /// The slots whose work is all tracked, and a counter that rises whenever that may have stopped being true.
    pub(crate) fn scanned_slots(&self) -> (Vec<SlotId>, u64) {
        let complete = (0..=u16::MAX).zip(&self.scans).filter(|(_, scan)| **scan == ScanState::Complete);
        (complete.map(|(slot, _)| SlotId(slot)).collect(), self.scan_requests)
    }

    /// Whether work that was known at `time` is unfinished, except in damaged rooms.
    pub(crate) fn has_work_from(&self, time: u64) -> bool {
        self.rooms.values().any(|room| !room.is_damaged && room.waiting_since.is_some_and(|since| since <= time))
    }

    /// For each slot whose work is all tracked, the rooms that have events to process or a cursor to store.
    pub(crate) fn unfinished_rooms(&self) -> Vec<Option<Vec<RoomId>>> {
        let mut by_slot: Vec<_> = self.scans.iter().map(|scan| (*scan == ScanState::Complete).then(Vec::new)).collect();
        for (id, room) in &self.rooms {
            if let Some(rooms) = &mut by_slot[usize::from(room.slot.0)] {
                rooms.push(*id);
            }
        }
        by_slot
    }

    /// Picks the next slot to scan, round robin.
    pub(crate) fn begin_scan(&mut self) -> Option<Scan> {
        let slots = self.scans.len();
        let mut order = (1..=slots).map(|step| (self.last_scanned + step) % slots);
        self.last_scanned = order.find(|slot| matches!(self.scans[*slot], ScanState::Needed { .. }))?;
        self.join_scan(SlotId(self.last_scanned as u16))
    }

    /// Begins the scan of this slot, if it needs one.
    pub(crate) fn join_scan(&mut self, slot: SlotId) -> Option<Scan> {
        let state = &mut self.scans[usize::from(slot.0)];
        let ScanState::Needed { tracked_above } = *state else { return None };
        let scan = Scan { slot, tracked_above, request: self.scan_requests };
        *state = ScanState::Running(scan);
        Some(scan)
    }

    /// Has no effect if another scan was requested meanwhile.
    pub(crate) fn end_scan(&mut self, scan: Scan, is_served: bool) {
        self.leave_scan(scan, if is_served { ScanState::Complete } else { ScanState::NotServed });
    }

    /// Has no effect if the scan has ended.
    pub(crate) fn cancel_scan(&mut self, scan: Scan) {
        self.leave_scan(scan, ScanState::Needed { tracked_above: scan.tracked_above });
    }

    fn leave_scan(&mut self, scan: Scan, next: ScanState) {
        let state = &mut self.scans[usize::from(scan.slot.0)];
        if *state == ScanState::Running(scan) {
            *state = next;
        }
    }

    pub(crate) fn pending_scans(&self) -> usize {
        self.scans.iter().filter(|scan| matches!(scan, ScanState::Needed { .. } | ScanState::Running(_))).count()
    }

    pub(crate) fn scan_may_continue(&self, now: u64) -> bool {
        let retries = self.retries.iter().take(SCAN_QUEUE_MAX + 1).take_while(|(due, _)| *due <= now).count();
        !self.is_half_full() && self.queue.len() + retries <= SCAN_QUEUE_MAX
    }

    fn is_half_full(&self) -> bool {
        self.rooms.len() > self.rooms_max / 2
    }

    /// When a checkpoint is needed. `None` if there is nothing to report or store.
    pub(crate) fn checkpoint_due(&self) -> Option<u64> {
        if self.is_active { Some(0) } else { self.skipped_due() }
    }

    /// When the cursors that only skipped unwanted events have to be stored: at once, if that frees scarce memory.
    pub(crate) fn skipped_due(&self) -> Option<u64> {
        let due = (self.tracked_since + SKIPPED_MS_MAX).min(self.tracked_since.max(self.last_commit) + SKIPPED_QUIET_MS);
        (!self.rooms.is_empty()).then_some(if self.is_half_full() { 0 } else { due })
    }

    pub(crate) fn begin_checkpoint(&mut self, now: u64) -> Status {
        let oldest = self.rooms.values().filter_map(|room| room.waiting_since).min();
        let pending_scans = self.pending_scans();
        self.is_active = oldest.is_some() || pending_scans > 0;
        let events = self.rooms.values().map(|room| room.head.saturating_sub(room.cursor.unwrap_or(0))).sum();
        let failing_rooms = self.rooms.values().filter(|room| room.failures > 0).count();
        Status { lag: oldest.map_or(0, |since| now.saturating_sub(since)), pending_scans, events, failing_rooms }
    }

    /// The cursors to store. Those that only skipped unwanted events are included on request.
    pub fn unsaved(&self, with_skipped: bool) -> Vec<Cursor> {
        let due = self.rooms.iter().filter(|(_, room)| room.has_unsaved_work || with_skipped && room.waiting_since.is_none());
        due.filter_map(|(id, room)| Some((room.slot, *id, room.cursor?))).collect()
    }

    /// Keeps the cursors before their rooms' first deferred events, and removes those that are then already stored.
    pub(crate) fn hold_back(&self, cursors: &mut Vec<Cursor>, deferred: &HashMap<RoomId, u64>) {
        cursors.retain_mut(|(_, id, seq)| {
            let Some(first) = deferred.get(id).filter(|first| **first <= *seq) else { return true };
            *seq = first - 1;
            self.rooms.get(id).is_some_and(|room| room.stored < Some(*seq))
        });
    }

    pub(crate) fn is_tracked(&self, id: RoomId) -> bool {
        self.rooms.contains_key(&id)
    }

    /// Whether the room's cursor is `seq`, and may be stored without a flush.
    pub(crate) fn has_skipped_to(&self, id: RoomId, seq: u64) -> bool {
        self.rooms.get(&id).is_some_and(|room| room.cursor == Some(seq) && !room.has_unsaved_work)
    }

    pub fn saved(&mut self, cursors: &[Cursor]) {
        for (_, id, seq) in cursors {
            self.rooms.entry(*id).and_modify(|room| room.stored = room.stored.max(Some(*seq)));
            match self.rooms.get_mut(id).filter(|room| room.cursor == Some(*seq)) {
                Some(room) if room.waiting_since.is_some() => room.has_unsaved_work = false,
                Some(_) => _ = self.rooms.remove(id),
                None => {}
            }
        }
        self.rooms.shrink_to(self.rooms.len() * 4);
        self.queue.shrink_to(self.queue.len() * 4);
    }

    /// Records that all cursors as of `time` are stored.
    pub(crate) fn saved_skipped(&mut self, time: u64) {
        self.tracked_since = time;
    }
}

#[cfg(test)]
mod tests;
