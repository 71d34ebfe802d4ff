//! The job layout of feature level 1, which a cluster keeps while it has nodes of that level.
//!
//! A queue uses a few slots and has no index. A cursor per queue and slot passes over every 10-second bucket.

mod migration;
mod worker;

use bytes::Bytes;
use schema::SlotId;
use schema::record::{JobCursor, JobMigration, JobRow, Record};
use store::{Error, Expect, RecordsExt};

pub(super) use self::migration::migrate;
pub(super) use self::worker::run;
use super::{BUCKET_MS, Queue};

/// The topic of wake-up hints.
const HINTS: &str = "jobs.scheduled";
const SLOTS_MAX: u16 = 8;

/// Returns false if the job must go into an indexed bucket, because other nodes have already seen the feature level rise.
///
/// The worker closes a bucket and then reads it. This writes the row and then checks that the bucket is open, so one of the two sees the
/// other. The migration announces itself in the same way.
pub(super) async fn insert(queue: &Queue, mut row: JobRow) -> Result<bool, Error> {
    let records = queue.host.records();
    (row.slot, row.bucket) = (SlotId(u16::from(row.id.as_bytes()[0]) % slots(queue)), row.due / BUCKET_MS);
    loop {
        records.store(&row, Expect::Absent).await?;
        let open = cursor(queue, row.slot).await?.open;
        let is_migrated = records.get(JobMigration::key_of()).await?.is_some();
        if row.bucket >= open && !is_migrated {
            queue.host.send_to_slot_owner(row.slot, HINTS, &hint(queue, row.slot));
            return Ok(true);
        }
        records.delete(row.key()).await?;
        if is_migrated {
            return Ok(false);
        }
        row.bucket = open;
    }
}

/// The cursor is created on first use.
async fn cursor(queue: &Queue, slot: SlotId) -> Result<JobCursor, Error> {
    loop {
        if let Some((cursor, _)) = queue.host.records().fetch(JobCursor::key_of(queue.name, slot)).await? {
            return Ok(cursor);
        }
        let bucket = queue.now() / BUCKET_MS;
        let first = JobCursor { queue: queue.name.into(), slot, open: bucket, bucket, from: Bytes::new() };
        queue.host.records().store(&first, Expect::Absent).await?;
    }
}

fn hint(queue: &Queue, slot: SlotId) -> String {
    format!("{}/{}", queue.name, slot.0)
}

fn slots(queue: &Queue) -> u16 {
    queue.host.slots().min(SLOTS_MAX)
}
