//! Scheduling: writes a job where its slot's worker is certain to find it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metrics::{Counter, counter};
use schema::future::boxed;
use schema::record::{JobIndex, JobRow, Record};
use schema::{JobId, SlotId};
use store::{Error, Expect, RecordsExt};
use uuid::Uuid;

use super::Job;
use super::agenda::{self, SlotBucket};
use super::bucket::{self, Bucket};
use crate::platform::host::Host;
use crate::platform::rows;

pub const PAYLOAD_BYTES_MAX: usize = 32 * 1024;
/// The slot of an id that starts with two zero bytes, in every layout and release.
const PINNED_SLOT: SlotId = SlotId(0);

/// A named queue. Any node can schedule jobs on it.
#[derive(Clone)]
pub struct Queue {
    pub(crate) host: Host,
    pub(super) name: &'static str,
    is_pinned: bool,
    clock: Option<Arc<dyn Fn() -> u64 + Send + Sync>>,
}

impl Queue {
    pub fn new(host: Host, name: &'static str) -> Self {
        Self { host, name, is_pinned: false, clock: None }
    }

    /// Keeps all jobs in one slot, so that one node runs them and can apply a limit that holds for the whole cluster.
    pub(crate) fn pinned(self) -> Self {
        Self { is_pinned: true, ..self }
    }

    /// False if another node runs the jobs of this pinned queue.
    pub(crate) fn is_served(&self) -> bool {
        !self.is_pinned || self.host.serves(PINNED_SLOT)
    }

    /// Raises the operator's alert. The runner counts a job that keeps failing; a handler that gives up earlier may count it itself.
    pub(crate) fn persistent_failures(&self) -> Counter {
        counter!(
            description: "Failed attempts of jobs that have been failing for 17 minutes, and data exports that failed for good.",
            "hubbub_jobs_persistent_failures_total", "queue" => self.name
        )
    }

    /// Deletes the jobs of a pinned queue whose payload matches. A job that is running is not stopped, and may be retried.
    pub(crate) async fn cancel(&self, matches: &(dyn Fn(&[u8]) -> bool + Sync)) -> Result<(), Error> {
        debug_assert!(self.is_pinned);
        let index = rows::load(&self.host, JobIndex::empty(PINNED_SLOT)).await?;
        for listed in index.buckets {
            if listed.queue == self.name {
                let partition = JobRow::partition(self.name, PINNED_SLOT, listed.bucket);
                rows::delete_where(self.host.records(), partition, |row: &JobRow| matches(&row.payload)).await?;
            }
        }
        Ok(())
    }

    /// Replaces the node's clock, in milliseconds since 1970.
    pub fn with_clock(self, clock: impl Fn() -> u64 + Send + Sync + 'static) -> Self {
        Self { clock: Some(Arc::new(clock)), ..self }
    }

    /// Schedules a job for `due`, in milliseconds since 1970. On success the job is durable. After an error it may still run.
    pub async fn schedule(&self, due: u64, payload: Bytes) -> Result<JobId, Error> {
        self.schedule_attempt(due, 0, payload).await
    }

    /// Schedules the next attempt without counting a failure. It gets a new id, and so a random slot unless the queue is pinned.
    pub(crate) async fn reschedule(&self, job: &Job, delay: Duration) -> Result<(), Error> {
        self.schedule_attempt(self.now() + delay.as_millis() as u64, job.attempt + 1, job.payload.clone()).await?;
        Ok(())
    }

    async fn schedule_attempt(&self, due: u64, attempt: u32, payload: Bytes) -> Result<JobId, Error> {
        if payload.len() > PAYLOAD_BYTES_MAX {
            return Err(Error::Unusable(format!("the job payload has {} bytes; the limit is {PAYLOAD_BYTES_MAX}", payload.len())));
        }
        let mut id = Uuid::new_v4().into_bytes();
        if self.is_pinned {
            id[..2].fill(0);
        }
        let id = JobId(Uuid::from_bytes(id));
        // A clock that may be wrong must not postpone a job that is due at once.
        let due = due.max(self.checked_now().unwrap_or(0));
        self.insert(JobRow { queue: self.name.into(), slot: SlotId(0), bucket: 0, due, id, attempt, payload }).await?;
        Ok(id)
    }

    /// Like [`Self::schedule`], after a delay that a jump of the clock does not lengthen.
    pub(crate) async fn schedule_in(&self, delay_ms: u64, payload: Bytes) -> Result<JobId, Error> {
        self.schedule(self.now() + delay_ms, payload).await
    }

    /// Chooses the row's slot and bucket. The row must be written before its bucket is listed; see the worker's `retire`.
    pub(crate) async fn insert(&self, mut row: JobRow) -> Result<(), Error> {
        boxed(async move {
            let records = self.host.records();
            let now = self.now();
            let [high, low, ..] = *row.id.as_bytes();
            let slot = SlotId(u16::from_be_bytes([high, low]) % self.host.slots());
            let mut bucket = Bucket::of(row.due, now);
            loop {
                (row.slot, row.bucket) = (slot, bucket.0);
                records.store(&row, Expect::Absent).await?;
                let name = row.queue.as_str();
                let seal = rand::random::<u64>();
                let list = move |index: &mut JobIndex| Ok::<_, Error>(bucket::list(index, name, bucket, now, seal));
                let Some(other) = rows::modify(&self.host, JobIndex::empty(slot), list).await? else {
                    agenda::send_hint(&self.host, name, SlotBucket { slot, bucket }, row.due);
                    return Ok(());
                };
                records.delete(row.key()).await?;
                bucket = other;
            }
        })
        .await
    }

    pub(crate) fn now(&self) -> u64 {
        self.clock.as_ref().map_or_else(|| self.host.steady_ms(), |clock| clock())
    }

    /// The time up to which jobs may run. `None` while none may.
    pub(super) fn checked_now(&self) -> Option<u64> {
        let checked = self.host.try_checked_ms()?;
        Some(self.clock.as_ref().map_or(checked, |clock| clock()))
    }
}
