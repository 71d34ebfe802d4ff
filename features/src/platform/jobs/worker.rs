//! Runs a queue's jobs in the slots that this node serves. A bucket is read only when it has work.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use schema::record::{JobIndex, JobRow, Record};
use store::{Range, RecordsExt};

use super::agenda::SlotBucket;
use super::runner::{Finished, Runner, next_page};
use super::{BUCKET_MS, POLL, bucket};
use crate::platform::host::tick;
use crate::platform::rows;

/// Buckets of one queue that a node works on at a time.
const VISITS_MAX: usize = 16;
/// Jobs of one bucket that are read together and run concurrently.
const PAGE: usize = 16;
/// A bucket that still has jobs after its end is read this often, which bounds the delay after a lost hint.
const OVERDUE_POLL_MS: u64 = 30_000;

/// What this node knows about a bucket. Losing it only repeats work.
struct Progress {
    at: SlotBucket,
    /// The time of the next visit.
    next: u64,
    /// The jobs due before this time are deleted. Reads start here, so that they do not cross those tombstones.
    from: u64,
    finished: Finished,
}

pub(super) async fn run(runner: &Runner) {
    let queue = &runner.queue;
    let lag = runner.lag();
    let mut waiting: HashMap<SlotBucket, Progress> = HashMap::new();
    // The time at which each visit in flight was due.
    let mut visiting: HashMap<SlotBucket, u64> = HashMap::new();
    let mut visits = FuturesUnordered::new();
    loop {
        for (at, due) in queue.host.job_schedule.take(queue.name, |at| visiting.contains_key(at)) {
            let start = at.bucket.start();
            let progress = waiting.entry(at).or_insert_with(|| Progress { at, next: start, from: 0, finished: Finished::new() });
            (progress.next, progress.from) = (progress.next.min(due.max(start)), progress.from.min(due));
        }
        let now = queue.checked_now();
        let mut ready: Vec<(u64, SlotBucket)> = waiting.values().filter(|it| Some(it.next) <= now).map(|it| (it.next, it.at)).collect();
        ready.sort_unstable_by_key(|(next, _)| Reverse(*next));
        // A job that was scheduled without a checked clock is due at 0, which says nothing about its delay.
        let oldest = visiting.values().chain(ready.iter().map(|(next, _)| next)).copied().filter(|next| *next > 0).min();
        lag.set(Duration::from_millis(now.zip(oldest).map_or(0, |(now, oldest)| now.saturating_sub(oldest))));

        let mut next_tick = pin!(tick::sleep(POLL));
        loop {
            while visiting.len() < VISITS_MAX
                && let Some((next, at)) = ready.pop()
            {
                if let Some(progress) = waiting.remove(&at).filter(|_| queue.host.serves(at.slot)) {
                    visiting.insert(at, next);
                    visits.push(progress.visit(runner));
                }
            }
            tokio::select! {
                () = &mut next_tick => break,
                Some((progress, is_listed)) = visits.next() => {
                    visiting.remove(&progress.at);
                    if is_listed {
                        waiting.insert(progress.at, progress);
                    }
                }
            }
        }
    }
}

impl Progress {
    /// Also returns whether the bucket needs another visit.
    async fn visit(mut self, runner: &Runner) -> (Self, bool) {
        let queue = &runner.queue;
        let slot = self.at.slot;
        match self.work(runner).await {
            Ok(None) => (self, false),
            Ok(Some(next)) => (Self { next, ..self }, true),
            Err(error) => {
                if queue.host.serves(slot) {
                    tracing::warn!(queue = queue.name, slot = slot.0, %error, "cannot poll the job queue; retrying");
                }
                (self, true)
            }
        }
    }

    /// Returns the time of the next visit, or `None` once the bucket has left the index.
    async fn work(&mut self, runner: &Runner) -> Result<Option<u64>> {
        let queue = &runner.queue;
        let end = self.at.bucket.end();
        let next = self.run_due(runner).await?;
        let now = queue.now();
        if now < end {
            return Ok(Some(next.unwrap_or(end).min(end)));
        }
        if let Some(next) = next {
            return Ok(Some(next.min(now + OVERDUE_POLL_MS)));
        }
        Ok(self.retire(runner).await?.map(|next| next.min(now + OVERDUE_POLL_MS)))
    }

    /// The worker seals the bucket and then reads it. A scheduler writes its row and then clears the seal. One of the two therefore sees
    /// the other, however slow the write and however far the clocks differ.
    async fn retire(&mut self, runner: &Runner) -> Result<Option<u64>> {
        let queue = &runner.queue;
        let SlotBucket { slot, bucket } = self.at;
        let fresh = rand::random::<u64>();
        let name = queue.name;
        let seal = move |index: &mut JobIndex| Ok::<_, store::Error>(bucket::seal(index, name, bucket, fresh));
        let Some(seal) = rows::modify(&queue.host, JobIndex::empty(slot), seal).await? else { return Ok(None) };
        self.from = 0;
        if let Some(next) = self.run_due(runner).await? {
            return Ok(Some(next));
        }
        let unlist = move |index: &mut JobIndex| Ok::<_, store::Error>(bucket::unlist(index, name, bucket, seal));
        let is_unlisted = rows::modify(&queue.host, JobIndex::empty(slot), unlist).await?;
        Ok((!is_unlisted).then(|| queue.now()))
    }

    /// Runs the jobs that are due. Returns when there will be more to do, or `None` if no row is left.
    ///
    /// A finished job keeps its row until the end of the 10 s in which it was due. A backup that misses a job which has just been
    /// scheduled then usually still has the job that scheduled it.
    async fn run_due(&mut self, runner: &Runner) -> Result<Option<u64>> {
        let queue = &runner.queue;
        let SlotBucket { slot, bucket } = self.at;
        let Some(now) = queue.checked_now() else { return Ok(Some(self.next)) };
        let records = queue.host.records();
        let delete_before = now - now % BUCKET_MS;
        let mut from = Some(Bytes::copy_from_slice(&self.from.to_be_bytes()));
        let mut next = u64::MAX;
        let mut has_rows = false;
        while let Some(start) = from {
            ensure!(queue.host.serves(slot), "the slot moved");
            let range = Range::all(JobRow::partition(queue.name, slot, bucket.0), PAGE).from(start);
            let rows: Vec<JobRow> = records.list(range).await?.into_iter().map(|(row, _)| row).collect();
            let (due, later) = rows.split_at(rows.partition_point(|row| row.due <= now));
            runner.attempt_all(due, &mut self.finished).await?;
            let (old, recent) = due.split_at(due.partition_point(|row| row.due < delete_before));
            // One at a time: conditional writes to one partition contend with each other.
            for row in old {
                records.delete(row.key()).await?;
                self.finished.remove(&(row.id, row.attempt));
            }
            if !recent.is_empty() {
                (has_rows, next) = (true, next.min(delete_before + BUCKET_MS));
            }
            if let Some(first) = later.first() {
                (has_rows, next) = (true, next.min(first.due));
            }
            from = next_page(due, PAGE);
        }
        self.from = delete_before;
        Ok(has_rows.then_some(next))
    }
}
