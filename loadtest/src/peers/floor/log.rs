//! The floor's log: a ring of blocks that are written in advance, so that a sync changes no file metadata. Nothing reads it back.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// Direct I/O requires this alignment of memory, offsets and lengths.
const BLOCK_BYTES: usize = 4096;
const BATCH_BYTES: usize = 1 << 20;
const FILE_BYTES: usize = 16 * BATCH_BYTES;

pub struct Log {
    file: File,
    offset: usize,
    /// Holds the batch, which begins at the aligned index `start` and has `used` bytes.
    memory: Vec<u8>,
    start: usize,
    used: usize,
}

impl Log {
    pub fn create(path: &Path) -> io::Result<Self> {
        let file = File::create(path)?;
        // A file system without direct I/O uses the page cache.
        #[cfg(target_os = "linux")]
        rustix::fs::fcntl_setfl(&file, rustix::fs::OFlags::DIRECT).ok();
        let memory = vec![0_u8; BATCH_BYTES + BLOCK_BYTES];
        let start = memory.as_ptr().align_offset(BLOCK_BYTES);
        for offset in (0..FILE_BYTES).step_by(BATCH_BYTES) {
            file.write_all_at(&memory[start..][..BATCH_BYTES], offset as u64)?;
        }
        file.sync_all()?;
        Ok(Self { file, offset: 0, memory, start, used: 0 })
    }

    /// The post is durable after the next `sync`.
    pub fn append(&mut self, room: u32, text: &[u8]) -> io::Result<()> {
        let parts: [&[u8]; 3] = [&room.to_le_bytes(), &(text.len() as u32).to_le_bytes(), text];
        if self.used + parts.iter().map(|part| part.len()).sum::<usize>() > BATCH_BYTES {
            self.sync()?;
        }
        for part in parts {
            self.memory[self.start + self.used..][..part.len()].copy_from_slice(part);
            self.used += part.len();
        }
        Ok(())
    }

    pub fn sync(&mut self) -> io::Result<()> {
        if self.used == 0 {
            return Ok(());
        }
        let blocks = &mut self.memory[self.start..][..self.used.next_multiple_of(BLOCK_BYTES)];
        blocks[self.used..].fill(0);
        let offset = if self.offset + blocks.len() > FILE_BYTES { 0 } else { self.offset };
        self.file.write_all_at(blocks, offset as u64)?;
        (self.offset, self.used) = (offset + blocks.len(), 0);
        self.file.sync_data()
    }
}
