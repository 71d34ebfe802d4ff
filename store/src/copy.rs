//! Everything of an installation from the store of one machine into another store, through `Records`. The source stands still and its
//! journal is in the projections: the journal itself stays behind, and so do rows that speak of it. Copying a part again changes nothing.

use std::collections::BTreeMap;
use std::pin::pin;

use futures_util::{StreamExt, TryStreamExt, stream};
use schema::record::{Installation, Key, Mode, Table};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::insist::insist;
use crate::{Embedded, Error, Expect, Put, Range, Records, RecordsExt, Row, Write};

const PAGE_ROWS: usize = 4_096;
/// The next are on their way while the slowest rows of one are waited for.
const PAGES_AT_ONCE: usize = 3;
/// Rows that go one by one, and ranges that are read, at once.
const AT_ONCE: usize = 64;
/// How far a journal is, and whose it was: the other store's begins anew.
const STAYS: [Table; 2] = [Table::Watermarks, Table::Grants];

/// Of one table: its rows, and a sum over them that does not depend on their order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sum {
    pub rows: u64,
    pub hash: u64,
}

/// What one side has, by table.
pub type Sums = BTreeMap<Table, Sum>;

/// From after `done` on. `told` hears of the last row that is safe on the other side, and how many went since it was told last.
/// Errors: `to` has the data of another installation, or does not answer; then it goes on from what was told last.
pub async fn copy(from: &Embedded, to: &dyn Records, done: Option<Key>, mut told: impl FnMut(&Key, usize)) -> Result<(), Error> {
    claim(from, to).await?;
    let read = async |after: Option<Key>| {
        let rows = from.rows(after, PAGE_ROWS).await?;
        let last = rows.last().map(|row| row.key.clone());
        Ok::<_, Error>(last.map(|last| ((last.clone(), rows), Some(last))))
    };
    let put = async |(last, rows): (Key, Vec<Row>)| {
        insist(|| put_all(to, rows.clone())).await?;
        Ok((last, rows.len()))
    };
    let mut put = pin!(stream::try_unfold(done, read).map_ok(put).try_buffered(PAGES_AT_ONCE));
    while let Some((last, count)) = put.try_next().await? {
        told(&last, count);
    }
    // `compare` finds whatever a power cut took before this point.
    if let Some(barrier) = to.write_barrier().await? {
        barrier.await?;
    }
    to.sync().await
}

/// Reads everything that `from` has on both sides. Equal sums: it is all there, as it was.
pub async fn compare(from: &Embedded, to: &dyn Records, mut told: impl FnMut(usize)) -> Result<(Sums, Sums), Error> {
    let (mut ours, mut theirs, mut after) = (Sums::new(), Sums::new(), None);
    loop {
        let rows = from.rows(after, PAGE_ROWS).await?;
        let Some(last) = rows.last().map(|row| row.key.clone()) else { return Ok((ours, theirs)) };
        let rows: Vec<Row> = rows.into_iter().filter(moves).collect();
        // A database reads request keys only one at a time.
        let ranges = rows.chunk_by(|one, next| one.key.table != Table::RequestKeys && is_beside(&one.key, &next.key)).map(range_of);
        let scan = |range: Range| insist(move || to.scan(range.clone()));
        let found: Vec<Vec<Row>> = stream::iter(ranges).map(scan).buffered(AT_ONCE).try_collect().await?;
        told(rows.len());
        rows.iter().for_each(|row| add(&mut ours, row));
        found.iter().flatten().for_each(|row| add(&mut theirs, row));
        after = Some(last);
    }
}

/// The other store is this installation's from now on.
async fn claim(from: &Embedded, to: &dyn Records) -> Result<(), Error> {
    let Some((ours, _)) = from.fetch::<Installation>(Installation::key_of()).await? else {
        return Err(Error::Unusable("nothing to copy: the source store has never been used".into()));
    };
    insist(|| to.put(Installation::key_of(), schema::wire::to_msgpack(&ours), Expect::Absent)).await?;
    match insist(|| to.get(Installation::key_of())).await? {
        Some(row) if crate::records::decode::<Installation>(&row)?.id == ours.id => Ok(()),
        _ => Err(Error::Unusable("the destination holds data of another installation; copy into an empty store".into())),
    }
}

async fn put_all(to: &dyn Records, rows: Vec<Row>) -> Result<(), Error> {
    let (stamped, single): (Vec<Row>, Vec<Row>) = rows.into_iter().filter(moves).partition(|row| row.key.table.mode() == Mode::Stamped);
    let writes = stamped.into_iter().map(|Row { key, value, stamp }| Write { key, stamp, value: Some(value) }).collect();
    to.put_many(writes).await?;
    // Those with a condition one after the other within a partition: a database lets only one at a time through there, and many that try at
    // once keep each other from getting anywhere.
    let waits = |one: &Row, next: &Row| one.key.table.mode() == Mode::Conditional && is_beside(&one.key, &next.key);
    let groups: Vec<Vec<Row>> = single.chunk_by(waits).map(<[Row]>::to_vec).collect();
    let each = async |rows: Vec<Row>| {
        for row in rows {
            put_one(to, row).await?;
        }
        Ok(())
    };
    stream::iter(groups).map(each).buffer_unordered(AT_ONCE).try_collect().await
}

async fn put_one(to: &dyn Records, Row { key, value, stamp }: Row) -> Result<(), Error> {
    if key.table.mode() == Mode::Max {
        return to.put_max(key, value, stamp).await;
    }
    // One that is there was copied before: nobody else writes to it yet.
    match to.put(key, value, Expect::Absent).await? {
        Put::Done { .. } | Put::Conflict { .. } => Ok(()),
    }
}

fn moves(row: &Row) -> bool {
    !STAYS.contains(&row.key.table)
}

fn is_beside(one: &Key, next: &Key) -> bool {
    (one.table, &one.partition) == (next.table, &next.partition)
}

/// From the first to the last of rows of one partition.
fn range_of(rows: &[Row]) -> Range {
    let (first, last) = (&rows[0].key, &rows[rows.len() - 1].key);
    Range::all(first.clone(), rows.len() + 1).from(first.sort.clone()).to([&last.sort[..], &[0]].concat())
}

/// Versions count from one in the other store: they say nothing of the row.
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
