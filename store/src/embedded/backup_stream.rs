//! Writes a backup from rows and blocks that another backend streams. `restore` turns it into the state of a node after a crash: the rows,
//! and the journal blocks above the point up to which the rows are known to be complete.

use std::collections::HashSet;
use std::io::BufWriter;
use std::path::{Path, PathBuf};

use schema::SlotId;
use tokio::sync::mpsc::Receiver;
use uuid::Uuid;

use super::EmbeddedConfig;
use super::backup::{BackupSummary, PARTS, Part, cannot_write, check_space, write_manifest, write_or_clean_up};
use super::disk::{Space, free_bytes};
use super::layout::{self, StoredHead};
use crate::clock::now_ms;
use crate::{Error, Row, StoredBlock};

/// The process that opens the restored data fences every slot with a higher epoch.
const EPOCH: u64 = 1;
/// Bytes written between checks of the target's free space.
const SPACE_CHECK_BYTES: u64 = 16 << 20;

/// Chunks may arrive in any order, except that a slot's blocks must be ascending.
pub enum Chunk {
    Rows(Vec<Row>),
    Blocks(SlotId, Vec<StoredBlock>),
    /// The end of the stream, with the head of every slot, whether or not that block was sent.
    End(Vec<(SlotId, u64)>),
}

/// Blocks until `Chunk::End` arrives. Returns `None`, and removes the files, if the sender stops early. `to` must be absent or empty.
pub fn write(to: &Path, chunks: Receiver<Chunk>) -> Result<Option<BackupSummary>, Error> {
    write_or_clean_up(to, || BackupWriter::create(to)?.write(chunks))
}

struct BackupWriter {
    folder: PathBuf,
    journal: Part<BufWriter<std::fs::File>>,
    records: Part<BufWriter<std::fs::File>>,
    slots_with_blocks: HashSet<SlotId>,
    space: Space,
}

impl BackupWriter {
    fn create(to: &Path) -> Result<Self, Error> {
        let [journal, records] = PARTS.map(|name| Part::create(&to.join(name)));
        let space = Space::new(Box::new(free_bytes), EmbeddedConfig::default().reserve_bytes);
        Ok(Self { folder: to.to_owned(), journal: journal?, records: records?, slots_with_blocks: HashSet::new(), space })
    }

    fn write(mut self, mut chunks: Receiver<Chunk>) -> Result<Option<BackupSummary>, Error> {
        let mut checked_at = 0;
        while let Some(chunk) = chunks.blocking_recv() {
            let bytes = self.journal.bytes + self.records.bytes;
            if checked_at == 0 || bytes.saturating_sub(checked_at) > SPACE_CHECK_BYTES {
                checked_at = bytes.max(1);
                check_space(&self.folder.join(PARTS[0]), &self.space)?;
            }
            let written = match chunk {
                Chunk::Rows(rows) => rows.iter().try_for_each(|row| self.row(row)),
                Chunk::Blocks(slot, blocks) => blocks.iter().try_for_each(|block| self.block(slot, block)),
                Chunk::End(heads) => return self.finish(&heads).map(Some),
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
        if self.slots_with_blocks.insert(slot) {
            let key = layout::segment_key(slot, block.number);
            self.journal.write_row(&key, &layout::encode_number(&key, now_ms()))?;
        }
        let key = layout::block_key(slot, block.number);
        self.journal.write_row(&key, &layout::encode_block(&key, EPOCH, Uuid::nil(), &block.block))
    }

    fn finish(mut self, heads: &[(SlotId, u64)]) -> Result<BackupSummary, Error> {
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
