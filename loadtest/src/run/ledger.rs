//! Pure. One worker's record of room contents: the event at each seq, each sender's messages, and the acknowledgements. An event is decoded
//! once and then compared by hash, so a delivery costs one lookup.
//!
//! Each room keeps a bounded window. An event that arrives after its entry was evicted counts as uncompared.

use std::collections::{HashMap, HashSet, VecDeque};

use schema::wire::Format;
use schema::{Cmid, Event, EventBody, RoomId, UserId};

use super::text::Marker;
use super::violations::Violations;
use crate::report::ViolationKind;

/// A seq further ahead than this is a violation.
const AHEAD_MAX: u64 = 5_000_000;

/// An event as it was first seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LedgerEntry {
    pub user: UserId,
    pub cmid: Cmid,
    pub ordinal: u64,
    pub marker: Option<Marker>,
    is_message: bool,
    /// The hash of the event's bytes in each format, or 0 if it was not seen in that format.
    hashes: [u64; 2],
}

#[derive(Debug)]
struct RoomLedger {
    room: RoomId,
    /// The seq before the first entry.
    base: u64,
    entries: VecDeque<Option<LedgerEntry>>,
    /// All entries up to this seq are present and their message numbers were checked.
    checked: u64,
    /// The highest message number of each sender. `missing` holds the lower (sender, number) pairs that have not appeared.
    highest: HashMap<u32, u32>,
    missing: HashSet<(u32, u32)>,
    refused: HashSet<(u32, u32)>,
    /// Messages that were acknowledged at a seq but have not been seen there yet.
    acked: HashMap<(u32, u32), u64>,
    last_message: u64,
}

#[derive(Debug)]
pub struct Ledger {
    rooms: Vec<RoomLedger>,
    entries_max: usize,
    pub violations: Violations,
    pub uncompared: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lookup {
    Found(LedgerEntry),
    /// The caller must decode the event and `record` it.
    New,
    Evicted,
}

fn format_index(format: Format) -> usize {
    usize::from(format != Format::Json)
}

impl Ledger {
    /// `rooms` is indexed by room number and holds each room's head before the run. `entries_max` is divided among all rooms.
    pub fn new(rooms: &[(RoomId, u64)], entries_max: usize) -> Self {
        let states = rooms.iter().map(|(room, head)| RoomLedger {
            room: *room,
            base: *head,
            entries: VecDeque::new(),
            checked: *head,
            highest: HashMap::new(),
            missing: HashSet::new(),
            refused: HashSet::new(),
            acked: HashMap::new(),
            last_message: 0,
        });
        let entries_max = (entries_max / rooms.len().max(1)).max(64);
        Self { rooms: states.collect(), entries_max, violations: Violations::default(), uncompared: 0 }
    }

    pub fn id(&self, room: u32) -> RoomId {
        self.rooms[room as usize].room
    }
    /// The seq of the latest message that any user has seen.
    pub fn last_message(&self, room: u32) -> Option<u64> {
        Some(self.rooms[room as usize].last_message).filter(|seq| *seq > 0)
    }
    /// The highest seq that any user has seen or had acknowledged, or the head before the run.
    pub fn last_seq(&self, room: u32) -> u64 {
        let state = &self.rooms[room as usize];
        state.acked.values().copied().fold(state.base + state.entries.len() as u64, u64::max)
    }
    pub fn ordinal(&self, room: u32, seq: u64) -> Option<u64> {
        self.rooms[room as usize].entry(seq).map(|entry| entry.ordinal)
    }

    /// Checks whether a frame with this hash was already recorded at `seq`.
    pub fn lookup(&mut self, room: u32, seq: u64, hash: u64, format: Format) -> Lookup {
        let state = &mut self.rooms[room as usize];
        if seq <= state.base {
            self.uncompared += 1;
            return Lookup::Evicted;
        }
        match state.entry(seq) {
            Some(entry) if entry.hashes[format_index(format)] == hash => Lookup::Found(entry),
            _ => Lookup::New,
        }
    }

