//! The journals of all slots. Appends go to the log. Fences and trims go to the tables, which also hold the blocks that were written by an
//! earlier release, restored from a backup, or moved out of the log.
//!
//! Invariant: a group's log write precedes its commit to the tables, so the tables never refer to a block that a crash could lose.

mod holes;
mod load;
mod reclaim;
mod salvage;
mod slot;
mod thresholds;
mod view;

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use schema::SlotId;

use super::commit::{Batch, Committed, Committer};
use super::layout;
use super::log::Log;
use super::open::{Tables, unusable};
use crate::clock::now_ms;
use crate::{Append, Appended, Error, Fenced};
pub(crate) use load::examine;
pub use load::{Loaded, load};
pub(crate) use salvage::Salvage;
use slot::Slot;
use thresholds::TrimThresholds;
pub use view::Moment;

/// The counter that holds the last group whose log file is no longer needed.
const LOG_RELEASED: &str = "log released";
/// The counter that holds a group up to which the tables have every slot's head.
const CHECKPOINT: &str = "log checkpoint";

/// The writer holds the lock from a group's first decision to its commit, so other threads see only committed state.
pub struct Journals {
    state: Mutex<State>,
    thresholds: Arc<TrimThresholds>,
}

pub struct State {
    /// Set by the writer during a group. If it stays set, the group failed and memory is ahead of the disk.
    pub is_uncommitted: bool,
    tables: Tables,
    slots: BTreeMap<SlotId, Slot>,
    log: Log,
    committer: Committer,
    thresholds: Arc<TrimThresholds>,
    /// A log file may have lost its last retained block.
    may_release: bool,
}

impl Journals {
    pub fn new(tables: Tables, loaded: Loaded, log: Log, committer: Committer) -> Self {
        let slots = loaded.slots;
        let thresholds = Arc::new(TrimThresholds::default());
        slots.iter().for_each(|(id, slot)| thresholds.update(*id, &slot.ledger));
        let state = State { is_uncommitted: false, tables, slots, log, committer, thresholds: thresholds.clone(), may_release: true };
        Self { state: Mutex::new(state), thresholds }
    }

    /// Blocks while a group is being written.
    pub fn lock(&self) -> Result<MutexGuard<'_, State>, Error> {
        let state = self.state.lock();
        if state.is_uncommitted { Err(unusable("an earlier write failed; check the disk and restart".into())) } else { Ok(state) }
    }

    /// Does not wait for the writer.
    pub(crate) fn may_trim(&self, slot: SlotId, upto: u64) -> bool {
        self.thresholds.may_drop(slot, upto, now_ms())
    }
}

impl State {
    pub fn fence(&mut self, batch: &mut Batch, id: SlotId, epoch: u64) -> Fenced {
        let slot = self.slots.entry(id).or_default();
        let before = slot.ledger.epoch();
        let fenced = slot.ledger.fence(epoch);
        if slot.ledger.epoch() != before {
            slot.save(id).for_each(|(key, value)| batch.rows.insert(&self.tables.journal, key, value));
            batch.needs_sync = true;
        }
        fenced
    }

    /// After `Applied`, the caller must call [`Self::write_log`] before the next [`Self::commit`].
    pub fn append(&mut self, append: &Append, now_ms: u64) -> Appended {
        let slot = self.slots.entry(append.slot).or_default();
        let entry = match slot.ledger.append(append, now_ms) {
            Ok(entry) => entry,
            Err(moved) => return moved,
        };
        slot.logged.push_back(self.log.add(append, entry));
        debug_assert!(slot.first_logged() >= slot.ledger.first_retained(), "only retained blocks count as logged");
        if entry.opens.is_some() {
            self.thresholds.update(append.slot, &slot.ledger);
        }
        Appended::Applied
    }

    pub fn trim(&mut self, batch: &mut Batch, id: SlotId, upto: u64, now_ms: u64) {
        let Some(slot) = self.slots.get_mut(&id) else { return };
        let Some(trimmed) = slot.ledger.trim(upto, now_ms) else { return };
        let journal = &self.tables.journal;
        let first_logged = slot.first_logged();
        let end = trimmed.blocks.end() + 1;
        for first in trimmed.segments.into_iter().filter(|first| *first <= slot.saved_head) {
            batch.rows.remove(journal, layout::segment_key(id, first));
        }
        for number in *trimmed.blocks.start()..end.min(first_logged) {
            batch.rows.remove(journal, layout::block_key(id, number));
        }
        slot.logged.drain(..end.saturating_sub(first_logged) as usize);
        slot.save(id).for_each(|(key, value)| batch.rows.insert(journal, key, value));
        batch.needs_sync = true;
        self.thresholds.update(id, &slot.ledger);
        self.may_release = true;
    }

    /// Saves the heads that have changed. A batch that raises a watermark must do so, after [`Self::write_log`]: damage to a projected
    /// block is then always below the checkpoint, where a start can prove that it is harmless.
    pub fn checkpoint(&mut self, batch: &mut Batch) {
        for (id, slot) in self.slots.iter_mut().filter(|(_, slot)| slot.saved_head != slot.ledger.head()) {
            slot.save(*id).for_each(|(key, value)| batch.rows.insert(&self.tables.journal, key, value));
        }
        self.tables.set_counter(&mut batch.rows, CHECKPOINT, self.log.last_group());
        self.committer.add_log_end(batch);
    }

    /// Makes the applied appends durable. Returns the bytes by which the log grew.
    pub fn write_log(&mut self) -> Result<usize, Error> {
        let growth = self.log.write()?;
        self.committer.mark_log(self.log.last_group())?;
        Ok(growth)
    }

    pub fn commit(&mut self, batch: Batch) -> Result<Committed, Error> {
        self.committer.commit(batch)
    }
}
