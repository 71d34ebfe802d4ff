//! A backup of data that lies elsewhere, written as it is read there. `restore` makes of it what a node would have after a crash: rows, and
//! the journals' blocks from where the rows are sure to be whole.

use std::collections::HashSet;
use std::io::BufWriter;
use std::path::{Path, PathBuf};

use schema::SlotId;
use tokio::sync::mpsc::Receiver;
use uuid::Uuid;

use super::EmbeddedConfig;
use super::backup::{BackupSummary, PARTS, Part, begin, cannot_write, check_space, write_manifest};
use super::disk::{Space, free_bytes};
use super::layout::{self, StoredHead};
use crate::clock::now_ms;
use crate::{Error, Row, StoredBlock};

/// Whoever opens the restored data fences all slots above it.
const EPOCH: u64 = 1;
/// How much is written between two looks at the target's free space.
const LOOK_BYTES: u64 = 16 << 20;

/// In any order, but for the blocks of a slot.
pub enum Piece {
    Rows(Vec<Row>),
    Blocks(SlotId, Vec<StoredBlock>),
    /// That was all. Each slot's last block, sent or not.
    End(Vec<(SlotId, u64)>),
}

/// Blocks until the end is there. `None`: whoever sends gave up, and nothing is left. `to` is absent or empty.
pub fn write(to: &Path, pieces: Receiver<Piece>) -> Result<Option<BackupSummary>, Error> {
    begin(to, || Draft::create(to)?.write(pieces))
}

struct Draft {
    folder: PathBuf,
    journal: Part<BufWriter<std::fs::File>>,
    records: Part<BufWriter<std::fs::File>>,
    /// Slots of which there are blocks.
    begun: HashSet<SlotId>,
    space: Space,
}

impl Draft {
    fn create(to: &Path) -> Result<Self, Error> {
        let [journal, records] = PARTS.map(|name| Part::create(&to.join(name)));
        let space = Space::new(Box::new(free_bytes), EmbeddedConfig::default().reserve_bytes);
        Ok(Self { folder: to.to_owned(), journal: journal?, records: records?, begun: HashSet::new(), space })
    }

    fn write(mut self, mut pieces: Receiver<Piece>) -> Result<Option<BackupSummary>, Error> {
        let mut looked_at = 0;
        while let Some(piece) = pieces.blocking_recv() {
            let bytes = self.journal.bytes + self.records.bytes;
            if looked_at == 0 || bytes.saturating_sub(looked_at) > LOOK_BYTES {
                looked_at = bytes.max(1);
                check_space(&self.folder.join(PARTS[0]), &self.space)?;
            }
            let written = match piece {
                Piece::Rows(rows) => rows.iter().try_for_each(|row| self.row(row)),
                Piece::Blocks(slot, blocks) => blocks.iter().try_for_each(|block| self.block(slot, block)),
                Piece::End(heads) => return self.end(&heads).map(Some),
            };
            written.map_err(|error| cannot_write(&self.folder, &error))?;
        }
        Ok(None)
    }

    fn row(&mut self, row: &Row) -> std::io::Result<()> {
        let key = layout::record_key(&row.key);
        self.records.write_row(&key, &layout::encode_cell(&key, row.stamp, Some(&row.value)))
    }

    fn block(&mut self, slot: SlotId, block: &StoredBlock) -> std::io::Result<()> {
        if self.begun.insert(slot) {
            let key = layout::segment_key(slot, block.number);
            self.journal.write_row(&key, &layout::encode_number(&key, now_ms()))?;
        }
        let key = layout::block_key(slot, block.number);
        self.journal.write_row(&key, &layout::encode_block(&key, EPOCH, Uuid::nil(), &block.block))
    }

    fn end(mut self, heads: &[(SlotId, u64)]) -> Result<BackupSummary, Error> {
        let mut write = || {
            for (slot, head) in heads {
                let key = layout::slot_key(*slot);
                self.journal.write_row(&key, &layout::encode_head(&key, &StoredHead { epoch: EPOCH, head: *head, last_batch: None }))?;
            }
            self.journal.write_end()?;
            self.records.write_end()
        };
        write().map_err(|error| cannot_write(&self.folder, &error))?;
        write_manifest(&self.folder, [&self.journal, &self.records])
    }
}