    /// Records a decoded event from a frame (with its hash and format) or from a history page.
    pub fn record(&mut self, room: u32, event: &Event, bytes: Option<(u64, Format)>) -> Lookup {
        let state = &mut self.rooms[room as usize];
        let seq = event.seq;
        if seq <= state.base {
            self.uncompared += 1;
            return Lookup::Evicted;
        }
        if seq - state.base > AHEAD_MAX {
            let description = format!("seq {seq} arrived while the room was at {}", state.checked);
            self.violations.add(ViolationKind::Wrong, state.room, Some(seq), description);
            return Lookup::Evicted;
        }
        let mut entry = LedgerEntry::of(event);
        if let Some((hash, format)) = bytes {
            entry.hashes[format_index(format)] = hash;
        }
        let index = (seq - state.base - 1) as usize;
        if state.entries.len() <= index {
            state.entries.resize(index + 1, None);
        }
        match &mut state.entries[index] {
            Some(existing) if existing.matches(&entry, bytes.map(|(_, format)| format)) => {
                existing.hashes.iter_mut().zip(entry.hashes).filter(|(own, _)| **own == 0).for_each(|(own, hash)| *own = hash);
                entry = *existing;
            }
            Some(existing) => {
                let description = format!("recipients disagree on seq {seq}: {} and {}", existing.name(), entry.name());
                self.violations.add(ViolationKind::Wrong, state.room, Some(seq), description);
            }
            empty => {
                *empty = Some(entry);
                if entry.marker.is_some_and(|marker| text_of(event).is_some_and(|text| !marker.matches(text))) {
                    let description = format!("{} at seq {seq} differs from the posted text", entry.name());
                    self.violations.add(ViolationKind::Wrong, state.room, Some(seq), description);
                }
                if entry.is_message {
                    state.last_message = state.last_message.max(seq);
                }
                self.advance(room);
            }
        }
        Lookup::Found(entry)
    }

    /// Checks the message numbers of newly contiguous entries and evicts the oldest entries.
    fn advance(&mut self, room: u32) {
        let state = &mut self.rooms[room as usize];
        while let Some(entry) = state.entry(state.checked + 1) {
            state.checked += 1;
            if let Some(marker) = entry.marker {
                state.check_marker(room, marker, state.checked, &mut self.violations);
            }
        }
        // Unchecked entries are kept longer.
        while state.entries.len() > self.entries_max && (state.base < state.checked || state.entries.len() > 16 * self.entries_max) {
            state.entries.pop_front();
            state.base += 1;
            state.checked = state.checked.max(state.base);
        }
    }

    pub fn record_ack(&mut self, room: u32, sender: u32, number: u32, seq: Option<u64>) {
        let state = &mut self.rooms[room as usize];
        let Some(seq) = seq else {
            let description = format!("message {number} of user {sender} was acknowledged without a seq");
            return self.violations.add(ViolationKind::Wrong, state.room, None, description);
        };
        let checked = state.highest.get(&sender).is_some_and(|highest| *highest >= number) && !state.missing.contains(&(sender, number));
        match state.entry(seq).map(|entry| entry.marker) {
            Some(Some(marker)) if (marker.sender, marker.number) == (sender, number) => {}
            Some(_) => {
                let description = format!("message {number} of user {sender} was acknowledged at seq {seq}, which holds another event");
                self.violations.add(ViolationKind::Wrong, state.room, Some(seq), description);
                // The message may be missing from the history altogether.
                state.acked.insert((sender, number), seq);
            }
            // The message was checked, and its entry has since been evicted.
            None if checked && seq <= state.base => {}
            None => {
                state.acked.insert((sender, number), seq);
            }
        }
    }

    pub fn record_refusal(&mut self, room: u32, sender: u32, number: u32) {
        let state = &mut self.rooms[room as usize];
        state.refused.insert((sender, number));
        state.missing.remove(&(sender, number));
    }

    /// Checks one event of the final history. Events must be passed in seq order.
    pub(crate) fn audit_event(&mut self, room: u32, event: &Event) {
        let state = &mut self.rooms[room as usize];
        if let Some(existing) = state.entry(event.seq)
            && existing.cmid != event.cmid
        {
            let description = format!("{} was seen at seq {} and is gone: the history has another event there", existing.name(), event.seq);
            return self.violations.add(ViolationKind::Lost, state.room, Some(event.seq), description);
        }
        if event.seq > state.base {
            self.record(room, event, None);
        } else if let Some(Marker { sender, number, .. }) = text_of(event).and_then(Marker::parse)
            && state.acked.get(&(sender, number)) == Some(&event.seq)
        {
            // While none of this worker's users is in a room, its window has a gap, and entries can be evicted unchecked.
            state.acked.remove(&(sender, number));
        }
    }

