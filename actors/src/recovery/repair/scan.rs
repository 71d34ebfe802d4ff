//! Reads a room's whole history, to find its gaps and the state that the surviving events produce.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use schema::limits::CREATE_MEMBERS_MAX;
use schema::record::{AuthorSpan, DroppedEvents, ERASURE_STAMP};
use schema::{Cmid, Event, EventBody, UserId};
use store::recovery::Position;
use store::{Error, RecordsExt};

use super::{Repair, State};
use crate::clock::now_ms;
use crate::history::erased;
use crate::projector::author_spans;

/// The missing events between two others.
pub struct Gap {
    pub before: Position,
    pub next: Event,
}

impl Gap {
    pub fn seqs(&self) -> Range<u64> {
        self.before.seq + 1..self.next.seq
    }
}

#[derive(Default)]
pub struct Scan {
    pub floor: u64,
    /// In ascending order.
    pub gaps: Vec<Gap>,
    /// The descriptions of dropped events that end before the floor.
    pub short_chunks: Vec<DroppedEvents>,
    pub state: State,
    pub author_spans: BTreeSet<AuthorSpan>,
    /// One event of each of the first authors.
    pub first_authors: Vec<Event>,
    /// The targets of missing deletions, by the deletion's seq. An erased message's stamp names that seq.
    pub deletions: BTreeMap<u64, u64>,
    /// The seqs that an earlier attempt of this repair filled.
    pub own_placeholders: Vec<u64>,
    /// The last event that any earlier repair may have filled. Retention has purged those below the floor.
    pub last_placeholder: u64,
    pub last: Position,
}

impl Scan {
    /// Purged rows look like gaps, so the scan is repeated if the floor turns out to be higher.
    pub async fn read(repair: Repair<'_>) -> Result<Self, Error> {
        let mut floor = repair.room.floor().await?;
        loop {
            let scan = Self::read_with_floor(repair, floor).await?;
            floor = repair.room.floor().await?.max(scan.state.floor(repair.room.id));
            if floor <= scan.floor {
                return Ok(scan);
            }
        }
    }

    pub fn is_missing(&self, seq: u64) -> bool {
        let index = self.gaps.partition_point(|gap| gap.next.seq <= seq);
        self.gaps.get(index).is_some_and(|gap| gap.seqs().contains(&seq))
    }

    /// Takes note of an event, in any order.
    pub fn add(&mut self, event: &Event) {
        self.state.apply(event);
        for span in author_spans(event) {
            self.author_spans.insert(span.bucket_start());
            self.author_spans.extend((event.seq > self.floor).then_some(span));
        }
        if event.seq > self.last.seq {
            self.last = Position::from(event);
        }
    }

    async fn read_with_floor(repair: Repair<'_>, floor: u64) -> Result<Self, Error> {
        let Repair { room, end, .. } = repair;
        let mut scan = Self { floor, last_placeholder: floor, ..Self::default() };
        for chunk in 0..end.seq.div_ceil(DroppedEvents::EVENTS) {
            let first = chunk * DroppedEvents::EVENTS + 1;
            let last = end.seq.min((chunk + 1) * DroppedEvents::EVENTS);
            let mut events = BTreeMap::new();
            if first <= floor {
                let stored = room.records.fetch::<DroppedEvents>(DroppedEvents::key_of(room.id, chunk)).await?;
                let dropped = stored.map_or(DroppedEvents { room: room.id, chunk, ..DroppedEvents::default() }, |(row, _)| row);
                let count = (floor.min(last) + 1 - first) as usize;
                events.extend(dropped.placeholders().take(count).filter_map(|(seq, event)| Some((seq, event?))));
                scan.short_chunks.extend((dropped.codes.len() < count).then_some(dropped));
            }
            let mut stamps = BTreeMap::new();
            for (event, stamp) in room.events(first, last).await? {
                if event.user == UserId::SYSTEM {
                    scan.own_placeholders.extend((event.cmid == repair.placeholder_cmid(event.seq)).then_some(event.seq));
                    if event.body == EventBody::Erased {
                        scan.last_placeholder = event.seq.max(floor);
                    }
                }
                stamps.insert(event.seq, stamp);
                events.insert(event.seq, event);
            }
            for (seq, event) in &events {
                scan.push(event, stamps.get(seq).copied().unwrap_or_default());
            }
            (repair.on_progress)(last);
        }
        if scan.last.seq < end.seq {
            let at = if end.at == 0 { now_ms() } else { end.at + 1 };
            let body = EventBody::Erased;
            let next =
                Event { room: room.id, seq: end.seq + 1, ordinal: end.ordinal, at, user: UserId::SYSTEM, cmid: Cmid::default(), body };
            scan.gaps.push(Gap { before: scan.last, next });
        }
        Ok(scan)
    }

    fn push(&mut self, event: &Event, stamp: u64) {
        debug_assert!(event.seq > self.last.seq, "history is read in order");
        if event.seq > self.last.seq + 1 {
            self.gaps.push(Gap { before: self.last, next: event.clone() });
        } else if event.body == EventBody::Erased && event.ordinal > self.last.ordinal && stamp > ERASURE_STAMP {
            self.deletions.insert(stamp - ERASURE_STAMP, event.seq);
        }
        self.deletions.remove(&event.seq);
        let wants_authors = self.is_missing(1) && self.first_authors.len() < CREATE_MEMBERS_MAX;
        if wants_authors && self.first_authors.iter().all(|known| known.user != event.user) {
            self.first_authors.push(erased(event));
        }
        self.add(event);
    }
}
