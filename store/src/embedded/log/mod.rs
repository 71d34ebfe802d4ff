//! The journal log: append-only files that hold the newest blocks of all slots, with one durable write per group commit.
//!
//! Groups are numbered without gaps, and a file is named after its first group. Only the newest file is written, and only by the process
//! that created it. The others are *sealed*, and are deleted oldest first. The log does not know which blocks are still needed.
//!
//! The next file is created as soon as its predecessor is sealed. Otherwise the first append after a start would stop the process if
//! reconnecting clients had taken all file descriptors.

mod appender;
pub mod frame;
pub mod recover;
pub mod remains;

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::ErrorKind;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::backup::cannot_write;
use super::open::unusable;
use super::wal::numbered_files;
use crate::ledger::Entry;
use crate::{Append, Error};
use appender::Appender;

pub const FOLDER: &str = "journal";
pub(crate) const EXTENSION: &str = "blocks";
/// With these limits, a position in a file fits in 32 bits.
pub(crate) const GROUP_BYTES_MAX: usize = 1 << 30;
const FILE_BYTES_MAX: u64 = 256 << 20;

/// The position of a block's value.
#[derive(Clone, Copy, Debug)]
pub struct Location {
    /// The file's first group.
    pub file: u64,
    offset: u32,
    pub length: u32,
}

struct OpenFile {
    path: PathBuf,
    file: File,
}

/// The open files, by their first group. A clone can still read a file that the log has deleted since.
#[derive(Clone, Default)]
pub struct Files(BTreeMap<u64, Arc<OpenFile>>);

impl Files {
    /// The caller must verify the value's checksum.
    pub fn read(&self, location: Location) -> Result<Vec<u8>, Error> {
        let OpenFile { path, file } = &*self.0[&location.file];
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

    /// Adds an empty file. An error leaves no file behind.
    fn create(&mut self, folder: &Path, first_group: u64, file_bytes: usize) -> Result<Appender, Error> {
        let path = folder.join(format!("{first_group}.{EXTENSION}"));
        let file = OpenOptions::new().read(true).write(true).create_new(true).open(&path).map_err(|error| cannot_write(&path, &error))?;
        let file = Arc::new(OpenFile { path, file });
        self.0.insert(first_group, file.clone());
        Ok(Appender::new(file, file_bytes))
    }
}

pub struct Log {
    folder: OpenFile,
    files: Files,
    /// The first group of the file that is not sealed.
    active_file: u64,
    appender: Appender,
    /// A file is sealed at this length.
    file_bytes: usize,
    last_group: u64,
    /// The next group.
    pending: Vec<u8>,
}

impl Log {
    /// Discards what the scan found to be torn or obsolete.
    pub fn open(store: &Path, scan: &recover::Scan, file_bytes: u64) -> Result<Self, Error> {
        let mut files = recover::repair(store, scan)?;
        let path = store.join(FOLDER);
        let last_group = scan.last_group;
        let folder = OpenFile { file: File::open(&path).map_err(|error| cannot_read(&path, &error))?, path };
        let active_file = last_group + 1;
        let file_bytes = file_bytes.min(FILE_BYTES_MAX) as usize;
        let appender = files.create(&folder.path, active_file, file_bytes)?;
        Ok(Self { folder, files, active_file, appender, file_bytes, last_group, pending: Vec::new() })
    }

    pub fn files(&self) -> &Files {
        &self.files
    }

    /// The last durable group.
    pub(crate) fn last_group(&self) -> u64 {
        self.last_group
    }

    /// The first group of the file that the next write goes to. All files before it are sealed.
    pub(crate) fn active_file(&self) -> u64 {
        self.active_file
    }

    /// Adds a block to the next group. The location is valid once [`Self::write`] has succeeded.
    pub fn add(&mut self, append: &Append, entry: Entry) -> Location {
        let value = frame::put_block(&mut self.pending, append, entry);
        Location { file: self.active_file, offset: (self.appender.end() + value.start) as u32, length: value.len() as u32 }
    }

    /// Makes the added blocks durable, of which there must be at least one. Returns the bytes by which the files grew.
    pub fn write(&mut self) -> Result<usize, Error> {
        let is_new = self.appender.end() == 0;
        frame::finish_group(&mut self.pending, self.last_group + 1);
        let growth = self.appender.append(&self.pending).map_err(|error| cannot_write(&self.files.0[&self.active_file].path, &error))?;
        if is_new {
            self.folder.file.sync_all().map_err(|error| cannot_write(&self.folder.path, &error))?;
        }
        self.last_group += 1;
        self.pending.clear();
        if self.appender.end() >= self.file_bytes {
            // The buffer has the size of the largest group.
            self.pending.shrink_to_fit();
            self.seal()?;
        }
        Ok(growth)
    }

    /// Starts the next file, unless the active one is empty. No blocks may have been added since the last write. An error changes nothing.
    pub fn seal(&mut self) -> Result<(), Error> {
        if self.appender.end() > 0 {
            self.appender = self.files.create(&self.folder.path, self.last_group + 1, self.file_bytes)?;
            self.active_file = self.last_group + 1;
        }
        Ok(())
    }

    /// Deletes the files before the one that starts at group `first`.
    pub(crate) fn remove_before(&mut self, first: u64) -> Result<(), Error> {
        let kept = self.files.0.split_off(&first);
        std::mem::replace(&mut self.files.0, kept).values().try_for_each(|file| remove(&file.path))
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
