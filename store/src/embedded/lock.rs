//! Allows one process per data directory, with an advisory lock (flock) on a file that names its holder. The kernel releases the lock
//! however the process ends. The file remains, and its existence means nothing.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, Write};
use std::path::Path;

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::open::unusable;
use crate::Error;

pub(crate) const LOCK_FILE: &str = "lock";

#[derive(Debug)]
pub struct Lock {
    _file: File,
}

impl Lock {
    /// Locks an existing directory. If it is already locked, the error names the holder.
    pub fn take(folder: &Path) -> Result<Self, Error> {
        let path = folder.join(LOCK_FILE);
        let lock_error = |error: std::io::Error| unusable(format!("cannot use the lock file {}: {error}", path.display()));
        let mut file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&path).map_err(lock_error)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => {}
            Err(Errno::WOULDBLOCK) => {
                let mut holder = String::new();
                file.read_to_string(&mut holder).map_err(lock_error)?;
                return Err(unusable(format!(
                    "the data in {} is in use by process {}; stop that process or use a different directory",
                    folder.display(),
                    holder.trim()
                )));
            }
            Err(error) => return Err(lock_error(error.into())),
        }
        file.set_len(0).map_err(lock_error)?;
        file.rewind().map_err(lock_error)?;
        writeln!(file, "{}", std::process::id()).map_err(lock_error)?;
        Ok(Self { _file: file })
    }
}
