//! Pure. Tracks which rooms one consumer has to process, and which cursors are not stored yet. Times are monotonic milliseconds.
//!
//! Invariant: a room's `cursor` never passes an event that the consumer wants and has not processed.
//! Invariant: if a slot is `Scan::Complete`, each of its rooms that is not tracked has been processed up to its head.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use schema::{RoomId, SlotId};

use crate::platform::retry::back_off;

const RETRY_FIRST: Duration = Duration::from_millis(50);
const RETRY_MAX: Duration = Duration::from_secs(10);
/// A scan pauses at this many waiting rooms, so that new events never queue behind a whole backfill.
const SCAN_QUEUE_MAX: usize = 128;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scan {
    Needed,
    Running,
    Complete,
    /// Another node has the slot.
    NotServed,
}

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
    head: u64,
    /// Set while the room is queued or being processed.
    waiting_since: Option<u64>,
    /// When the head first passed the work in flight.
    grew_at: Option<u64>,
    /// The consumer has done work that a crash would repeat.
    has_unsaved_work: bool,
    failures: u32,
}

#[derive(Debug)]
pub struct Backlog {
    rooms: HashMap<RoomId, Room>,
    rooms_max: usize,
    /// Ordered by the time from which the room may be processed.
    queue: BTreeSet<(u64, RoomId)>,
    scans: Vec<Scan>,
    last_scanned: usize,
    scan_requests: u64,
}

impl Backlog {
    pub fn new(slots: u16, rooms_max: usize) -> Self {
        Self {
            rooms: HashMap::new(),
            rooms_max,
            queue: BTreeSet::new(),
            scans: vec![Scan::Needed; slots.into()],
            last_scanned: 0,
            scan_requests: 0,
        }
    }

    /// Records a new event. Returns whether a room was queued. An unwanted event in an up-to-date room only moves its cursor.
    pub fn committed(&mut self, slot: SlotId, id: RoomId, seq: u64, is_wanted: bool, now: u64) -> bool {
        let is_up_to_date = seq == 1 || self.scans[usize::from(slot.0)] == Scan::Complete;
        let Some(room) = self.track(slot, id, is_up_to_date.then(|| seq - 1)) else { return false };
        if !is_wanted && room.waiting_since.is_none() && room.cursor == Some(seq - 1) {
            (room.cursor, room.head) = (Some(seq), seq);
            return false;
        }
        self.found(slot, id, seq, now)
    }

    /// Records a room that may be behind `head`. Returns whether it was queued.
    pub fn found(&mut self, slot: SlotId, id: RoomId, head: u64, now: u64) -> bool {
        let Some(room) = self.track(slot, id, None) else { return false };
        room.head = room.head.max(head);
        if room.waiting_since.is_some() {
            room.grew_at.get_or_insert(now);
            return false;
        }
        if room.cursor >= Some(room.head) {
            return false;
        }
        room.waiting_since = Some(now);
        self.queue.insert((now, id))
    }

    fn track(&mut self, slot: SlotId, id: RoomId, cursor: Option<u64>) -> Option<&mut Room> {
        if self.rooms.len() >= self.rooms_max && !self.rooms.contains_key(&id) {
            self.request_scan(slot);
            return None;
        }
        let new = Room { slot, cursor, head: 0, waiting_since: None, grew_at: None, has_unsaved_work: false, failures: 0 };
        Some(self.rooms.entry(id).or_insert(new))
    }

    /// When the next room may be taken.
    pub fn next_due(&self) -> Option<u64> {
        self.queue.first().map(|(due, _)| *due)
    }

    /// The caller must end the work with `processed`, `failed` or `abandoned`.
    pub fn take(&mut self, now: u64) -> Option<Work> {
        self.next_due().filter(|due| *due <= now)?;
        let (_, id) = self.queue.pop_first()?;
        let room = self.rooms.get_mut(&id)?;
        room.grew_at = None;
        Some(Work { slot: room.slot, room: id, cursor: room.cursor, head: room.head })
    }

    /// Returns how long the oldest event of the work had waited.
    pub fn processed(&mut self, work: Work, cursor: u64, now: u64) -> u64 {
        let Some(room) = self.rooms.get_mut(&work.room) else { return 0 };
        let waited = now.saturating_sub(room.waiting_since.unwrap_or(now));
        (room.cursor, room.has_unsaved_work, room.failures) = (Some(cursor), true, 0);
        if cursor >= room.head {
            room.waiting_since = None;
            return waited;
        }
        if cursor >= work.head {
            room.waiting_since = room.grew_at.or(Some(now));
        }
        self.queue.insert((now, work.room));
        waited
    }

