//! Sorts messages by time through a temporary file.

use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::source::Source;
use crate::transfer::model::Message;

pub(crate) struct Spool {
    file: BufWriter<File>,
    length: u64,
    progress: Arc<AtomicU64>,
}

/// A message's time and place in the spool.
pub(crate) struct Spooled {
    pub at: u64,
    offset: u64,
}

impl Spool {
    pub fn new(scratch_dir: &Path, source: &Source) -> anyhow::Result<Self> {
        Ok(Self { file: BufWriter::new(tempfile::tempfile_in(scratch_dir)?), length: 0, progress: source.consumed.clone() })
    }

    pub fn push(&mut self, message: &Message) -> anyhow::Result<Spooled> {
        let bytes = serde_json::to_vec(message)?;
        let offset = self.length;
        self.file.write_all(&u32::try_from(bytes.len())?.to_le_bytes())?;
        self.file.write_all(&bytes)?;
        self.length += 4 + bytes.len() as u64;
        Ok(Spooled { at: message.at, offset })
    }

    /// Passes the messages oldest first, and those of the same time in the given order. Progress rises by about `work`.
    /// After an error, the spool is unusable.
    pub fn read(
        &mut self,
        mut messages: Vec<Spooled>,
        work: u64,
        mut each: impl FnMut(Message) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.file.flush()?;
        if !messages.is_sorted_by_key(|message| message.at) {
            messages.sort_by_key(|message| message.at);
        }
        let mut file = BufReader::new(self.file.get_ref());
        let mut position = self.length;
        let mut length = [0; 4];
        let mut bytes = Vec::new();
        for Spooled { offset, .. } in &messages {
            file.seek_relative(offset.cast_signed() - position.cast_signed())?;
            file.read_exact(&mut length)?;
            bytes.resize(u32::from_le_bytes(length) as usize, 0);
            file.read_exact(&mut bytes)?;
            position = offset + 4 + bytes.len() as u64;
            self.progress.fetch_add(work / messages.len() as u64, Ordering::Relaxed);
            each(serde_json::from_slice(&bytes)?)?;
        }
        file.seek(SeekFrom::End(0))?;
        Ok(())
    }
}
