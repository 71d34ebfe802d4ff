//! Rebuilds every slot's journal at startup: its ledger as the tables last saved it, and then the later blocks from the log. It verifies
//! all blocks above the watermarks, so that corruption is reported before any request is served.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

use schema::SlotId;
use schema::record::Watermark;

use super::slot::Slot;
use super::{LOG_RELEASED, Salvage};
use crate::Error;
use crate::embedded::commit::LOG_END;
use crate::embedded::layout::{self, StoredHead};
use crate::embedded::log::frame::Block;
use crate::embedded::log::{Location, recover};
use crate::embedded::mark::Marked;
use crate::embedded::open::{Tables, storage_error};
use crate::embedded::repair::ADVICE;
use crate::encryption::keyring::MasterKey;
use crate::ledger::{Ledger, Segment};

pub struct Loaded {
    pub(super) slots: BTreeMap<SlotId, Slot>,
    pub scan: recover::Scan,
}

impl Loaded {
    pub(crate) fn highest_epoch(&self) -> u64 {
        self.slots.values().map(|slot| slot.ledger.epoch()).max().unwrap_or(0)
    }
}

/// Repairs damage that loses nothing, and any damage if the operator has deleted the mark. Otherwise it changes nothing on disk.
pub fn load(folder: &Path, tables: &Tables, marked: Marked, master: Option<&MasterKey>) -> Result<Loaded, Error> {
    let damage = match examine(folder, tables, marked)? {
        Ok(loaded) => return Ok(loaded),
        Err(damage) => damage,
    };
    let salvage = Salvage::read(folder, tables, marked)?;
    if salvage.is_lossy() && !marked.is_absent {
        return Err(Error::Corrupt(format!("{damage}; {ADVICE}")));
    }
    salvage.apply(folder, tables, master, false)?.log(&damage);
    replay(folder, tables, marked)
}

/// Returns the journals, or a description of the first damage.
pub(crate) fn examine(folder: &Path, tables: &Tables, marked: Marked) -> Result<Result<Loaded, String>, Error> {
    let shown = folder.display();
    let group = tables.counter("group")?;
    if marked.tables > group {
        let acknowledged = marked.tables;
        return Ok(Err(format!("the data in {shown} ends at write {group}, but {acknowledged} were acknowledged")));
    }
    match replay(folder, tables, marked) {
        Ok(_) if marked.is_absent => Ok(Err(format!("the mark file in {shown} was deleted"))),
        Ok(loaded) => Ok(Ok(loaded)),
        Err(error @ (Error::Corrupt(_) | Error::MissingBlock { .. })) => Ok(Err(format!("the journal in {shown} is damaged: {error}"))),
        Err(error) => Err(error),
    }
}

fn replay(folder: &Path, tables: &Tables, marked: Marked) -> Result<Loaded, Error> {
    let mut replays = stored(tables)?;
    let acknowledged = marked.log.max(tables.counter(LOG_END)?);
    let scan = recover::scan(folder, tables.counter(LOG_RELEASED)?, acknowledged, |block, location| {
        replays.entry(block.slot).or_default().push(block, location)
    })?;
    if let Some(damage) = &scan.damage {
        return Err(Error::Corrupt(damage.clone()));
    }
    let mut slots = BTreeMap::new();
    for (id, Replay { slot, next }) in replays {
        if !slot.logged.is_empty() && next <= slot.ledger.head() {
            return Err(Error::MissingBlock { slot: id.0, block: next });
        }
        verify(tables, id, &slot)?;
        slots.insert(id, slot);
    }
    Ok(Loaded { slots, scan })
}

#[derive(Default)]
pub(super) struct Replay {
    pub slot: Slot,
    /// The log's blocks below this number were trimmed, moved to the tables, or already pushed.
    next: u64,
}

