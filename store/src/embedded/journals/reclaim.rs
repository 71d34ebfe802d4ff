//! Shrinks the log. A file is *released*, and then deleted, once it and all older files have no retained block. If a few blocks keep too
//! many files alive, or a scrub needs the files gone, those blocks move to the tables.

use super::{LOG_RELEASED, State};
use crate::Error;
use crate::embedded::commit::Batch;
use crate::embedded::layout;

/// Limits the log's size, and so the time that a start takes.
const FILES_MAX: usize = 32;
/// The size of one move, which appends wait for.
const STEP_BYTES: usize = 256 << 10;
/// A block counts as this much more than its size, because each takes a disk read.
const READ_BYTES: usize = 4096;

impl State {
    /// Moves some blocks if the log is too long. It moves more than the last group appended, so that the log stops growing. Returns the
    /// bytes moved.
    pub(crate) fn limit_log(&mut self, appended_blocks: usize, appended_bytes: usize) -> Result<usize, Error> {
        if self.log.files().count() <= FILES_MAX {
            return Ok(0);
        }
        self.move_oldest(STEP_BYTES + 2 * (appended_bytes + appended_blocks * READ_BYTES))
    }

    /// Ends the active file. Returns the last group in the log.
    pub(crate) fn seal_log(&mut self) -> Result<u64, Error> {
        self.log.seal()?;
        Ok(self.log.last_group())
    }

    /// Takes one step towards deleting the files up to `group`, which must be sealed. Returns `false` if they are all gone.
    pub(crate) fn evacuate_log(&mut self, group: u64) -> Result<bool, Error> {
        if self.log.files().oldest().is_none_or(|oldest| oldest > group) {
            return Ok(false);
        }
        self.move_oldest(STEP_BYTES)?;
        self.release_log().map(|()| true)
    }

    /// Deletes the files that are no longer needed. The sync first makes the trims and moves durable that emptied them, along with the
    /// history and watermarks written before those.
    pub(crate) fn release_log(&mut self) -> Result<(), Error> {
        if !std::mem::take(&mut self.may_release) {
            return Ok(());
        }
        let needed = self.slots.values().filter_map(|slot| slot.logged.front()).map(|location| location.file);
        let first_needed = needed.fold(self.log.active_file(), u64::min);
        if self.log.files().oldest().is_none_or(|oldest| oldest >= first_needed) {
            return Ok(());
        }
        let mut batch = Batch { needs_sync: true, ..Batch::new(&self.tables) };
        self.tables.set_counter(&mut batch.rows, LOG_RELEASED, first_needed - 1);
        self.committer.commit(batch)?;
        self.log.remove_before(first_needed)
    }

    /// Moves retained blocks of the oldest file. A failed read changes nothing.
    fn move_oldest(&mut self, bytes_max: usize) -> Result<usize, Error> {
        let files = self.log.files();
        let journal = &self.tables.journal;
        let mut batch = Batch::new(&self.tables);
        let mut moved = Vec::new();
        let mut bytes = 0;
        let mut blocks = 0;
        for (id, slot) in &self.slots {
            let before = blocks;
            for (location, number) in slot.logged.iter().zip(slot.first_logged()..) {
                if Some(location.file) != files.oldest() || bytes + blocks * READ_BYTES >= bytes_max {
                    break;
                }
                let key = layout::block_key(*id, number);
                let value = files.read(*location)?;
                layout::decode_block(&key, &value)?;
                (bytes, blocks) = (bytes + value.len(), blocks + 1);
                batch.rows.insert(journal, key, value);
            }
            moved.extend((blocks > before).then_some((*id, blocks - before)));
        }
        for (id, _) in &moved {
            let slot = self.slots.get_mut(id).expect("slots are never removed");
            slot.save(*id).for_each(|(key, value)| batch.rows.insert(journal, key, value));
        }
        self.committer.add_log_end(&mut batch);
        // The file stays until it is released, so the move needs no sync of its own.
        self.committer.commit(batch)?;
        for (id, count) in moved {
            let slot = self.slots.get_mut(&id).expect("slots are never removed");
            slot.logged.drain(..count);
            debug_assert!(slot.first_logged() <= slot.saved_head + 1, "a block leaves the log before its slot is saved");
        }
        self.may_release = true;
        Ok(bytes)
    }
}
