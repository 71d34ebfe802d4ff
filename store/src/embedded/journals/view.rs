//! Reads journals from both the tables and the log. A reader copies what it needs under the lock, and then reads the disk without it.

use std::collections::BTreeMap;

use bytes::Bytes;
use fjall::{Readable, Snapshot};
use schema::SlotId;

use super::slot::{Row, Slot};
use super::{CHECKPOINT, Journals, LOG_RELEASED};
use crate::embedded::commit::LOG_END;
use crate::embedded::layout;
use crate::embedded::log::{Files, Location};
use crate::embedded::open::{Tables, storage_error};
use crate::{Error, StoredBlock};

/// The page size limit, whatever the caller requests.
const BLOCKS_MAX: usize = 512;

/// The whole store between two groups.
pub struct Moment {
    slots: BTreeMap<SlotId, Slot>,
    /// Declared before the snapshot, which a scrub waits for, so that deleted files are closed by then.
    files: Files,
    pub snapshot: Snapshot,
}

impl Journals {
    pub fn read(&self, tables: &Tables, id: SlotId, from: u64, limit: usize) -> Result<Vec<StoredBlock>, Error> {
        let state = self.lock()?;
        let Some(slot) = state.slots.get(&id) else { return Ok(Vec::new()) };
        let start = from.max(slot.ledger.first_retained());
        let end = start.saturating_add(limit.min(BLOCKS_MAX) as u64).min(slot.ledger.head() + 1);
        if start >= end {
            return Ok(Vec::new());
        }
        let first_logged = slot.first_logged();
        let split = first_logged.clamp(start, end);
        let locations: Vec<Location> = (split..end).map(|number| slot.logged[(number - first_logged) as usize]).collect();
        let files = state.log.files().clone();
        let snapshot = tables.db.snapshot();
        drop(state);

        let decode = |number, value: &[u8]| {
            let (_, _, block) = layout::decode_block(&layout::block_key(id, number), value)?;
            Ok::<_, Error>(StoredBlock { number, block: Bytes::copy_from_slice(block) })
        };
        let mut blocks = Vec::new();
        for number in start..split {
            let value = snapshot.get(&tables.journal, layout::block_key(id, number));
            let value = value.map_err(|error| storage_error(&format!("reading slot {}'s journal", id.0), error))?;
            blocks.push(decode(number, &value.ok_or(Error::MissingBlock { slot: id.0, block: number })?)?);
        }
        for (location, number) in locations.into_iter().zip(split..) {
            blocks.push(decode(number, &files.read(location)?)?);
        }
        Ok(blocks)
    }

    /// Writes nothing, so it works on a full disk.
    pub fn moment(&self) -> Result<Moment, Error> {
        let state = self.lock()?;
        Ok(Moment { slots: state.slots.clone(), files: state.log.files().clone(), snapshot: state.tables.db.snapshot() })
    }
}

impl Moment {
    /// Whether this row of the snapshot's journal keyspace is one that [`Self::journal_rows`] replaces, or that describes the log.
    pub fn supersedes(key: &[u8]) -> bool {
        let log_counters = [LOG_END, LOG_RELEASED, CHECKPOINT].map(str::as_bytes);
        layout::is_ledger_key(key) || matches!(key, [0, name @ ..] if log_counters.contains(&name))
    }

    /// The rows that complete the snapshot's journal keyspace, as if every block had moved to the tables. Checksums are not verified.
    pub(crate) fn journal_rows(&self) -> impl Iterator<Item = Result<Row, Error>> + use<'_> {
        self.slots.iter().filter(|(_, slot)| slot.ledger.epoch() != 0).flat_map(move |(id, slot)| {
            let blocks =
                slot.logged.iter().zip(slot.first_logged()..).map(move |(location, number)| {
                    self.files.read(*location).map(|value| (layout::block_key(*id, number).to_vec(), value))
                });
            slot.ledger_rows(*id, 0).map(Ok).chain(blocks)
        })
    }
}
