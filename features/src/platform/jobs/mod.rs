//! Durable jobs: work that runs at or after a given time, at least once, across restarts and slot moves.
//!
//! Jobs are spread over all slots, unless their queue is pinned, and kept in time buckets. One row per slot lists the buckets of all
//! queues, so the slot's owner never reads empty time. It reads that index at a takeover, and afterwards learns of new jobs from
//! best-effort hints.

mod agenda;
mod bucket;
mod migration;
mod queue;
mod runner;
mod worker;

use std::time::Duration;

use bytes::Bytes;
use schema::{Cmid, JobId};

pub(crate) use agenda::JobSchedule;
pub(crate) use bucket::Bucket;
pub use queue::{PAYLOAD_BYTES_MAX, Queue};
use runner::Runner;
pub(crate) use runner::{Deferred, next_page};

/// The width of the narrowest time bucket. It is part of the stored format.
const BUCKET_MS: u64 = 10_000;
/// How often a worker looks at the clock.
pub(crate) const POLL: Duration = Duration::from_secs(1);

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

    /// How many of the queue's jobs a node runs at a time. The others wait for their turn, which counts as lag of the queue but not
    /// towards `TIMEOUT`. By default only the worker's reading limits them, to 256.
    fn concurrency(&self) -> usize {
        usize::MAX
    }

    /// Must be idempotent. An error is logged and the job is retried with back-off; return `Ok` to give up.
    fn run(&self, job: &Job) -> impl Future<Output = anyhow::Result<()>> + Send;
}

/// Runs the queue's jobs until the future is dropped. Every node must run the same queues.
pub async fn run<H: Handler>(queue: Queue, handler: H) {
    let runner = Runner::new(queue, handler);
    tokio::join!(agenda::watch(&runner.queue), worker::run(&runner));
}
