//! The physical layout of `RequestKeys`. Its logical partition, a room and a user, gains a row with every idempotent request.
//!
//! Once the feature level has risen, each row is written to a partition of its own. A read names both partitions in one statement.
//! The table supports only single-row reads.

use bytes::Bytes;
use schema::record::{Key, Table};

use crate::Write;

/// A room id and a user id.
const LOGICAL_BYTES: usize = 32;

pub(crate) fn own_partition(key: &Key) -> Bytes {
    [&key.partition[..], &key.sort[..]].concat().into()
}

/// Moves request keys to their own partitions. A deletion goes to both places.
pub(crate) fn relocate(writes: &mut Vec<Write>) {
    let mut deletions = Vec::new();
    for write in writes.iter_mut().filter(|write| write.key.table == Table::RequestKeys) {
        if write.value.is_none() {
            deletions.push(write.clone());
        }
        write.key.partition = own_partition(&write.key);
    }
    writes.append(&mut deletions);
}

/// The logical key of a stored row of any table.
pub(crate) fn logical(mut key: Key) -> Key {
    if key.table == Table::RequestKeys {
        key.partition.truncate(LOGICAL_BYTES);
    }
    key
}
