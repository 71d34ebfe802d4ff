//! Copies an installation from an embedded store into another store, through `Records`. Copying is idempotent.
//!
//! The source must be idle and fully projected: neither the journal nor the rows that describe it are copied.

pub mod completion;

use std::collections::BTreeMap;
use std::pin::pin;

use futures_util::{StreamExt, TryStreamExt, stream};
use schema::record::{Installation, Key, Mode, Table};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::recovery::halt_key;
use crate::retry::retry_bulk;
use crate::{Embedded, Error, Expect, Put, Range, Records, RecordsExt, Row, Write, level};

const PAGE_ROWS: usize = 4_096;
/// Later pages are sent while the slowest rows of an earlier one are still in flight.
const PAGES_IN_FLIGHT_MAX: usize = 3;
/// The concurrency limit for single-row writes and for range reads.
const CALLS_IN_FLIGHT_MAX: usize = 64;
/// These tables describe the store itself, and its journal's progress and ownership. The destination starts a new journal.
const SKIPPED_TABLES: [Table; 2] = [Table::Watermarks, Table::Grants];

/// The row count and an order-independent checksum of one table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sum {
    pub rows: u64,
    pub hash: u64,
}

pub type Sums = BTreeMap<Table, Sum>;

/// Copies all rows after `done`. `on_progress` gets the last key that `to` has accepted, and the row count since its previous call.
///
/// Errors: `to` holds another installation's data, or does not respond. After the latter, resume from the last reported key.
pub async fn copy(from: &Embedded, to: &dyn Records, done: Option<Key>, mut on_progress: impl FnMut(&Key, usize)) -> Result<(), Error> {
    claim(from, to).await?;
    // The destination may already record a lower level, which copying the row would not replace.
    level::raise(to, level::read(from).await?).await?;
    let read = async |after: Option<Key>| {
        let rows = from.rows(after, PAGE_ROWS).await?;
        let last = rows.last().map(|row| row.key.clone());
        Ok::<_, Error>(last.map(|last| ((last.clone(), rows), Some(last))))
    };
    let put = async |(last, rows): (Key, Vec<Row>)| {
        retry_bulk(|| put_all(to, rows.clone())).await?;
        Ok((last, rows.len()))
    };
    let mut put = pin!(stream::try_unfold(done, read).map_ok(put).try_buffered(PAGES_IN_FLIGHT_MAX));
    while let Some((last, count)) = put.try_next().await? {
        on_progress(&last, count);
    }
    // `compare` detects rows that a power cut lost before this point.
    retry_bulk(|| async {
        if let Some(barrier) = to.write_barrier().await? {
            barrier.await?;
        }
        to.sync().await
    })
    .await
}

/// Reads every row of `from` in both stores and returns the checksums of `from` and `to`. Equal checksums mean a complete, exact copy.
pub async fn compare(from: &Embedded, to: &dyn Records, mut on_progress: impl FnMut(usize)) -> Result<(Sums, Sums), Error> {
    let mut source = Sums::new();
    let mut destination = Sums::new();
    let mut after = None;
    loop {
        let rows = from.rows(after, PAGE_ROWS).await?;
        let Some(last) = rows.last().map(|row| row.key.clone()) else { return Ok((source, destination)) };
        let rows: Vec<Row> = rows.into_iter().filter(is_copied).collect();
        // A database reads request keys only one at a time.
        let ranges = rows.chunk_by(|one, next| one.key.table != Table::RequestKeys && is_same_partition(&one.key, &next.key)).map(range_of);
        let scan = |range: Range| retry_bulk(move || to.scan(range.clone()));
        let found: Vec<Vec<Row>> = stream::iter(ranges).map(scan).buffered(CALLS_IN_FLIGHT_MAX).try_collect().await?;
        on_progress(rows.len());
        rows.iter().for_each(|row| add(&mut source, row));
        found.iter().flatten().for_each(|row| add(&mut destination, row));
        after = Some(last);
    }
}

/// Errors: the source is empty or halted.
async fn source_installation(from: &Embedded) -> Result<Installation, Error> {
    let Some((installation, _)) = from.fetch::<Installation>(Installation::key_of()).await? else {
        return Err(Error::Unusable("nothing to copy: the source store has never been used".into()));
    };
    if from.get(halt_key(installation.id)).await?.is_some() {
        return Err(Error::Unusable("the source store has lost acknowledged events; run `hubbub store resume` on it first".into()));
    }
    Ok(installation)
}

/// Marks the destination as belonging to this installation.
async fn claim(from: &Embedded, to: &dyn Records) -> Result<(), Error> {
    let installation = source_installation(from).await?;
    retry_bulk(|| to.put(Installation::key_of(), schema::wire::to_msgpack(&installation), Expect::Absent)).await?;
    match retry_bulk(|| to.get(Installation::key_of())).await? {
        Some(row) if crate::records::decode::<Installation>(&row)?.id == installation.id => Ok(()),
        _ => Err(Error::Unusable("the destination holds data of another installation; copy into an empty store".into())),
    }
}

async fn put_all(to: &dyn Records, rows: Vec<Row>) -> Result<(), Error> {
    let (stamped, single): (Vec<Row>, Vec<Row>) = rows.into_iter().filter(is_copied).partition(|row| row.key.table.mode() == Mode::Stamped);
    let writes = stamped.into_iter().map(|Row { key, value, stamp }| Write { key, stamp, value: Some(value) }).collect();
    to.put_many(writes).await?;
    // A database serialises the conditional writes of one partition, and concurrent attempts starve each other.
    let must_serialise = |one: &Row, next: &Row| one.key.table.mode() == Mode::Conditional && is_same_partition(&one.key, &next.key);
    let groups: Vec<Vec<Row>> = single.chunk_by(must_serialise).map(<[Row]>::to_vec).collect();
    let put_group = async |rows: Vec<Row>| {
        for row in rows {
            put_one(to, row).await?;
        }
        Ok(())
    };
    stream::iter(groups).map(put_group).buffer_unordered(CALLS_IN_FLIGHT_MAX).try_collect().await
}

async fn put_one(to: &dyn Records, Row { key, value, stamp }: Row) -> Result<(), Error> {
    if key.table.mode() == Mode::Max {
        return to.put_max(key, value, stamp).await;
    }
    // A conflict means that the row was copied earlier, because the destination has no other writer yet.
    match to.put(key, value, Expect::Absent).await? {
        Put::Done { .. } | Put::Conflict { .. } => Ok(()),
    }
}

fn is_copied(row: &Row) -> bool {
    !SKIPPED_TABLES.contains(&row.key.table)
}

fn is_same_partition(one: &Key, next: &Key) -> bool {
    (one.table, &one.partition) == (next.table, &next.partition)
}

/// Returns the range that spans `rows`, which must be sorted and in one partition.
fn range_of(rows: &[Row]) -> Range {
    let first = &rows[0].key;
    let last = &rows[rows.len() - 1].key;
    Range::all(first.clone(), rows.len() + 1).from(first.sort.clone()).to([&last.sort[..], &[0]].concat())
}

/// Versions are left out of the checksum, because they restart at 1 in the destination.
fn add(sums: &mut Sums, row: &Row) {
    let mut hash = Xxh3::new();
    for part in [&row.key.partition, &row.key.sort, &row.value] {
        hash.update(&xxh3_64(part).to_be_bytes());
    }
    if row.key.table.mode() != Mode::Conditional {
        hash.update(&row.stamp.to_be_bytes());
    }
    let sum = sums.entry(row.key.table).or_default();
    sum.rows += 1;
    sum.hash = sum.hash.wrapping_add(hash.digest());
}
