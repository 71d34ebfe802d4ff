//! Reads which rows a backup contains, without restoring it.

use std::path::Path;

use bytes::Bytes;
use schema::record::Table;

use super::backup::{PARTS, Part};
use super::layout;
use crate::Error;

/// The partition key of each of the table's rows. Keys are never encrypted.
pub fn backup_partitions(backup: &Path, table: Table) -> Result<Vec<Bytes>, Error> {
    let path = backup.join(PARTS[1]);
    let (mut part, mut partitions) = (Part::open(&path)?, Vec::new());
    while let Some((key, value)) = part.read_row(&path)? {
        if key.first() == Some(&(table as u8)) && layout::decode_cell(&key, &value)?.value.is_some() {
            partitions.push(layout::partition_of(&key)?.partition);
        }
    }
    Ok(partitions)
}