impl Replay {
    fn push(&mut self, block: &Block<'_>, location: Location) -> Result<(), Error> {
        let Slot { ledger, logged, .. } = &mut self.slot;
        if logged.is_empty() && block.number < self.next {
            return Ok(());
        }
        let expected = if logged.is_empty() { block.number.min(ledger.head() + 1) } else { self.next };
        if block.number != expected {
            return Err(Error::MissingBlock { slot: block.slot.0, block: expected });
        }
        if block.number > ledger.head() {
            let (epoch, batch, _) = layout::decode_block(block.key, block.value)?;
            ledger.replay(epoch, batch, block.opened_at);
        }
        logged.push_back(location);
        self.next = block.number + 1;
        Ok(())
    }
}

/// The journals as the tables alone describe them.
pub(super) fn stored(tables: &Tables) -> Result<BTreeMap<SlotId, Replay>, Error> {
    let reading = |error| storage_error("reading the journals' heads", error);
    let mut slots = BTreeMap::new();
    for row in tables.journal.prefix(layout::slots_prefix()) {
        let (key, value) = row.into_inner().map_err(reading)?;
        let id = layout::slot_of(&key).ok_or_else(|| Error::Corrupt("a journal has no slot".into()))?;
        slots.insert(id, stored_slot(tables, id, layout::decode_head(id, &key, &value)?)?);
    }
    Ok(slots)
}

/// Earlier releases saved the head only at a fence or trim, so the last block in the tables may be above it.
fn stored_slot(tables: &Tables, id: SlotId, stored: StoredHead) -> Result<Replay, Error> {
    let reading = |error| storage_error(&format!("reading slot {}'s journal", id.0), error);
    let mut segments = VecDeque::new();
    for row in tables.journal.prefix(layout::segments_prefix(id)) {
        let (key, value) = row.into_inner().map_err(reading)?;
        let first = layout::number_of(&key).ok_or_else(|| Error::Corrupt(format!("a segment of slot {} has no number", id.0)))?;
        segments.push_back(Segment { first, opened_at: layout::decode_number(&key, &value)? });
    }
    let mut head = stored.head;
    let mut last_batch = stored.last_batch;
    let mut last_stored = 0;
    if let Some(row) = tables.journal.prefix(layout::blocks_prefix(id)).next_back() {
        let (key, value) = row.into_inner().map_err(reading)?;
        last_stored = layout::number_of(&key).unwrap_or(0);
        // Damage to this block is reported by `verify`, unless history holds it.
        let intact = layout::decode_block(&key, &value).ok();
        if let Some((epoch, ..)) = intact.filter(|(epoch, ..)| *epoch > stored.epoch) {
            return Err(Error::Corrupt(format!("{} has epoch {epoch}, which was never fenced", layout::block_name(&key))));
        }
        if last_stored >= head {
            (head, last_batch) = (last_stored, intact.map(|(_, batch, _)| batch));
        }
    }
    let ledger = Ledger::load(stored.epoch, head, last_batch, segments);
    Ok(Replay { next: ledger.first_retained().max(last_stored + 1), slot: Slot { ledger, saved_head: head, logged: VecDeque::new() } })
}

/// The first block that is neither projected nor trimmed.
pub(super) fn first_needed(tables: &Tables, id: SlotId, ledger: &Ledger) -> Result<u64, Error> {
    let key = layout::record_key(&Watermark::key_of(id));
    let row = tables.records.get(&key).map_err(|error| storage_error("reading a watermark", error))?;
    let watermark = row.map_or(Ok(0), |row| layout::decode_cell(&key, &row).map(|cell| cell.stamp))?;
    Ok(ledger.first_retained().max(watermark + 1))
}

/// Checks that the tables have every needed block that is not in the log, intact.
fn verify(tables: &Tables, id: SlotId, slot: &Slot) -> Result<(), Error> {
    for number in first_needed(tables, id, &slot.ledger)?..slot.first_logged() {
        let key = layout::block_key(id, number);
        let value = tables.journal.get(key).map_err(|error| storage_error(&format!("reading block {number} of slot {}", id.0), error))?;
        layout::decode_block(&key, &value.ok_or(Error::MissingBlock { slot: id.0, block: number })?)?;
    }
    Ok(())
}