    /// Ends the audit at `head`. Events that were acknowledged or seen but are not in the history are lost.
    pub(crate) fn finish_audit(&mut self, room: u32, head: u64) {
        let state = &mut self.rooms[room as usize];
        let seen = state.base + state.entries.len() as u64;
        for seq in head + 1..=seen {
            if let Some(entry) = state.entry(seq) {
                let description = format!("{} was seen at seq {seq}, and the history ends at {head}", entry.name());
                self.violations.add(ViolationKind::Lost, state.room, Some(seq), description);
            }
        }
        let mut lost: Vec<_> = state.acked.drain().collect();
        lost.sort_unstable();
        for ((sender, number), seq) in lost {
            let description = format!("message {number} of user {sender} was acknowledged at seq {seq} and is not in the history");
            self.violations.add(ViolationKind::Lost, state.room, Some(seq), description);
        }
    }
}

impl RoomLedger {
    fn entry(&self, seq: u64) -> Option<LedgerEntry> {
        let index = seq.checked_sub(self.base + 1)?;
        *self.entries.get(index as usize)?
    }

    fn check_marker(&mut self, room: u32, marker: Marker, seq: u64, violations: &mut Violations) {
        let Marker { sender, number, .. } = marker;
        if marker.room != room {
            let description = format!("message {number} of user {sender} was sent to room {} but appears here at seq {seq}", marker.room);
            return violations.add(ViolationKind::Wrong, self.room, Some(seq), description);
        }
        match self.acked.remove(&(sender, number)) {
            Some(acked) if acked != seq => {
                let description = format!("message {number} of user {sender} was acknowledged at seq {acked} but appears at seq {seq}");
                violations.add(ViolationKind::Wrong, self.room, Some(seq), description);
            }
            _ => {}
        }
        if self.refused.contains(&(sender, number)) {
            let description = format!("message {number} of user {sender} was refused but appears at seq {seq}");
            violations.add(ViolationKind::Wrong, self.room, Some(seq), description);
        }
        let highest = self.highest.entry(sender).or_default();
        if number > *highest {
            let between = (*highest + 1..number).map(|number| (sender, number)).filter(|it| !self.refused.contains(it));
            self.missing.extend(between);
            *highest = number;
        } else if self.missing.remove(&(sender, number)) {
            let description = format!("message {number} of user {sender} appears at seq {seq}, after that user's message {highest}");
            violations.add(ViolationKind::Reordered, self.room, Some(seq), description);
        } else {
            let description = format!("message {number} of user {sender} is duplicated at seq {seq}");
            violations.add(ViolationKind::Duplicated, self.room, Some(seq), description);
        }
    }
}

fn text_of(event: &Event) -> Option<&str> {
    match &event.body {
        EventBody::Message(message) => Some(&message.text),
        EventBody::Edit { text, .. } => Some(text),
        _ => None,
    }
}

impl LedgerEntry {
    fn of(event: &Event) -> Self {
        let marker = text_of(event).and_then(Marker::parse);
        let is_message = matches!(event.body, EventBody::Message(_));
        Self { user: event.user, cmid: event.cmid, ordinal: event.ordinal, marker, is_message, hashes: [0; 2] }
    }

    /// If both events were seen in `format`, their bytes must be equal too.
    fn matches(&self, other: &Self, format: Option<Format>) -> bool {
        let contents = |it: &Self| (it.cmid, it.ordinal, it.marker);
        let bytes_differ = format.is_some_and(|format| {
            let own = self.hashes[format_index(format)];
            let other_hash = other.hashes[format_index(format)];
            own != 0 && own != other_hash
        });
        contents(self) == contents(other) && !bytes_differ
    }

    fn name(&self) -> String {
        match self.marker {
            Some(Marker { sender, number, .. }) => format!("message {number} of user {sender}"),
            None => format!("request {}", self.cmid),
        }
    }
}

#[cfg(test)]
#[path = "ledger_tests.rs"]
mod tests;
