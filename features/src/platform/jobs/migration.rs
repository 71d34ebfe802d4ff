//! Moves the jobs of feature level 1 into indexed buckets, once per installation. It lists the table's partitions, so empty time costs
//! nothing.
//!
//! That layout has no index. A cursor per queue and slot names the first 10-second bucket that may still have jobs.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use schema::SlotId;
use schema::record::{JobCursor, JobMigration, JobRow, Key, Record, Table};
use schema::timing::Backoff;
use store::{Error, Expect, Range, RecordsExt};

use crate::platform::batches::in_batches;
use crate::platform::host::tick;
use crate::platform::jobs::{Bucket, POLL, Queue, next_page};

const PARTITIONS_PER_PAGE: usize = 500;
const CONCURRENT_BUCKETS: usize = 16;
const ROWS_PER_PAGE: usize = 32;
const BACKOFF: Backoff = Backoff::new(POLL, Duration::from_secs(60));

/// Migrates the jobs of all queues while this node serves the first slot. `queue` only provides the host and the clock.
pub async fn migrate(queue: &Queue) {
    for failures in 0.. {
        while !queue.host.serves(SlotId(0)) {
            tick::sleep(POLL).await;
        }
        let Err(error) = move_all(queue).await else { return };
        tracing::warn!(%error, "cannot migrate the jobs of an earlier release; retrying");
        tokio::time::sleep(BACKOFF.delay(failures)).await;
    }
}

async fn move_all(queue: &Queue) -> Result<(), Error> {
    let records = queue.host.records();
    if records.fetch::<JobMigration>(JobMigration::key_of()).await?.is_some_and(|(state, _)| state.is_done) {
        return Ok(());
    }
    let mut after = Key::new(Table::Jobs, &[], &[]);
    let mut moved = 0;
    let mut first_buckets: HashMap<Key, u64> = HashMap::new();
    loop {
        let partitions = records.partitions(after, PARTITIONS_PER_PAGE).await?;
        let Some(last) = partitions.last().cloned() else { break };
        let mut pending = Vec::new();
        for partition in partitions {
            let Some((cursor, bucket)) = parse(&partition) else { continue };
            // A database still lists the buckets that were drained in the last days.
            if !first_buckets.contains_key(&cursor) {
                let first = records.fetch::<JobCursor>(cursor.clone()).await?.map_or(0, |(cursor, _)| cursor.bucket);
                first_buckets.insert(cursor.clone(), first);
            }
            if bucket >= first_buckets[&cursor] {
                pending.push(partition);
            }
        }
        let moves: Vec<_> = pending.iter().map(|partition| move_bucket(queue, partition)).collect();
        moved += in_batches(CONCURRENT_BUCKETS, moves).await?.into_iter().sum::<usize>();
        if !pending.is_empty() {
            tracing::info!(moved, "migrating the jobs of an earlier release");
        }
        after = last;
    }
    records.store(&JobMigration { is_done: true }, Expect::Any).await.map(drop)
}

/// The key of a legacy partition's cursor, and its bucket. The inverse of [`JobRow::partition`].
fn parse(partition: &Key) -> Option<(Key, u64)> {
    let (slot, rest) = partition.partition.split_first_chunk::<2>()?;
    let (bucket, queue) = rest.split_first_chunk::<8>()?;
    let cursor = JobCursor::key_of(str::from_utf8(queue).ok()?, SlotId(u16::from_be_bytes(*slot)));
    let bucket = u64::from_be_bytes(*bucket);
    Bucket(bucket).is_legacy().then_some((cursor, bucket))
}

/// Returns the number of jobs moved. A crash between a job's two writes only makes it run twice.
async fn move_bucket(queue: &Queue, partition: &Key) -> Result<usize, Error> {
    let records = queue.host.records();
    let mut from = Some(Bytes::new());
    let mut moved = 0;
    while let Some(start) = from {
        let range = Range::all(partition.clone(), ROWS_PER_PAGE).from(start);
        let rows: Vec<JobRow> = records.list(range).await?.into_iter().map(|(row, _)| row).collect();
        for row in &rows {
            queue.insert(JobRow { due: row.due.max(queue.now()), ..row.clone() }).await?;
            records.delete(row.key()).await?;
        }
        (from, moved) = (next_page(&rows, ROWS_PER_PAGE), moved + rows.len());
    }
    Ok(moved)
}
