//! Durable jobs: work that runs at or after a given time, at least once, across restarts and slot moves.
//!
//! A queue is spread over a few slots, whose owners poll it. Each slot keeps its jobs in time buckets. A past bucket is closed,
//! drained and never read again, so reads do not cross the tombstones of finished jobs. Scheduling wakes the owner with a
//! best-effort hint, so an idle slot is read rarely.

mod queue;
mod worker;

use std::time::Duration;

use bytes::Bytes;
use schema::{Cmid, JobId};

pub use queue::{PAYLOAD_BYTES_MAX, Queue};
pub use worker::run;

/// The width of a time bucket. It is part of the stored format.
const BUCKET_MS: u64 = 10_000;
/// The broadcast topic of wake-up hints.
const HINTS: &str = "jobs.scheduled";

#[derive(Clone, PartialEq, Eq)]
pub struct Job {
    /// The same for every attempt.
    pub id: JobId,
    /// The number of earlier attempts that failed.
    pub attempt: u32,
    pub payload: Bytes,
}

impl Job {
    /// The request id for a job that submits a command, so that a repeated run takes effect once.
    pub fn cmid(&self) -> Cmid {
        Cmid(uuid::Uuid::new_v8(*self.id.as_bytes()))
    }
}

pub trait Handler: Send + Sync + 'static {
    /// A longer run is cancelled and counts as a failure. A slow job delays later jobs of its queue, so long work should do one step
    /// and schedule the next.
    const TIMEOUT: Duration = Duration::from_secs(60);

    /// Must be idempotent. An error is logged and the job is retried with back-off; return `Ok` to give up.
    fn run(&self, job: &Job) -> impl Future<Output = anyhow::Result<()>> + Send;
}
