//! Observes every store operation and acknowledgement, and checks the invariants as they happen. The simulated system does not consult it,
//! except that clients learn room heads from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cluster::{NodeId, Table};
use schema::block::Block;
use schema::record::Key;
use schema::{Cmid, Event, RoomId, SlotId};

use crate::sim::invariants::{self, Check, Violation};

#[derive(Default)]
pub struct Oracle {
    pub slots: BTreeMap<SlotId, Journaled>,
    /// By seq, from 1.
    pub rooms: BTreeMap<RoomId, Vec<Arc<Event>>>,
    pub cmids: BTreeMap<(RoomId, Cmid), u64>,
    pub acks: BTreeMap<(RoomId, Cmid), u64>,
    /// The highest acknowledged seq, which any client may know.
    pub acked_heads: BTreeMap<RoomId, u64>,
    /// Erased history rows. A power cut may restore those erased since the last sync.
    pub erased: BTreeSet<Key>,
    pub erased_unsynced: BTreeSet<Key>,
    /// Cluster only: the owner of each slot and grant, and the tables that nodes acted on, by version.
    pub grants: BTreeMap<(SlotId, u64), NodeId>,
    pub tables: BTreeMap<u64, Table>,
    /// The cmids that clients have generated.
    pub requested: BTreeSet<Cmid>,
    pub violation: Option<Violation>,
}

#[derive(Default)]
pub struct Journaled {
    /// (epoch, events), block 1 first.
    pub blocks: Vec<(u64, Vec<Arc<Event>>)>,
    /// The highest epoch that fenced the slot.
    pub fenced: u64,
    pub watermark: u64,
    pub trimmed: u64,
}

impl Oracle {
    pub fn record(&mut self, check: Check) {
        if let Err(violation) = check {
            self.violation.get_or_insert(violation);
        }
    }

    pub fn on_appended(&mut self, slot: SlotId, epoch: u64, block: &[u8]) {
        let events: Vec<Arc<Event>> = Block::decode(block).expect("a block that was encoded").events.into_iter().map(Arc::new).collect();
        let check = invariants::fences::check(self, slot, epoch);
        self.record(check);
        for event in &events {
            self.add_event(event.clone());
        }
        self.slots.entry(slot).or_default().blocks.push((epoch, events));
    }

    fn add_event(&mut self, event: Arc<Event>) {
        let check = invariants::cmid_once::check(self, &event)
            .and_then(|()| invariants::seqs::check(self, &event))
            .and_then(|()| invariants::phantoms::check(self, &event));
        self.record(check);
        self.cmids.insert((event.room, event.cmid), event.seq);
        self.rooms.entry(event.room).or_default().push(event);
    }

    /// A buggy store overwrote this block.
    pub fn on_overwritten(&mut self, slot: SlotId, number: u64, epoch: u64, block: &[u8]) {
        let events = Block::decode(block).expect("a block that was encoded").events.into_iter().map(Arc::new).collect();
        self.slots.entry(slot).or_default().blocks[number as usize - 1] = (epoch, events);
        self.rooms.clear();
        self.cmids.clear();
        let all: Vec<_> = self.slots.values().flat_map(|slot| slot.blocks.iter().flat_map(|(_, events)| events.clone())).collect();
        all.into_iter().for_each(|event| self.add_event(event));
        let check = self.acks.iter().try_for_each(|((room, cmid), seq)| invariants::acked::check(self, *room, *cmid, *seq));
        self.record(check);
    }

    pub fn on_acked(&mut self, room: RoomId, cmid: Cmid, seq: u64) {
        let check = invariants::acked::check(self, room, cmid, seq);
        self.record(check);
        self.acks.insert((room, cmid), seq);
        let head = self.acked_heads.entry(room).or_default();
        *head = seq.max(*head);
    }

    pub fn event(&self, room: RoomId, seq: u64) -> Option<&Arc<Event>> {
        self.rooms.get(&room)?.get(usize::try_from(seq.checked_sub(1)?).ok()?)
    }
    pub fn head(&self, room: RoomId) -> u64 {
        self.rooms.get(&room).map_or(0, |events| events.len() as u64)
    }
}
