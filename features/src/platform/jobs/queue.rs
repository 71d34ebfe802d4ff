//! Scheduling: writes a job where its slot's worker is certain to find it.

use std::sync::Arc;

use bytes::Bytes;
use schema::record::{JobCursor, JobRow, Record};
use schema::{JobId, SlotId};
use store::{Error, Expect, RecordsExt};
use uuid::Uuid;

use super::{BUCKET_MS, HINTS};
use crate::platform::host::{Host, now_ms};

pub const PAYLOAD_BYTES_MAX: usize = 32 * 1024;
/// Each slot of a queue is polled separately, so a queue uses only the first few. Lowering this would strand stored jobs.
const SLOTS_MAX: u16 = 8;

/// A named queue. Any node can schedule jobs on it.
#[derive(Clone)]
pub struct Queue {
    pub(super) host: Host,
    pub(super) name: &'static str,
    clock: Arc<dyn Fn() -> u64 + Send + Sync>,
}

impl Queue {
    pub fn new(host: Host, name: &'static str) -> Self {
        Self { host, name, clock: Arc::new(now_ms) }
    }

    /// Replaces the system clock, in milliseconds since 1970.
    pub fn with_clock(self, clock: impl Fn() -> u64 + Send + Sync + 'static) -> Self {
        Self { clock: Arc::new(clock), ..self }
    }

    /// Schedules a job for `due`, in milliseconds since 1970. On success the job is durable. After an error it may still run.
    pub async fn schedule(&self, due: u64, payload: Bytes) -> Result<JobId, Error> {
        if payload.len() > PAYLOAD_BYTES_MAX {
            return Err(Error::Unusable(format!("the job payload has {} bytes; the limit is {PAYLOAD_BYTES_MAX}", payload.len())));
        }
        let id = JobId(Uuid::new_v4());
        let slot = SlotId(u16::from(id.as_bytes()[0]) % self.slots());
        self.insert(JobRow { queue: self.name.into(), slot, bucket: 0, due: due.max(self.now()), id, attempt: 0, payload }).await?;
        Ok(id)
    }

    /// The worker closes a bucket and then reads it. This writes the row and then checks that the bucket is open. One of the two
    /// therefore sees the other, however slow the write and however far the clocks differ.
    pub(super) async fn insert(&self, mut row: JobRow) -> Result<(), Error> {
        let records = self.host.records();
        row.bucket = row.due / BUCKET_MS;
        loop {
            records.store(&row, Expect::Absent).await?;
            let (cursor, _) = self.cursor(row.slot).await?;
            if row.bucket >= cursor.open {
                self.host.send_to_slot_owner(row.slot, HINTS, &self.hint(row.slot));
                return Ok(());
            }
            records.delete(row.key()).await?;
            row.bucket = cursor.open;
        }
    }

    /// The slot's cursor and its version. It is created on first use.
    async fn cursor(&self, slot: SlotId) -> Result<(JobCursor, u64), Error> {
        loop {
            if let Some(stored) = self.host.records().fetch(JobCursor::key_of(self.name, slot)).await? {
                return Ok(stored);
            }
            let bucket = self.now() / BUCKET_MS;
            let first = JobCursor { queue: self.name.into(), slot, open: bucket, bucket, from: Bytes::new() };
            self.host.records().store(&first, Expect::Absent).await?;
        }
    }

    pub(super) fn hint(&self, slot: SlotId) -> String {
        format!("{}/{}", self.name, slot.0)
    }

    pub(super) fn slots(&self) -> u16 {
        self.host.slots().min(SLOTS_MAX)
    }

    pub(super) fn now(&self) -> u64 {
        (self.clock)()
    }
}
