//! Reads and verifies the rows of a backup, without restoring it. All functions block.

use std::path::Path;

use bytes::Bytes;
use schema::record::{Key, Keyring, Table};
use schema::wire::from_msgpack;

use super::backup::{PARTS, Part, check_bytes, check_manifest};
use super::layout;
use crate::Error;
use crate::encryption::keyring::{self, MasterKey};
use crate::encryption::{Keys, row_context};

/// The partition key of each of the table's rows. Keys are never encrypted.
pub fn backup_partitions(backup: &Path, table: Table) -> Result<Vec<Bytes>, Error> {
    let mut partitions = Vec::new();
    visit_backup_rows(backup, table, None, |key, _| {
        partitions.push(key.partition);
        Ok(())
    })?;
    Ok(partitions)
}

/// Visits each row of a table that follows `Installations`, which holds the keyring. A value is `None` if it is encrypted and `master`
/// does not open the backup. Returns the backup's keys if it does.
pub fn visit_backup_rows(
    backup: &Path,
    table: Table,
    master: Option<&MasterKey>,
    mut visit: impl FnMut(Key, Option<Bytes>) -> Result<(), Error>,
) -> Result<Option<Keys>, Error> {
    let path = backup.join(PARTS[1]);
    let keyring_key = layout::record_key(&Keyring::key_of());
    let mut part = Part::open(&path)?;
    let mut is_encrypted = false;
    let mut keys = None;
    while let Some((key, value)) = part.read_row(&path)? {
        if key.first() != Some(&(table as u8)) && key != keyring_key {
            continue;
        }
        let Some(row) = layout::decode_row(&layout::partition_of(&key)?, &key, &value)? else { continue };
        if key == keyring_key {
            let ring = from_msgpack(&row.value).map_err(|error| Error::Corrupt(format!("cannot read the keyring: {error}")))?;
            (is_encrypted, keys) = (true, master.and_then(|master| keyring::unlock(&ring, master).ok()));
        }
        if row.key.table == table {
            let value = if is_encrypted {
                keys.as_ref().and_then(|keys| keys.decrypt(&row_context(&row.key), &row.value))
            } else {
                Some(row.value)
            };
            visit(row.key, value)?;
        }
    }
    Ok(keys)
}

/// Checks the manifest and the checksum of every row. Returns the number of rows.
pub fn verify_backup(backup: &Path) -> Result<u64, Error> {
    check_manifest(backup)?;
    let mut rows = 0;
    for name in PARTS {
        let path = backup.join(name);
        let mut part = Part::open(&path)?;
        while let Some((key, value)) = part.read_row(&path)? {
            check_bytes(name == PARTS[1], &key, &value)?;
            rows += 1;
        }
    }
    Ok(rows)
}
