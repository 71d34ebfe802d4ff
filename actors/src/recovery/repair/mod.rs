//! Repairs one room: closes the gaps in its history, and restores the rows that describe its members and settings. A running owner and
//! `resume` both use it.
//!
//! A missing event is taken from a copy if one exists (`copies`). Otherwise it is lost and gets a placeholder, which repeats the event's
//! effect if other rows reveal it (`effects`).
//!
//! Invariant: no write replaces a readable event or a newer row, so a repair can be repeated, and can overlap with projection.

mod copies;
mod effects;
mod scan;
mod state;
mod stored;
mod write;

use std::collections::{BTreeMap, BTreeSet};

use schema::record::{RoomHead, Table};
use schema::{Cmid, Event, EventBody, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::recovery::{LostEvents, Position};
use store::{Error, Journal, Write};
use uuid::{Builder, Uuid, Version};

use crate::projector::write_all;
use copies::Copies;
use effects::Effects;
use scan::{Gap, Scan};
pub(super) use state::State;
pub(crate) use stored::StoredRoom;
pub(super) use stored::{PAGE_ROWS, next_page, read_each};

/// What a repair did, or would do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepairReport {
    /// Missing events of which a copy was found.
    pub recovered_events: u64,
    pub lost_events: Vec<LostEvents>,
    /// Missing or outdated rows other than events.
    pub restored_rows: u64,
    /// A lost event changed the members, and no row shows for certain how.
    pub has_uncertain_members: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct Repair<'a> {
    pub room: StoredRoom<'a>,
    /// Events after this one are left alone.
    pub end: Position,
    /// Marks the placeholders, so that a second attempt with the same ID also reports those of the first.
    pub id: Uuid,
    /// `None` if all of it is in history already.
    pub journal: Option<&'a dyn Journal>,
    /// A user who may belong to the room. It helps to find the users of a direct room.
    pub known_user: Option<UserId>,
    pub keeps_edit_history: bool,
    pub is_dry_run: bool,
    /// Receives the seq up to which history has been read.
    pub on_progress: &'a (dyn Fn(u64) + Sync),
}

impl Repair<'_> {
    /// Also returns the room's state at `end`. The caller must make the writes durable.
    pub async fn run(self) -> Result<(RepairReport, State), Error> {
        let room = self.room;
        let mut scan = Scan::read(self).await?;
        let copies = Copies::find(self, &scan).await?;
        copies.events.values().for_each(|event| scan.add(event));
        let mut lost: BTreeSet<u64> = scan.gaps.iter().flat_map(Gap::seqs).filter(|seq| !copies.events.contains_key(seq)).collect();
        let Some(effects) = Effects::find(self, &scan, &lost).await? else {
            return Ok((RepairReport { lost_events: ranges(room.id, &lost), ..RepairReport::default() }, State::default()));
        };
        let replacements: Vec<Event> = scan.gaps.iter().flat_map(|gap| self.fill(gap, &copies.events, &effects.bodies)).collect();
        replacements.iter().for_each(|event| scan.add(event));

        let mut rows = scan.state.rows_without(room.id, &effects.uncertain_members);
        let Position { seq: head, ordinal, at } = scan.last;
        rows.push(Write::put(&RoomHead { slot: room.slot, room: room.id, head, ordinal, at, sent_at: None }, head));
        let outdated = room.outdated(rows).await?;
        // A reader may be about to store a summary of the damaged rows.
        let changes_originals = outdated.iter().any(|write| write.key.table != Table::RoomHeads);
        let mut restored_rows = (outdated.len() + scan.short_chunks.len()) as u64;
        if !self.is_dry_run {
            for LostEvents { first, last, .. } in ranges(room.id, &lost) {
                tracing::warn!(room = %room.id, first, last, "replacing lost events");
            }
            lost.extend(write::events(self, &replacements, scan.floor).await?);
            write::chunks(room, &scan.short_chunks, scan.floor).await?;
            write_all(room.records, scan.author_spans.iter().map(|span| Write::put(span, 1)).collect()).await?;
            write_all(room.records, outdated).await?;
        }
        let has_wrong_summary = !changes_originals && room.has_wrong_summary(head).await?;
        restored_rows += u64::from(has_wrong_summary);
        if !self.is_dry_run && (changes_originals || has_wrong_summary) {
            room.delete_summary(head).await?;
        }
        lost.extend(&scan.own_placeholders);
        let report = RepairReport {
            recovered_events: copies.events.keys().filter(|seq| !lost.contains(seq)).count() as u64,
            lost_events: ranges(room.id, &lost),
            restored_rows,
            has_uncertain_members: effects.has_inferred_removals
                || effects.member_changes.iter().any(|row| lost.contains(&row.stamp) && scan.state.is_behind(row)),
        };
        Ok((report, scan.state))
    }

    pub(super) fn placeholder_cmid(self, seq: u64) -> Cmid {
        Cmid(Builder::from_u128(self.id.as_u128() ^ u128::from(seq)).with_version(Version::SortRand).into_uuid())
    }

    fn fill(self, gap: &Gap, copies: &BTreeMap<u64, Event>, effects: &BTreeMap<u64, EventBody>) -> Vec<Event> {
        let mut position = gap.before;
        let mut events = Vec::new();
        for seq in gap.seqs() {
            let next = copies.range(seq..gap.next.seq).next().map_or(&gap.next, |(_, copy)| copy);
            let event = if next.seq == seq { next.clone() } else { self.placeholder(position, next, effects.get(&seq)) };
            position = Position::from(&event);
            events.push(event);
        }
        events
    }

    fn placeholder(self, before: Position, next: &Event, effect: Option<&EventBody>) -> Event {
        let mut event = before.replace_next(std::slice::from_ref(next), &[], &mut Vec::new());
        event.cmid = self.placeholder_cmid(event.seq);
        if let Some(body) = effect {
            event.body = body.clone();
            event.ordinal = before.ordinal;
        }
        event
    }
}

fn ranges(room: RoomId, seqs: &BTreeSet<u64>) -> Vec<LostEvents> {
    let mut ranges: Vec<LostEvents> = Vec::new();
    for &seq in seqs {
        match ranges.last_mut() {
            Some(range) if range.last + 1 == seq => range.last = seq,
            _ => ranges.push(LostEvents { room, first: seq, last: seq }),
        }
    }
    ranges
}
