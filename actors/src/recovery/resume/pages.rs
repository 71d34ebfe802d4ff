//! Reads all rows of a table.

use futures_util::TryStreamExt;
use schema::record::{Key, Table};
use store::records::RowPages;
use store::{Error, Range, Records, Row, retry_bulk};

use crate::history::damage::scan_readable;
use crate::recovery::repair::{PAGE_ROWS, next_page};

/// The partition of a request key: a room and a user. A database lists it with the sort key appended.
const REQUEST_PARTITION_BYTES: usize = 32;

pub(crate) struct TablePages<'a> {
    records: &'a dyn Records,
    /// Without it, partitions are listed and then read.
    scan: Option<RowPages<'a>>,
    last_partition: Key,
    pending: Vec<Range>,
}

impl<'a> TablePages<'a> {
    pub fn new(records: &'a dyn Records, table: Table) -> Self {
        Self { records, scan: records.table_pages(table), last_partition: Key::new(table, &[], &[]), pending: Vec::new() }
    }

    pub async fn read(&mut self) -> Result<Option<Vec<Row>>, Error> {
        if let Some(scan) = &mut self.scan {
            return scan.try_next().await;
        }
        if self.pending.is_empty() {
            let partitions = retry_bulk(|| self.records.partitions(self.last_partition.clone(), PAGE_ROWS)).await?;
            let Some(last) = partitions.last() else { return Ok(None) };
            self.last_partition = last.clone();
            self.pending = partitions.into_iter().map(first_page).collect();
        }
        let pages = retry_bulk(|| scan_readable(self.records, self.pending.clone())).await?;
        self.pending = pages.iter().filter_map(|page| next_page(page)).collect();
        Ok(Some(pages.into_iter().flatten().collect()))
    }
}

fn first_page(mut key: Key) -> Range {
    if key.table == Table::RequestKeys && key.partition.len() > REQUEST_PARTITION_BYTES {
        key.sort = key.partition.split_off(REQUEST_PARTITION_BYTES);
        return Range::one(key);
    }
    Range::all(key, PAGE_ROWS)
}
