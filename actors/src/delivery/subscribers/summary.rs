//! Pure. What a viewer of level 5 needs from anywhere in an open room's history: its pins and the totals of its reactions.
//!
//! Whatever is missing is read while events keep arriving (`loads.rs`). Those events are recorded, and applied to the result of the read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::snapshot::ViewerEntry;
use schema::viewer::Author;
use schema::{Event, EventBody};

use super::totals::Totals;
use crate::history::apply_edit;
use crate::journal::weight;

/// Beyond these limits, viewers get only the pins of the newest messages.
pub(crate) const PINS_MAX: usize = 50;
const PINS_BYTES_MAX: usize = 128 * 1024;
/// A read is repeated if more events than this arrive during it.
const RECORDED_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub struct Summary {
    pub totals: Totals,
    /// `None` until the message is read.
    pins: BTreeMap<u64, Option<Pin>>,
    /// The messages whose totals a page waits for.
    requested: BTreeSet<u64>,
    /// The events since the running read began.
    recorded: Option<Vec<Arc<Event>>>,
}

#[derive(Clone, Debug)]
pub struct Pin {
    pub message: ViewerEntry,
    pub author: Option<Author>,
}

/// The seqs of the messages to read.
#[derive(Debug, Default)]
pub struct Wanted {
    pub totals: BTreeSet<u64>,
    pub pins: Vec<u64>,
}

#[derive(Debug)]
pub struct Loaded {
    pub totals: Totals,
    /// It lacks deleted messages.
    pub pins: Vec<Pin>,
}

impl Summary {
    /// `loaded` must cover every message from `floor` on.
    pub fn new(loaded: Loaded, floor: u64) -> Self {
        let pins = loaded.pins.into_iter().map(|pin| (pin.message.event.seq, Some(pin))).collect();
        Self { totals: loaded.totals.with_floor(floor), pins, ..Self::default() }
    }

    pub fn apply(&mut self, event: &Arc<Event>) {
        self.recorded.take_if(|recorded| recorded.len() >= RECORDED_MAX);
        if let Some(recorded) = &mut self.recorded {
            recorded.push(event.clone());
        }
        self.totals.apply(event);
        match event.body {
            EventBody::Pin { target, on: true } => {
                self.pins.entry(target).or_default();
                if self.pins.len() > PINS_MAX {
                    self.pins.pop_first();
                }
            }
            EventBody::Pin { target, on: false } | EventBody::Delete { target, .. } => _ = self.pins.remove(&target),
            EventBody::HistoryDropped { through, .. } => self.pins.retain(|seq, _| *seq > through),
            EventBody::Edit { target, .. } | EventBody::EditCustom { target, .. } => {
                if let Some(Some(pin)) = self.pins.get_mut(&target) {
                    apply_edit(&mut pin.message, event);
                }
            }
            _ => {}
        }
    }

    /// Oldest first.
    pub fn pins(&self) -> Vec<&Pin> {
        let mut bytes = 0;
        let fits = |pin: &&Pin| {
            bytes += weight(&pin.message.event);
            bytes <= PINS_BYTES_MAX
        };
        let mut pins: Vec<&Pin> = self.pins.values().rev().flatten().take_while(fits).collect();
        pins.reverse();
        pins
    }

    /// The messages that may have reactions and that a snapshot covers: those from `from` on, and the pinned ones.
    pub fn covered(&self, from: u64) -> BTreeSet<u64> {
        self.totals.seqs_from(from).chain(self.pins().into_iter().map(|pin| pin.message.event.seq)).collect()
    }

    /// Returns whether the totals of all these messages are known. If not, the next read includes them.
    pub fn request(&mut self, messages: &BTreeSet<u64>) -> bool {
        messages.iter().for_each(|seq| self.totals.touch(*seq));
        let unknown: Vec<u64> = messages.iter().copied().filter(|seq| !self.totals.is_known(*seq)).collect();
        self.requested.extend(&unknown);
        unknown.is_empty()
    }

    /// Frees the totals of older messages if there are too many. `from` is the oldest message that a snapshot can hold.
    pub fn evict(&mut self, from: u64) {
        self.totals.evict(|seq| seq >= from || self.pins.contains_key(&seq));
    }

