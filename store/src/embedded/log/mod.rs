//! The journal log: append-only files that hold the newest blocks of all slots, with one durable write per group commit.
//!
//! Groups are numbered without gaps, and a file is named after its first group. Only the newest file is written, and only by the process
//! that created it. The others are *sealed*, and are deleted oldest first. The log does not know which blocks are still needed.

mod appender;
pub mod frame;
pub mod recover;

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::backup::cannot_write;
use super::open::{sync_folder, unusable};
use super::wal::numbered_files;
use crate::ledger::Entry;
use crate::{Append, Error};
use appender::Appender;

pub const FOLDER: &str = "journal";
pub const EXTENSION: &str = "blocks";
/// With these limits, a position in a file fits in 32 bits.
pub const GROUP_BYTES_MAX: usize = 1 << 30;
const FILE_BYTES_MAX: u64 = 256 << 20;

/// The position of a block's value.
#[derive(Clone, Copy, Debug)]
pub struct Location {
    /// The file's first group.
    pub file: u64,
    offset: u32,
    pub length: u32,
}

/// The open files, by their first group. A clone can still read a file that the log has deleted since.
#[derive(Clone, Default)]
pub struct Files(BTreeMap<u64, Arc<(PathBuf, File)>>);

impl Files {
    /// The caller must verify the value's checksum.
    pub fn read(&self, location: Location) -> Result<Vec<u8>, Error> {
        let (path, file) = &*self.0[&location.file];
        let mut value = vec![0; location.length as usize];
        file.read_exact_at(&mut value, location.offset.into()).map_err(|error| cannot_read(path, &error))?;
        Ok(value)
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    pub fn oldest(&self) -> Option<u64> {
        self.0.keys().next().copied()
    }
}

pub struct Log {
    folder: PathBuf,
    files: Files,
    /// The file that is not sealed, with its first group. Without one, the next write creates it.
    active: Option<(u64, Appender)>,
    /// A file is sealed at this length.
    file_bytes: usize,
    last_group: u64,
    /// The next group.
    pending: Vec<u8>,
}

impl Log {
    /// Discards what the scan found to be torn or obsolete.
    pub fn open(store: &Path, scan: &recover::Scan, file_bytes: u64) -> Result<Self, Error> {
        let files = recover::repair(store, scan)?;
        let file_bytes = file_bytes.min(FILE_BYTES_MAX) as usize;
        Ok(Self { folder: store.join(FOLDER), files, active: None, file_bytes, last_group: scan.last_group, pending: Vec::new() })
    }

    pub fn files(&self) -> &Files {
        &self.files
    }

    /// The last durable group.
    pub fn last_group(&self) -> u64 {
        self.last_group
    }

    /// The first group of the file that the next write goes to. All files before it are sealed.
    pub fn active_file(&self) -> u64 {
        self.active.as_ref().map_or(self.last_group + 1, |(first, _)| *first)
    }

    /// Adds a block to the next group. The location is valid once [`Self::write`] has succeeded.
    pub fn add(&mut self, append: &Append, entry: Entry) -> Location {
        let value = frame::put_block(&mut self.pending, append, entry);
        let start = self.active.as_ref().map_or(0, |(_, appender)| appender.end());
        Location { file: self.active_file(), offset: (start + value.start) as u32, length: value.len() as u32 }
    }

    /// Makes the added blocks durable, of which there must be at least one. Returns the bytes by which the files grew.
    pub fn write(&mut self) -> Result<usize, Error> {
        let (first, mut appender) = match self.active.take() {
            Some(active) => active,
            None => self.create_file()?,
        };
        let is_new = appender.end() == 0;
        frame::finish_group(&mut self.pending, self.last_group + 1);
        let growth = appender.append(&self.pending).map_err(|error| cannot_write(&self.path_of(first), &error))?;
        if is_new {
            sync_folder(&self.folder)?;
        }
        self.last_group += 1;
        self.pending.clear();
        if appender.end() < self.file_bytes {
            self.active = Some((first, appender));
        } else {
            // The buffer has the size of the largest group.
            self.pending.shrink_to_fit();
        }
        Ok(growth)
    }

    /// No blocks may have been added since the last write.
    pub fn seal(&mut self) {
        self.active = None;
    }

    /// Deletes the files before the one that starts at group `first`.
    pub fn remove_before(&mut self, first: u64) -> Result<(), Error> {
        let kept = self.files.0.split_off(&first);
        std::mem::replace(&mut self.files.0, kept).values().try_for_each(|file| remove(&file.0))
    }

    fn create_file(&mut self) -> Result<(u64, Appender), Error> {
        let first = self.last_group + 1;
        let path = self.path_of(first);
        let file = OpenOptions::new().read(true).write(true).create_new(true).open(&path);
        let (reader, writer) = file.and_then(|file| Ok((file.try_clone()?, file))).map_err(|error| cannot_write(&path, &error))?;
        let appender = Appender::new(writer, &path, self.file_bytes);
        self.files.0.insert(first, Arc::new((path, reader)));
        Ok((first, appender))
    }

    fn path_of(&self, first: u64) -> PathBuf {
        self.folder.join(format!("{first}.{EXTENSION}"))
    }
}

/// The log files of the store in this directory, oldest first, each with its first group.
pub fn list(store: &Path) -> Result<Vec<(u64, PathBuf)>, Error> {
    numbered_files(&store.join(FOLDER), &format!(".{EXTENSION}"))
}

/// Skips files that the writer deletes meanwhile.
pub fn disk_bytes(store: &Path) -> Result<u64, Error> {
    Ok(list(store)?.iter().filter_map(|(_, path)| path.metadata().ok()).map(|file| file.len()).sum())
}

pub fn read_file(path: &Path) -> Result<Vec<u8>, Error> {
    std::fs::read(path).map_err(|error| cannot_read(path, &error))
}

fn remove(path: &Path) -> Result<(), Error> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(unusable(format!("cannot remove {}: {error}", path.display()))),
        _ => Ok(()),
    }
}

fn cannot_read(path: &Path, error: &std::io::Error) -> Error {
    unusable(format!("cannot read {}: {error}", path.display()))
}
