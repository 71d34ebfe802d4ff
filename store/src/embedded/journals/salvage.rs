//! The last resort for a damaged log. Each slot keeps the readable blocks that follow its watermark without a gap, in the tables, and the
//! whole log is released. No head falls below its watermark, where new blocks would count as already projected.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::Path;

use fjall::{OwnedWriteBatch, PersistMode};
use schema::SlotId;

use super::LOG_RELEASED;
use super::load::{first_needed, stored};
use super::slot::Slot;
use crate::Error;
use crate::clock::now_ms;
use crate::embedded::commit::LOG_END;
use crate::embedded::layout;
use crate::embedded::log::{self, frame};
use crate::embedded::open::{Tables, storage_error};
use crate::ledger::{Ledger, Segment};

/// What is left of one slot's journal.
struct Remains {
    epoch: u64,
    first_needed: u64,
    /// Values by block number, from `first_needed` on.
    blocks: BTreeMap<u64, Vec<u8>>,
}

impl Remains {
    fn new(tables: &Tables, id: SlotId, ledger: &Ledger) -> Result<Self, Error> {
        Ok(Self { epoch: ledger.epoch(), first_needed: first_needed(tables, id, ledger)?, blocks: BTreeMap::new() })
    }

    fn add(&mut self, key: &[u8], value: &[u8]) {
        if let (Some(number), Ok((epoch, ..))) = (layout::number_of(key), layout::decode_block(key, value)) {
            self.epoch = self.epoch.max(epoch);
            self.blocks.extend((number >= self.first_needed).then(|| (number, value.to_vec())));
        }
    }
}

/// Commits one batch, so a crash changes everything or nothing.
pub fn salvage(folder: &Path, tables: &Tables) -> Result<(), Error> {
    let mut slots = BTreeMap::new();
    for (id, replay) in stored(tables)? {
        slots.insert(id, Remains::new(tables, id, &replay.slot.ledger)?);
    }
    let mut last_group = tables.counter(LOG_END)?.max(tables.counter(LOG_RELEASED)?);
    for (first_group, path) in log::list(folder)? {
        last_group = last_group.max(first_group);
        let bytes = log::read_file(&path)?;
        for block in frame::groups(&bytes).take_while(frame::Group::is_intact).flat_map(|group| group.blocks()) {
            let remains = match slots.entry(block.slot) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(Remains::new(tables, block.slot, &Ledger::default())?),
            };
            remains.add(block.key, block.value);
        }
    }
    let mut batch = tables.db.batch().durability(Some(PersistMode::SyncAll));
    for (id, remains) in slots {
        rewrite(tables, &mut batch, id, remains)?;
    }
    tables.set_counter(&mut batch, LOG_RELEASED, last_group);
    batch.commit().map_err(failed)
}

/// Replaces all of the slot's rows. Within a batch, the last write to a key wins.
fn rewrite(tables: &Tables, batch: &mut OwnedWriteBatch, id: SlotId, mut remains: Remains) -> Result<(), Error> {
    for row in tables.journal.prefix(layout::segments_prefix(id)) {
        batch.remove(&tables.journal, row.key().map_err(failed)?);
    }
    for row in tables.journal.prefix(layout::blocks_prefix(id)) {
        let (key, value) = row.into_inner().map_err(failed)?;
        remains.add(&key, &value);
        batch.remove(&tables.journal, key);
    }
    let (first, mut head, mut last_batch) = (remains.first_needed, remains.first_needed - 1, None);
    while let Some(value) = remains.blocks.remove(&(head + 1)) {
        head += 1;
        let key = layout::block_key(id, head);
        last_batch = Some(layout::decode_block(&key, &value)?.1);
        batch.insert(&tables.journal, key, value);
    }
    let segments = (head >= first).then(|| Segment { first, opened_at: now_ms() }).into_iter().collect();
    let slot = Slot { ledger: Ledger::load(remains.epoch, head, last_batch, segments), ..Slot::default() };
    slot.ledger_rows(id, 0).for_each(|(key, value)| batch.insert(&tables.journal, key, value));
    Ok(())
}

fn failed(error: fjall::Error) -> Error {
    storage_error("salvaging the journal", error)
}