    /// Returns what must be read, if anything. Only one read may run at a time, and `end_read` must follow it.
    pub fn begin_read(&mut self) -> Option<Wanted> {
        let pins: Vec<u64> = self.pins.iter().filter(|(_, pin)| pin.is_none()).map(|(seq, _)| *seq).collect();
        let needed = std::mem::take(&mut self.requested).into_iter().chain(self.totals.missing()).chain(pins.iter().copied());
        let totals: BTreeSet<u64> = needed.filter(|seq| !self.totals.is_known(*seq)).collect();
        if pins.is_empty() && totals.is_empty() {
            return None;
        }
        self.recorded = Some(Vec::new());
        Some(Wanted { totals, pins })
    }

    /// Returns the pins to announce. `loaded` is `None` if the read failed.
    pub(crate) fn end_read(&mut self, wanted: &Wanted, loaded: Option<Loaded>) -> Vec<Pin> {
        let (Some(recorded), Some(Loaded { mut totals, mut pins })) = (self.recorded.take(), loaded) else { return Vec::new() };
        for event in &recorded {
            totals.count(event);
            pins.iter_mut().for_each(|pin| apply_edit(&mut pin.message, event));
        }
        self.totals.merge(totals);
        let is_deleted = |seq: &u64| wanted.pins.contains(seq) && pins.iter().all(|pin| pin.message.event.seq != *seq);
        self.pins.retain(|seq, _| !is_deleted(seq));
        // The totals of a message that was unpinned for a moment may have been evicted. It is then read again.
        pins.retain(|pin| self.pins.contains_key(&pin.message.event.seq) && self.totals.is_known(pin.message.event.seq));
        self.pins.extend(pins.iter().map(|pin| (pin.message.event.seq, Some(pin.clone()))));
        pins
    }
}

#[cfg(test)]
mod tests {
    use schema::event::Message;
    use schema::{Cmid, RoomId, UserId};

    use super::*;

    fn event(seq: u64, body: EventBody) -> Arc<Event> {
        Arc::new(Event { room: RoomId::default(), seq, ordinal: 1, at: seq, user: UserId::default(), cmid: Cmid::default(), body })
    }

    fn read(wanted: &Wanted) -> Option<Loaded> {
        let message = |seq| Event::clone(&event(seq, EventBody::Message(Message::default())));
        let pin = |seq: &u64| Pin { message: ViewerEntry { event: message(*seq), edited_at: None }, author: None };
        Some(Loaded { totals: Totals::of(&wanted.totals), pins: wanted.pins.iter().map(pin).collect() })
    }

    fn summary_with_pins(targets: std::ops::RangeInclusive<u64>) -> Summary {
        let mut summary = Summary::new(read(&Wanted::default()).unwrap(), 100);
        targets.for_each(|target| summary.apply(&event(100 + target, EventBody::Pin { target, on: true })));
        summary
    }

    #[test]
    fn events_during_a_read_apply_to_its_result() {
        let mut summary = summary_with_pins(1..=3);
        let wanted = summary.begin_read().unwrap();
        summary.apply(&event(200, EventBody::Edit { target: 1, text: "edited".into(), silent: false }));
        summary.apply(&event(201, EventBody::React { target: 1, emoji: "👍".into(), on: true }));
        summary.apply(&event(202, EventBody::Delete { target: 2, reason: None }));
        summary.apply(&event(203, EventBody::Pin { target: 3, on: false }));
        let pins = summary.end_read(&wanted, read(&wanted));
        assert_eq!(pins.iter().map(|pin| (pin.message.event.seq, pin.message.edited_at)).collect::<Vec<_>>(), [(1, Some(200))]);
        assert_eq!(summary.totals.get(1).counts[0].count, 1);
        assert!(summary.begin_read().is_none());
        summary.apply(&event(204, EventBody::HistoryDropped { after: 0, through: 1, ordinal: 1 }));
        assert!(summary.pins().is_empty() && summary.totals.get(1).counts.is_empty());
    }

    #[test]
    fn read_is_repeated_after_a_failure_or_too_many_events_and_pins_are_limited() {
        let mut summary = summary_with_pins(1..=PINS_MAX as u64 + 1);
        let wanted = summary.begin_read().unwrap();
        assert!(summary.end_read(&wanted, None).is_empty());
        let wanted = summary.begin_read().unwrap();
        (0..=RECORDED_MAX).for_each(|_| summary.apply(&event(200, EventBody::Erased)));
        assert!(summary.end_read(&wanted, read(&wanted)).is_empty());
        let wanted = summary.begin_read().unwrap();
        assert_eq!(summary.end_read(&wanted, read(&wanted)).len(), PINS_MAX);
        assert_eq!(summary.pins()[0].message.event.seq, 2);
    }
}
