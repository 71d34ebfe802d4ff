//! The offline repair of a store that refuses to open, and what follows from a loss: kept files and a new installation ID.

use std::path::{Path, PathBuf};

use fjall::OwnedWriteBatch;
use schema::record::{Installation, Restored};
use schema::{InstallationId, SlotId};
use uuid::Uuid;

use super::backup::{self, cannot_write};
use super::journals::{self, Salvage};
use super::lock::Lock;
use super::mark::Mark;
use super::open::{Tables, create_folder, database_folder, open_tables, sync_folder};
use super::{EmbeddedConfig, layout, read, wal};
use crate::clock::now_ms;
use crate::encryption::keyring::MasterKey;
use crate::recovery::{LostEvents, halt_key};
use crate::{Error, records};

/// Ends the message of every refusal that a repair can lift.
pub(super) const ADVICE: &str = "restore the last backup, or run `hubbub store repair`; with --dry-run it only lists what is lost";
const REPAIRED: &str = "the store was repaired after it lost data; stop all nodes, and then start them again";

/// What a repair did, or would do.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Repair {
    /// `None` if the store is intact.
    pub damage: Option<String>,
    /// Whether acknowledged data is or may be lost.
    pub is_lossy: bool,
    /// The newest writes may be lost too, in addition to those that are listed.
    pub is_uncertain: bool,
    /// The intact blocks that history does not hold yet.
    pub kept_blocks: u64,
    /// The number of blocks that each slot is known to have lost.
    pub lost_blocks: Vec<(SlotId, u64)>,
    pub lost_events: Vec<LostEvents>,
    /// The directory that has the files as they were before the repair.
    pub kept_files: Option<PathBuf>,
    /// The new installation ID.
    pub installation: Option<InstallationId>,
}

impl Repair {
    pub(super) fn log(&self, damage: &str) {
        if !self.is_lossy {
            return tracing::warn!(damage, "the journal was damaged, but no event is lost; check the disk");
        }
        for (slot, blocks) in &self.lost_blocks {
            tracing::warn!(slot = slot.0, blocks, "lost journal blocks");
        }
        for LostEvents { room, first, last } in &self.lost_events {
            tracing::warn!(%room, first, last, "replaced lost events");
        }
        let installation = self.installation.map(tracing::field::display);
        tracing::warn!(damage, installation, kept_files = ?self.kept_files, "repaired the store; its newest writes may be lost");
    }
}

/// Makes the stopped store in `folder` open again, with every intact block. An intact store stays as it is. Blocks.
pub fn repair(folder: &Path, config: &EmbeddedConfig, master: Option<&MasterKey>, is_dry_run: bool) -> Result<Repair, Error> {
    let _lock = Lock::take(folder)?;
    super::restore::check_finished(folder)?;
    let (mark, marked) = Mark::open(folder)?;
    if let Some(tail) = wal::find_torn_tail(&database_folder(folder))? {
        // The tables open only once their log is cut. A dry run cuts no more than any start would, and nothing that may be acknowledged.
        if is_dry_run && !tail.is_harmless(marked.tables) {
            let damage = format!("{}; the accounts, history and other rows that were written after that are lost", tail.describe());
            return Ok(Repair { damage: Some(damage), is_lossy: true, is_uncertain: true, ..Repair::default() });
        }
        tail.cut(marked.tables)?;
    }
    let (tables, marked) = open_tables(folder, config, marked)?;
    let Err(damage) = journals::examine(folder, &tables, marked)? else { return Ok(Repair::default()) };
    let report = Salvage::read(folder, &tables, marked)?.apply(folder, &tables, master, is_dry_run)?;
    if !is_dry_run {
        mark.establish(folder, tables.counter("group")?, 0)?;
    }
    Ok(Repair { damage: Some(damage), ..report })
}

/// Links the log's files, and any copies of the tables' log, into a new directory. Returns `None` if there are no files.
pub(super) fn keep_files(folder: &Path, mut files: Vec<PathBuf>) -> Result<Option<PathBuf>, Error> {
    files.extend(wal::numbered_files(&database_folder(folder), ".cut")?.into_iter().map(|(_, path)| path));
    if files.is_empty() {
        return Ok(None);
    }
    let parent = folder.join("damaged");
    let kept = parent.join(now_ms().to_string());
    create_folder(&kept)?;
    for file in files {
        let to = kept.join(file.file_name().unwrap_or_default());
        let copy = |_: std::io::Error| std::fs::copy(&file, &to).and_then(|_| std::fs::File::open(&to)?.sync_all());
        std::fs::hard_link(&file, &to).or_else(copy).map_err(|error| cannot_write(&to, &error))?;
    }
    [kept.as_path(), parent.as_path(), folder].into_iter().try_for_each(sync_folder)?;
    Ok(Some(kept))
}

/// Halts the old installation, whose nodes remember the lost events. Returns `None` if no node has used the store yet.
pub(super) fn replace_installation(tables: &Tables, batch: &mut OwnedWriteBatch) -> Result<Option<InstallationId>, Error> {
    let Some(row) = read::get(tables, Installation::key_of())? else { return Ok(None) };
    let old: Installation = records::decode(&row)?;
    let halt = layout::record_key(&halt_key(old.id));
    batch.insert(&tables.records, &halt[..], layout::encode_cell(&halt, 1, Some(REPAIRED.as_bytes())));
    let id = InstallationId(Uuid::now_v7());
    let now = now_ms();
    backup::rewrite(tables, batch, &Installation::key_of(), |_| Installation { id, created_at: now, slots: old.slots })?;
    backup::rewrite(tables, batch, &Restored::key_of(), |first: Option<Restored>| first.unwrap_or(Restored { seqs_reused_after: now }))?;
    Ok(Some(id))
}
