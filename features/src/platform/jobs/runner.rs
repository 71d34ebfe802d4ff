//! Runs one attempt of a job, and schedules the next after a failure.

use std::collections::HashSet;
use std::fmt;
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use futures_util::future::{BoxFuture, try_join_all};
use metrics::{Counter, Gauge, counter, gauge};
use schema::JobId;
use schema::record::{JobRow, Record};
use schema::timing::Backoff;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::{Handler, Job, Queue};
use crate::platform::retry::catch_panic;

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(3_600));
/// Their delays add up to 17 minutes, which outlasts a short outage, a limit per minute and the usual greylisting.
const ORDINARY_RETRIES: u32 = 10;

/// A handler's error when the named service asks to try later. Unlike after [`Queue::reschedule`], the job keeps its id.
#[derive(Debug)]
pub(crate) struct Deferred(pub &'static str);

impl fmt::Display for Deferred {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} deferred the request", self.0)
    }
}

/// Ordinary throttling is no failure, but a job that stays deferred has failed.
fn counts_as_failure(error: &anyhow::Error, earlier_attempts: u32) -> bool {
    !error.is::<Deferred>() || is_persistent(earlier_attempts)
}

fn is_persistent(earlier_attempts: u32) -> bool {
    earlier_attempts >= ORDINARY_RETRIES
}

/// Attempts that have run and whose rows are still stored. The slot's next owner repeats them.
pub(super) type Finished = HashSet<(JobId, u32)>;

/// A [`Handler`] as a trait object, so that the workers are compiled once.
trait AnyHandler: Send + Sync {
    fn run_timed<'a>(&'a self, job: &'a Job) -> BoxFuture<'a, anyhow::Result<()>>;
}

impl<H: Handler> AnyHandler for H {
    fn run_timed<'a>(&'a self, job: &'a Job) -> BoxFuture<'a, anyhow::Result<()>> {
        Box::pin(catch_panic(async move { timeout(H::TIMEOUT, self.run(job)).await.context("the job timed out")? }))
    }
}

pub(super) struct Runner {
    pub queue: Queue,
    handler: Box<dyn AnyHandler>,
    /// Enforces [`Handler::concurrency`], in order of arrival.
    turns: Semaphore,
    failures: Counter,
    persistent_failures: Counter,
}

impl Runner {
    pub fn new(queue: Queue, handler: impl Handler) -> Self {
        let failures =
            counter!(description: "Job attempts that failed and will be retried.", "hubbub_jobs_failures_total", "queue" => queue.name);
        let turns = Semaphore::new(handler.concurrency().clamp(1, Semaphore::MAX_PERMITS));
        let persistent_failures = queue.persistent_failures();
        Self { queue, handler: Box::new(handler), turns, failures, persistent_failures }
    }

    pub fn lag(&self) -> Gauge {
        gauge!(
            description: "How far a job queue is behind its schedule. About one second is normal; if it keeps growing, jobs are slow or the store is failing.",
            "hubbub_jobs_lag_seconds",
            "queue" => self.queue.name
        )
    }

    /// Concurrently attempts the rows that are not finished, and adds them to `finished`.
    pub(crate) async fn attempt_all(&self, rows: &[JobRow], finished: &mut Finished) -> Result<(), store::Error> {
        let attempts: Vec<_> = rows.iter().filter(|row| !finished.contains(&(row.id, row.attempt))).map(|row| self.attempt(row)).collect();
        try_join_all(attempts).await?;
        finished.extend(rows.iter().map(|row| (row.id, row.attempt)));
        Ok(())
    }

    /// Succeeds once the job has succeeded or its next attempt is stored.
    async fn attempt(&self, row: &JobRow) -> Result<(), store::Error> {
        let _turn = self.turns.acquire().await.expect("the semaphore is never closed");
        let job = Job { id: row.id, attempt: row.attempt, payload: row.payload.clone() };
        let Err(error) = self.handler.run_timed(&job).await else { return Ok(()) };
        if !self.queue.is_served() {
            // The next owner finds the row, so a retry would run the job twice.
            return Err(store::Error::Unknown("the slot moved".into()));
        }
        let queue = self.queue.name;
        let delay = BACKOFF.delay(row.attempt);
        if counts_as_failure(&error, row.attempt) {
            tracing::warn!(queue, job = %row.id, retry_in_s = delay.as_secs(), error = format!("{error:#}"), "job failed");
            self.failures.increment(1);
            self.persistent_failures.increment(is_persistent(row.attempt).into());
        }
        let due = self.queue.now().max(row.due) + delay.as_millis() as u64;
        self.queue.insert(JobRow { due, attempt: row.attempt.saturating_add(1), ..row.clone() }).await
    }
}

/// The sort key at which the next page starts, if this one is full.
pub(crate) fn next_page(rows: &[JobRow], limit: usize) -> Option<Bytes> {
    rows.last().filter(|_| rows.len() == limit).map(|last| [&last.key().sort[..], &[0]].concat().into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mail::SendError;

    #[test]
    fn failure_is_persistent_after_17_minutes_of_retries() {
        let waited: Duration = (0..).take_while(|attempt| !is_persistent(*attempt)).map(|attempt| BACKOFF.delay(attempt)).sum();
        assert_eq!(waited.as_secs() / 60, 17);
    }

    #[test]
    fn deferred_mail_counts_as_a_failure_only_if_it_stays_deferred() {
        let counts = |failed: SendError| {
            [0, ORDINARY_RETRIES - 1, ORDINARY_RETRIES].map(|earlier| counts_as_failure(&failed.to_job_error(), earlier))
        };
        assert_eq!(counts(SendError::Deferred), [false, false, true]);
        assert_eq!(counts(SendError::Unreachable), [true; 3]);
        assert_eq!(counts(SendError::Misconfigured(schema::ErrorCode::Unavailable.into())), [true; 3]);
    }
}
