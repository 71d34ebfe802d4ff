//! Exposes this backend's on-disk decoders for fuzzing (`tests/fuzz`). Production code does not use this module.

use std::path::Path;

use super::backup::{Part, check_bytes};
use super::log::recover;
use super::{layout, wal};
use crate::Error;

/// Decodes the bytes both as a record and as a journal row of the kind that the key indicates.
pub fn row(key: &[u8], value: &[u8]) -> Result<(), Error> {
    layout::record_name(key);
    layout::block_name(key);
    check_bytes(true, key, value).and(check_bytes(false, key, value))
}

/// Returns the value prefixed with its checksum under this key.
pub fn with_checksum(key: &[u8], value: &[u8]) -> Vec<u8> {
    let crc = crc32c::crc32c_append(crc32c::crc32c(key), value);
    [&crc.to_be_bytes(), value].concat()
}

/// Runs the check of fjall's log files that precedes opening the database.
pub fn log(database: &Path, marked: u64) -> Result<(), Error> {
    wal::check(database, marked)
}

/// Recovers the journal log of the store in this directory, as a start does, and returns its number of blocks.
pub fn journal_log(store: &Path, acknowledged: u64) -> Result<u64, Error> {
    let mut blocks = 0;
    let scan = recover::scan(store, 0, acknowledged, |_, _| {
        blocks += 1;
        Ok(())
    })?;
    match scan.damage {
        Some(damage) => Err(Error::Corrupt(damage)),
        None => recover::repair(store, &scan).map(|_| blocks),
    }
}

/// Reads one backup file to its end and returns its row count.
pub fn backup_part(path: &Path) -> Result<u64, Error> {
    let mut part = Part::open(path)?;
    let mut rows = 0;
    while part.read_row(path)?.is_some() {
        rows += 1;
    }
    Ok(rows)
}
