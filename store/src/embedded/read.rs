//! The reads that run on the reader threads: a row or a range. Every value's checksum is verified.

use std::ops::Bound;

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Watermark};

use super::layout;
use super::open::{Tables, storage_error};
use crate::op::fits;
use crate::{Error, Range, Row};

pub fn get(tables: &Tables, key: Key) -> Result<Option<Row>, Error> {
    if !fits(&key) {
        return Ok(None);
    }
    let bytes = layout::record_key(&key);
    let value = tables.records.get(&bytes).map_err(|error| storage_error(&layout::record_name(&bytes), error))?;
    let cell = value.map(|value| layout::decode_cell(&bytes, &value)).transpose()?;
    Ok(cell.and_then(|cell| Some(Row { key, value: cell.value?, stamp: cell.stamp })))
}

pub fn scan(tables: &Tables, range: &Range) -> Result<Vec<Row>, Error> {
    if !fits(&Key { sort: Bytes::new(), ..range.partition.clone() }) {
        return Ok(Vec::new());
    }
    // A point read uses the bloom filters, and opens no iterator on each table.
    if range.limit > 0 && range.to.strip_suffix(&[0]) == Some(&range.from[..]) {
        return Ok(get(tables, Key { sort: range.from.clone(), ..range.partition.clone() })?.into_iter().collect());
    }
    let prefix = layout::partition_prefix(&range.partition);
    let start = [&prefix[..], &range.from].concat();
    let end = if range.to.is_empty() { layout::after_prefix(&prefix) } else { [&prefix[..], &range.to].concat() };
    if start >= end {
        return Ok(Vec::new());
    }
    let mut rows = tables.records.range::<Vec<u8>, _>((Bound::Included(start), Bound::Excluded(end)));
    let mut found = Vec::new();
    while found.len() < range.limit
        && let Some(row) = if range.newest_first { rows.next_back() } else { rows.next() }
    {
        let (key, value) = row.into_inner().map_err(|error| storage_error(&layout::record_name(&prefix), error))?;
        found.extend(layout::decode_row(&range.partition, &key, &value)?);
    }
    Ok(found)
}

/// Seeks from each partition to the next, so a large partition costs no more than a small one.
pub fn partitions(tables: &Tables, after: &Key, limit: usize) -> Result<Vec<Key>, Error> {
    let mut found: Vec<Key> = Vec::new();
    while found.len() < limit && fits(after) {
        let start = layout::after_prefix(&layout::partition_prefix(found.last().unwrap_or(after)));
        let Some(row) = tables.records.range::<Vec<u8>, _>((Bound::Included(start), Bound::Unbounded)).next() else { break };
        let key = row.key().map_err(|error| storage_error("listing partitions", error))?;
        if key.first() != Some(&(after.table as u8)) {
            break;
        }
        found.push(layout::partition_of(&key)?);
    }
    Ok(found)
}

/// Returns rows of all partitions, in storage order.
pub fn rows(tables: &Tables, after: Option<&Key>, limit: usize) -> Result<Vec<Row>, Error> {
    let start = after.map_or(Bound::Unbounded, |key| Bound::Excluded(layout::record_key(key)));
    let mut found = Vec::new();
    for row in tables.records.range::<Vec<u8>, _>((start, Bound::Unbounded)) {
        if found.len() == limit {
            break;
        }
        let (key, value) = row.into_inner().map_err(|error| storage_error("reading all rows", error))?;
        let partition = layout::partition_of(&key)?;
        found.extend(layout::decode_row(&partition, &key, &value)?);
    }
    Ok(found)
}

/// The last projected block of every slot that has one.
pub fn watermarks(tables: &Tables) -> Result<Vec<(SlotId, u64)>, Error> {
    let mut found = Vec::new();
    for row in tables.journal.prefix(layout::slots_prefix()) {
        let key = row.key().map_err(|error| storage_error("reading the journals' heads", error))?;
        let slot = layout::slot_of(&key).ok_or_else(|| Error::Corrupt("a journal has no slot".into()))?;
        found.extend(get(tables, Watermark::key_of(slot))?.map(|row| (slot, row.stamp)));
    }
    Ok(found)
}
