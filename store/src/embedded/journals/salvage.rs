//! Repairs the journals after damage. Each slot keeps all intact blocks above its watermark, in the tables, and the whole log is released.
//!
//! The tables know every slot's head as of the checkpoint, so the blocks that are missing up to there are known exactly. If the watermarks
//! cover them and all later groups are complete, nothing is lost.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use fjall::{OwnedWriteBatch, PersistMode};
use schema::SlotId;
use uuid::Uuid;

use super::holes::Holes;
use super::load::{first_needed, stored};
use super::slot::Slot;
use super::{CHECKPOINT, LOG_RELEASED};
use crate::Error;
use crate::clock::now_ms;
use crate::embedded::commit::LOG_END;
use crate::embedded::mark::Marked;
use crate::embedded::open::{Tables, storage_error};
use crate::embedded::repair::{self, Repair};
use crate::embedded::{layout, log};
use crate::encryption::keyring::MasterKey;
use crate::ledger::{Ledger, Segment};

/// A block's batch ID and content.
pub(super) type Content = (Uuid, Bytes);

/// What is left of one slot's journal.
struct Remains {
    epoch: u64,
    first_needed: u64,
    /// The highest block that is known to have existed.
    head: u64,
    /// By block number, from `first_needed` on.
    blocks: BTreeMap<u64, Content>,
    /// The content of needed blocks that fail their checksum.
    damaged: Vec<Bytes>,
}

impl Remains {
    fn new(tables: &Tables, id: SlotId, ledger: &Ledger) -> Result<Self, Error> {
        let first_needed = first_needed(tables, id, ledger)?;
        let head = ledger.head().max(first_needed - 1);
        Ok(Self { epoch: ledger.epoch(), first_needed, head, blocks: BTreeMap::new(), damaged: Vec::new() })
    }

    fn add(&mut self, key: &[u8], value: &[u8]) {
        let Some(number) = layout::number_of(key).filter(|number| *number >= self.first_needed) else { return };
        match layout::decode_block(key, value) {
            Ok((epoch, batch, block)) => {
                self.epoch = self.epoch.max(epoch);
                self.head = self.head.max(number);
                self.blocks.entry(number).or_insert_with(|| (batch, Bytes::copy_from_slice(block)));
            }
            Err(_) => self.damaged.extend(value.get(layout::BLOCK_HEAD_BYTES..).map(Bytes::copy_from_slice)),
        }
    }

    fn missing_blocks(&self) -> u64 {
        self.head + 1 - self.first_needed - self.blocks.len() as u64
    }

    /// Whether an intact block follows a missing one.
    fn has_hole(&self) -> bool {
        self.blocks.keys().zip(self.first_needed..).any(|(number, expected)| *number != expected)
    }
}

pub(crate) struct Salvage {
    slots: BTreeMap<SlotId, Remains>,
    /// No group or file of the log has a higher number.
    last_group: u64,
    files: Vec<PathBuf>,
    /// Acknowledged writes may be missing that left no trace.
    is_uncertain: bool,
}

impl Salvage {
    /// Changes nothing.
    pub fn read(folder: &Path, tables: &Tables, marked: Marked) -> Result<Self, Error> {
        let mut slots = BTreeMap::new();
        for (id, replay) in stored(tables)? {
            let mut remains = Remains::new(tables, id, &replay.slot.ledger)?;
            for row in tables.journal.prefix(layout::blocks_prefix(id)) {
                let (key, value) = row.into_inner().map_err(failed)?;
                remains.add(&key, &value);
            }
            slots.insert(id, remains);
        }
        let released = tables.counter(LOG_RELEASED)?;
        let last_group = marked.log.max(tables.counter(LOG_END)?).max(released);
        let is_uncertain = marked.is_absent || marked.tables > tables.counter("group")?;
        let mut salvage = Self { slots, last_group, files: Vec::new(), is_uncertain };
        salvage.read_log(folder, tables, released)?;
        Ok(salvage)
    }

