//! Records the number of acknowledged group commits, of the tables and of the journal log, in a file beside them. A truncated log looks
//! like one torn by a crash, whose rest is silently dropped. With the mark, a log that ends too early is rejected instead.
//!
//! A number is written after the group's fsync and is not synced itself, so after a power cut it may lag but never lead.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::backup::cannot_write;
use super::open::{sync_folder, unusable};
use crate::Error;

const FILE: &str = "mark";
/// A number and its checksum.
const ENTRY_BYTES: usize = 12;
const TABLES_AT: u64 = 0;
const LOG_AT: u64 = ENTRY_BYTES as u64;

pub struct Mark {
    file: File,
}

/// The last marked groups. An unreadable number, such as one torn by a power cut, counts as 0.
#[derive(Clone, Copy)]
pub struct Marked {
    pub tables: u64,
    pub log: u64,
    /// The store has never been opened, or the operator deleted the file to accept a data loss.
    pub is_absent: bool,
}

impl Mark {
    pub fn open(folder: &Path) -> Result<(Self, Marked), Error> {
        let path = folder.join(FILE);
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path);
        let opened = file.and_then(|file| Ok((file.metadata()?.len(), Self { file })));
        let (length, mark) = opened.map_err(|error| unusable(format!("cannot open {}: {error}", path.display())))?;
        let marked = Marked { tables: mark.read(TABLES_AT), log: mark.read(LOG_AT), is_absent: length == 0 };
        Ok((mark, marked))
    }

    /// Syncs the file and the store's directory, so that a power cut cannot make the file look deleted.
    pub(crate) fn establish(&self, folder: &Path, tables: u64, log: u64) -> Result<(), Error> {
        self.set_tables(tables)?;
        self.set_log(log)?;
        self.file.sync_data().map_err(|error| cannot_write(&folder.join(FILE), &error))?;
        sync_folder(folder)
    }

    pub(crate) fn set_tables(&self, group: u64) -> Result<(), Error> {
        self.write(TABLES_AT, group)
    }

    pub(crate) fn set_log(&self, group: u64) -> Result<(), Error> {
        self.write(LOG_AT, group)
    }

    fn read(&self, at: u64) -> u64 {
        let mut bytes = [0; ENTRY_BYTES];
        match self.file.read_exact_at(&mut bytes, at) {
            Ok(()) if crc32c::crc32c(&bytes[..8]).to_be_bytes() == bytes[8..] => {
                u64::from_be_bytes(bytes[..8].try_into().expect("eight bytes"))
            }
            _ => 0,
        }
    }

    fn write(&self, at: u64, group: u64) -> Result<(), Error> {
        let mut bytes = [0; ENTRY_BYTES];
        bytes[..8].copy_from_slice(&group.to_be_bytes());
        bytes[8..].copy_from_slice(&crc32c::crc32c(&group.to_be_bytes()).to_be_bytes());
        self.file.write_all_at(&bytes, at).map_err(|error| unusable(format!("recording a committed batch: {error}")))
    }
}