    pub fn failed(&mut self, work: Work, now: u64) {
        let Some(room) = self.rooms.get_mut(&work.room) else { return };
        self.queue.insert((now + back_off(room.failures, RETRY_FIRST, RETRY_MAX).as_millis() as u64, work.room));
        room.failures = room.failures.saturating_add(1);
    }

    /// The slot has moved away. It is rescanned in case it has already come back.
    pub fn abandoned(&mut self, work: Work) {
        self.rooms.remove(&work.room);
        self.request_scan(work.slot);
    }

    pub fn request_scan(&mut self, slot: SlotId) {
        self.scans[usize::from(slot.0)] = Scan::Needed;
        self.scan_requests += 1;
    }

    /// The slots whose work is all tracked, and a counter that rises whenever that may have stopped being true.
    pub fn scanned_slots(&self) -> (Vec<SlotId>, u64) {
        let complete = (0..=u16::MAX).zip(&self.scans).filter(|(_, scan)| **scan == Scan::Complete);
        (complete.map(|(slot, _)| SlotId(slot)).collect(), self.scan_requests)
    }

    /// Whether work that was known at `time` is unfinished.
    pub fn has_work_from(&self, time: u64) -> bool {
        self.rooms.values().any(|room| room.waiting_since.is_some_and(|since| since <= time))
    }

    /// Picks the next slot to scan, round robin. Only one scan may run at a time.
    pub fn begin_scan(&mut self) -> Option<SlotId> {
        let slots = self.scans.len();
        self.last_scanned = (1..=slots).map(|step| (self.last_scanned + step) % slots).find(|slot| self.scans[*slot] == Scan::Needed)?;
        self.scans[self.last_scanned] = Scan::Running;
        Some(SlotId(self.last_scanned as u16))
    }

    /// Has no effect if another scan was requested meanwhile.
    pub fn end_scan(&mut self, slot: SlotId, is_served: bool) {
        let scan = &mut self.scans[usize::from(slot.0)];
        if *scan == Scan::Running {
            *scan = if is_served { Scan::Complete } else { Scan::NotServed };
        }
    }

    pub fn pending_scans(&self) -> usize {
        self.scans.iter().filter(|scan| matches!(scan, Scan::Needed | Scan::Running)).count()
    }

    /// The slots to scan, and the events that tracked rooms are behind.
    pub fn remaining(&self) -> (usize, u64) {
        (self.pending_scans(), self.rooms.values().map(|room| room.head.saturating_sub(room.cursor.unwrap_or(0))).sum())
    }

    pub fn scan_may_continue(&self, now: u64) -> bool {
        !self.is_half_full() && self.queue.iter().nth(SCAN_QUEUE_MAX).is_none_or(|(due, _)| *due > now)
    }

    fn is_half_full(&self) -> bool {
        self.rooms.len() > self.rooms_max / 2
    }

    /// The cursors to store. Those that only skipped unwanted events are included on request, or to free memory.
    pub fn unsaved(&self, with_skipped: bool) -> Vec<(SlotId, RoomId, u64)> {
        let with_skipped = with_skipped || self.is_half_full();
        let due = self.rooms.iter().filter(|(_, room)| room.has_unsaved_work || with_skipped && room.waiting_since.is_none());
        due.filter_map(|(id, room)| Some((room.slot, *id, room.cursor?))).collect()
    }

    pub fn saved(&mut self, cursors: &[(SlotId, RoomId, u64)]) {
        for (_, id, seq) in cursors {
            match self.rooms.get_mut(id).filter(|room| room.cursor == Some(*seq)) {
                Some(room) if room.waiting_since.is_some() => room.has_unsaved_work = false,
                Some(_) => _ = self.rooms.remove(id),
                None => {}
            }
        }
        self.rooms.shrink_to(self.rooms.len() * 4);
    }

    /// How long the room that has waited longest has waited.
    pub fn lag(&self, now: u64) -> u64 {
        self.rooms.values().filter_map(|room| room.waiting_since).min().map_or(0, |since| now.saturating_sub(since))
    }
}

#[cfg(test)]
mod tests;