    fn read_log(&mut self, folder: &Path, tables: &Tables, released: u64) -> Result<(), Error> {
        let mut complete = BTreeSet::new();
        let mut found = Vec::new();
        let mut last_file = 0;
        for (first_group, path) in log::list(folder)?.into_iter().filter(|(first_group, _)| *first_group > released) {
            let bytes = log::read_file(&path)?;
            let remains = log::remains::read(&bytes, first_group);
            for block in remains.intact.iter().chain(&remains.damaged) {
                let slot = match self.slots.entry(block.slot) {
                    Entry::Occupied(entry) => entry.into_mut(),
                    Entry::Vacant(entry) => entry.insert(Remains::new(tables, block.slot, &Ledger::default())?),
                };
                slot.add(block.key, block.value);
            }
            found.extend(remains.found.iter().map(|block| (block.slot, block.number, block.value.to_vec())));
            complete.extend(remains.complete_groups);
            self.files.extend((!bytes.is_empty()).then_some(path));
            last_file = first_group;
        }
        for (id, number, value) in found {
            if let Some(slot) = self.slots.get_mut(&id).filter(|slot| number <= slot.head) {
                slot.add(&layout::block_key(id, number), &value);
            }
        }
        // A damaged key may have named a slot that does not exist.
        self.slots.retain(|_, slot| slot.epoch != 0);
        let written = self.last_group.max(last_file.saturating_sub(1)).max(complete.last().copied().unwrap_or(0));
        let known = released.max(tables.counter(CHECKPOINT)?);
        self.is_uncertain |= (known + 1..=written).any(|group| !complete.contains(&group));
        self.last_group = written.max(last_file);
        Ok(())
    }

    pub fn is_lossy(&self) -> bool {
        self.is_uncertain || self.slots.values().any(|slot| slot.missing_blocks() > 0)
    }

    /// Commits one batch, so a crash changes everything or nothing. A dry run only reports.
    pub fn apply(self, folder: &Path, tables: &Tables, master: Option<&MasterKey>, is_dry_run: bool) -> Result<Repair, Error> {
        let is_lossy = self.is_lossy();
        let mut report = Repair { is_lossy, is_uncertain: self.is_uncertain, ..Repair::default() };
        let holes = if is_lossy { Holes::open(tables, master)? } else { None };
        let mut batch = tables.db.batch().durability(Some(PersistMode::SyncAll));
        for (id, remains) in self.slots {
            if holes.is_none() && remains.has_hole() {
                return Err(Error::Unusable("the data is encrypted, and this repair has to read it; set encryption.key".into()));
            }
            report.kept_blocks += remains.blocks.len() as u64;
            report.lost_blocks.extend(Some((id, remains.missing_blocks())).filter(|(_, count)| *count > 0));
            let mut blocks: Vec<Content> = remains.blocks.into_values().collect();
            if let Some(holes) = &holes {
                blocks = holes.fill(id, blocks, &remains.damaged, &mut report.lost_events)?;
            }
            // The higher epoch makes a node that is still running take the slot over again, and so find its installation halted.
            rewrite(tables, &mut batch, id, remains.epoch + u64::from(is_lossy), remains.first_needed, blocks)?;
        }
        if is_dry_run {
            return Ok(report);
        }
        if is_lossy {
            report.kept_files = repair::keep_files(folder, self.files)?;
            report.installation = repair::replace_installation(tables, &mut batch)?;
        }
        tables.set_counter(&mut batch, LOG_RELEASED, self.last_group);
        tables.set_counter(&mut batch, CHECKPOINT, self.last_group);
        batch.commit().map_err(failed)?;
        Ok(report)
    }
}

/// Replaces all of the slot's rows, and numbers the blocks from `first`. Within a batch, the last write to a key wins.
fn rewrite(tables: &Tables, batch: &mut OwnedWriteBatch, id: SlotId, epoch: u64, first: u64, blocks: Vec<Content>) -> Result<(), Error> {
    for prefix in [layout::segments_prefix(id), layout::blocks_prefix(id)] {
        for row in tables.journal.prefix(prefix) {
            batch.remove(&tables.journal, row.key().map_err(failed)?);
        }
    }
    let head = first - 1 + blocks.len() as u64;
    let last_batch = blocks.last().map(|(batch_id, _)| *batch_id);
    for ((batch_id, block), number) in blocks.into_iter().zip(first..) {
        let key = layout::block_key(id, number);
        batch.insert(&tables.journal, key, layout::encode_block(&key, epoch, batch_id, &block));
    }
    let segments = (head >= first).then(|| Segment { first, opened_at: now_ms() }).into_iter().collect();
    let slot = Slot { ledger: Ledger::load(epoch, head, last_batch, segments), ..Slot::default() };
    slot.ledger_rows(id, 0).for_each(|(key, value)| batch.insert(&tables.journal, key, value));
    Ok(())
}

pub(super) fn failed(error: fjall::Error) -> Error {
    storage_error("repairing the journal", error)
}
