//! Appends durably to one file with a single system call.
//!
//! Zeros are written ahead of the data, so that most writes change no file system metadata. Direct I/O needs whole pages, so each write
//! repeats the partly filled last page. Its old bytes are unchanged, and survive whichever sectors reach the disk in a power cut.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

use super::OpenFile;

const PAGE_BYTES: usize = 4096;
/// The file grows by its own length within these limits: a new file is small, and no step delays an append for long.
const GROWTH_MIN: usize = 32 << 10;
const GROWTH_MAX: usize = 512 << 10;

pub(crate) struct Appender {
    buffered: Arc<OpenFile>,
    /// `None` if the file system has no direct I/O.
    direct: Option<File>,
    /// The bytes appended so far.
    end: usize,
    /// The file's length, including the zeros.
    length: usize,
    /// Zeros are not written beyond this length.
    length_max: usize,
    /// Between writes, its first aligned page starts with the file's partly filled last page.
    buffer: Vec<u8>,
}

impl Appender {
    /// The file must be empty.
    pub(super) fn new(buffered: Arc<OpenFile>, length_max: usize) -> Self {
        let length_max = length_max.next_multiple_of(PAGE_BYTES);
        Self { direct: open_direct(&buffered.path), buffered, end: 0, length: 0, length_max, buffer: vec![0; PAGE_BYTES] }
    }

    pub fn end(&self) -> usize {
        self.end
    }

    /// Returns the bytes by which the file grew. After an error the appender must not be used.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let repeated = self.end % PAGE_BYTES;
        let end = self.end + bytes.len();
        let start = self.end - repeated;
        let mut stop = end.next_multiple_of(PAGE_BYTES);
        if stop > self.length {
            stop = (stop + self.length.clamp(GROWTH_MIN, GROWTH_MAX)).min(self.length_max).max(stop);
        }
        let growth = stop.saturating_sub(self.length);
        let pages = aligned(&mut self.buffer, stop - start, repeated);
        pages[repeated..end - start].copy_from_slice(bytes);
        pages[end - start..].fill(0);
        match self.direct.as_ref().map(|direct| direct.write_all_at(pages, start as u64)) {
            // Some Linux versions do not sync the new length after a direct write, despite `O_DSYNC`.
            Some(Ok(())) if growth > 0 => self.buffered.file.sync_data()?,
            Some(Ok(())) => {}
            Some(Err(error)) if error.kind() != ErrorKind::InvalidInput => return Err(error),
            // A file system may accept the flag and then reject the write, or this alignment.
            _ => {
                self.direct = None;
                self.buffered.file.write_all_at(pages, start as u64)?;
                self.buffered.file.sync_data()?;
            }
        }
        pages.copy_within(end - end % PAGE_BYTES - start..end - start, 0);
        (self.end, self.length) = (end, self.length + growth);
        Ok(growth)
    }
}

/// Returns `length` bytes that start on a page boundary. If the buffer has to grow, the first `kept` of them are preserved.
fn aligned(buffer: &mut Vec<u8>, length: usize, kept: usize) -> &mut [u8] {
    let padding = |buffer: &[u8]| buffer.as_ptr().addr().wrapping_neg() % PAGE_BYTES;
    if buffer.len() < length + PAGE_BYTES {
        let old = std::mem::replace(buffer, vec![0; length + PAGE_BYTES]);
        let start = padding(buffer);
        buffer[start..][..kept].copy_from_slice(&old[padding(&old)..][..kept]);
    }
    let start = padding(buffer);
    &mut buffer[start..][..length]
}

#[cfg(target_os = "linux")]
fn open_direct(path: &Path) -> Option<File> {
    use rustix::fs::{Mode, OFlags};
    rustix::fs::open(path, OFlags::WRONLY | OFlags::DIRECT | OFlags::DSYNC | OFlags::CLOEXEC, Mode::empty()).ok().map(File::from)
}

/// On macOS, `O_DSYNC` does not flush the drive's cache, but `File::sync_data` does.
#[cfg(not(target_os = "linux"))]
fn open_direct(_: &Path) -> Option<File> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_holds_the_appended_bytes_and_then_zeros() {
        for is_buffered in [false, true] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("file");
            let mut appender = Appender::new(Arc::new(OpenFile { file: File::create_new(&path).unwrap(), path: path.clone() }), 200_000);
            appender.direct.take_if(|_| is_buffered);
            let (mut expected, mut lengths) = (Vec::<u8>::new(), Vec::<usize>::new());
            for (byte, length) in (1..).zip([1, 4095, 4096, 100, 9000, 30_000, 7, 100_000, 70_000, 1]) {
                let bytes = vec![byte; length];
                let growth = appender.append(&bytes).unwrap();
                expected.extend(bytes);
                let file = std::fs::read(&path).unwrap();
                assert!(file.starts_with(&expected) && file[expected.len()..].iter().all(|byte| *byte == 0), "write {byte}");
                assert_eq!(file.len(), lengths.last().unwrap_or(&0) + growth);
                lengths.push(file.len());
            }
            lengths.dedup();
            assert_eq!(lengths.iter().map(|length| length / PAGE_BYTES).collect::<Vec<_>>(), [9, 21, 49, 54]);
        }
    }
}
