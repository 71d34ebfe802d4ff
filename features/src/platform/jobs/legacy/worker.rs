//! Polls the slots of a queue that this node serves, and runs the jobs that are due.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use futures_util::future::join_all;
use schema::SlotId;
use schema::record::{JobCursor, JobRow, Record};
use store::{Expect, Put, Range, RecordsExt};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::Instant;

use super::{HINTS, hint, slots};
use crate::platform::host::tick;
use crate::platform::jobs::runner::{Finished, Runner, next_page};
use crate::platform::jobs::{BUCKET_MS, POLL, Queue};

/// An idle slot is polled in full this often, which bounds the delay after a lost hint.
const IDLE_POLL: Duration = Duration::from_secs(30);
/// Jobs of one slot that are read together and run concurrently.
const PAGE: usize = 32;
/// While catching up after downtime, the cursor is stored once in this many empty buckets.
const EMPTY_BUCKETS_PER_SAVE: u64 = 360;

pub async fn run(runner: &Runner) {
    let queue = &runner.queue;
    let progress: Vec<AtomicU64> = (0..slots(queue)).map(|_| AtomicU64::new(queue.now())).collect();
    let hints = queue.host.subscribe(HINTS);
    let woken: Vec<AtomicBool> = (0..slots(queue)).map(|_| AtomicBool::new(false)).collect();
    let mut workers = Vec::new();
    for ((slot, done_until), woken) in (0..).zip(&progress).zip(&woken) {
        workers.push(Worker { queue, runner, slot: SlotId(slot), done_until, woken, idle: None, finished: Finished::new() }.run());
    }
    tokio::join!(join_all(workers), report_lag(runner, &progress), receive_hints(queue, hints, &woken));
}

async fn receive_hints(queue: &Queue, mut hints: Receiver<String>, woken: &[AtomicBool]) {
    let names: Vec<String> = (0..slots(queue)).map(|slot| hint(queue, SlotId(slot))).collect();
    loop {
        let hint = match hints.recv().await {
            Ok(hint) => Some(hint),
            Err(RecvError::Lagged(_)) => None,
            Err(RecvError::Closed) => return,
        };
        for (name, woken) in names.iter().zip(woken) {
            woken.fetch_or(hint.as_ref().is_none_or(|hint| hint == name), Ordering::SeqCst);
        }
    }
}

/// The state of a slot whose last full poll left no job in the current bucket.
#[derive(Clone, Copy)]
struct Idle {
    since: Instant,
    /// The newest bucket that was seen empty. `None` if the slot has never had a job.
    bucket: Option<u64>,
}

async fn report_lag(runner: &Runner, progress: &[AtomicU64]) {
    let (queue, lag) = (&runner.queue, runner.lag());
    loop {
        let done_until = progress.iter().map(|slot| slot.load(Ordering::Relaxed)).min().unwrap_or(u64::MAX);
        lag.set(Duration::from_millis(queue.now().saturating_sub(done_until)));
        tick::sleep(POLL).await;
    }
}

struct Worker<'a> {
    queue: &'a Queue,
    runner: &'a Runner,
    slot: SlotId,
    /// Every job that was due before this time has been attempted.
    done_until: &'a AtomicU64,
    woken: &'a AtomicBool,
    idle: Option<Idle>,
    finished: Finished,
}

impl Worker<'_> {
    async fn run(mut self) {
        loop {
            if let Some(now) = self.queue.checked_now() {
                match self.poll(now).await {
                    Ok(()) => self.done_until.store(now, Ordering::Relaxed),
                    Err(error) => {
                        tracing::warn!(queue = self.queue.name, slot = self.slot.0, %error, "cannot poll the job queue; retrying")
                    }
                }
            }
            tick::sleep(POLL).await;
        }
    }

    async fn poll(&mut self, now: u64) -> anyhow::Result<()> {
        let (idle, is_woken) = (self.idle.take(), self.woken.swap(false, Ordering::SeqCst));
        if !self.queue.host.serves(self.slot) {
            self.finished.clear();
            return Ok(());
        }
        if let Some(idle) = idle.filter(|idle| !is_woken && idle.since.elapsed() < IDLE_POLL) {
            let bucket = now / BUCKET_MS;
            if idle.bucket.is_none_or(|seen| seen == bucket) || (idle.bucket == bucket.checked_sub(1) && self.is_empty(bucket).await?) {
                self.idle = Some(Idle { bucket: idle.bucket.and(Some(bucket)), ..idle });
                return Ok(());
            }
        }
        self.poll_in_full(now).await
    }

    async fn is_empty(&self, bucket: u64) -> anyhow::Result<bool> {
        Ok(self.queue.host.records().scan(Range { limit: 1, ..self.range(bucket) }).await?.is_empty())
    }

    async fn poll_in_full(&mut self, now: u64) -> anyhow::Result<()> {
        let stored = self.queue.host.records().fetch::<JobCursor>(JobCursor::key_of(self.queue.name, self.slot)).await?;
        let Some((mut cursor, mut version)) = stored else {
            self.idle = Some(Idle { since: Instant::now(), bucket: None });
            return Ok(());
        };
        if cursor.open < now / BUCKET_MS {
            cursor.open = now / BUCKET_MS;
            version = self.save(&cursor, version).await?;
        }
        while cursor.bucket < cursor.open {
            let had_jobs = self.drain_page(&mut cursor).await?;
            if had_jobs || cursor.bucket == cursor.open || cursor.bucket % EMPTY_BUCKETS_PER_SAVE == 0 {
                version = self.save(&cursor, version).await?;
            }
        }
        if self.is_empty(cursor.open).await? {
            self.idle = Some(Idle { since: Instant::now(), bucket: Some(cursor.open) });
            return Ok(());
        }
        // Rows of the open bucket stay, because it is read again on the next poll.
        let (bucket, mut from) = (self.range(cursor.open).to((now + 1).to_be_bytes().to_vec()), Some(Bytes::new()));
        while let Some(start) = from {
            from = next_page(&self.run_page(bucket.clone().from(start)).await?, PAGE);
        }
        Ok(())
    }

    /// Runs and deletes one page of a closed bucket, and moves the cursor past it. Returns whether the page had jobs.
    async fn drain_page(&mut self, cursor: &mut JobCursor) -> anyhow::Result<bool> {
        let rows = self.run_page(self.range(cursor.bucket).from(cursor.from.clone())).await?;
        // One at a time: conditional writes to one partition contend with each other.
        for row in &rows {
            self.queue.host.records().delete(row.key()).await?;
            self.finished.remove(&(row.id, row.attempt));
        }
        (cursor.bucket, cursor.from) = next_page(&rows, PAGE).map_or((cursor.bucket + 1, Bytes::new()), |from| (cursor.bucket, from));
        Ok(!rows.is_empty())
    }

    async fn run_page(&mut self, range: Range) -> anyhow::Result<Vec<JobRow>> {
        let rows: Vec<JobRow> = self.queue.host.records().list(range).await?.into_iter().map(|(row, _)| row).collect();
        if let Some(oldest) = rows.iter().find(|row| !self.finished.contains(&(row.id, row.attempt))) {
            self.done_until.store(oldest.due, Ordering::Relaxed);
        }
        self.runner.attempt_all(&rows, &mut self.finished).await?;
        Ok(rows)
    }

    async fn save(&self, cursor: &JobCursor, version: u64) -> anyhow::Result<u64> {
        match self.queue.host.records().store(cursor, Expect::Version(version)).await? {
            Put::Done { version } => Ok(version),
            Put::Conflict { .. } => bail!("another node moved the cursor"),
        }
    }

    fn range(&self, bucket: u64) -> Range {
        Range::all(JobRow::partition(self.queue.name, self.slot, bucket), PAGE)
    }
}
