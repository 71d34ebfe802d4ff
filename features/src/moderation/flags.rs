//! Files a report for each flagged text once it has committed.
//!
//! A worker in memory files the report at once. The text is admitted only after a job has been stored, which files the report later if
//! a crash or a full queue has lost it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::id::RuleId;
use schema::level::Capability;
use schema::timing::Backoff;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{Cmid, ErrorCode};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use super::enforce::load;
use super::{Reported, Reports, SERVER};
use crate::jobs::{self, Handler, Job, Queue};
use crate::platform::host::access::Load;
use crate::{Host, derive_cmid};

const QUEUED_MAX: usize = 10_000;
const ATTEMPTS: u32 = 16;
const JOB_DELAY_MS: u64 = 60_000;
/// How long a stored job covers further reviews of its text. The rest of the job's delay is left for the commit.
const JOB_REUSE: Duration = Duration::from_secs(20);
const PAGE_EVENTS: u64 = 256;

#[derive(Clone, Serialize, Deserialize)]
pub struct Flag {
    pub reported: Reported,
    pub rules: Vec<RuleId>,
    /// The seq and id of the event that matched. A profile has none.
    pub event: u64,
    pub cmid: Cmid,
    /// The time of the review.
    pub at: u64,
}

#[derive(Clone)]
pub struct Flags {
    host: Host,
    reports: Reports,
    sender: mpsc::Sender<Flag>,
    queue: Queue,
    /// When the job of each recent flag was stored.
    stored: Arc<Cache<Cmid, Instant>>,
}

impl Flags {
    /// The worker in memory ends when the result and its clones are dropped.
    pub(super) fn start(host: Host, reports: Reports) -> Self {
        let (sender, receiver) = mpsc::channel(QUEUED_MAX);
        crate::task::spawn(file_all(reports.clone(), receiver));
        Self { queue: Queue::new(host.clone(), "flags"), host, reports, sender, stored: Arc::new(Cache::new(QUEUED_MAX)) }
    }

    /// Files lost flags until the future is dropped.
    pub async fn work(self) {
        jobs::run(self.queue.clone(), self).await;
    }

    /// Errors: the flag has no job yet. The error stores it, and the review must then be repeated.
    pub(super) fn require_job(&self, flag: &Flag) -> Result<(), Load> {
        let Reported { scope, room, author, text, .. } = &flag.reported;
        let text = text.as_deref().unwrap_or_default();
        let id = derive_cmid(&[scope.as_bytes().as_slice(), room.as_bytes(), author.as_bytes(), flag.cmid.as_bytes(), text.as_bytes()]);
        if !self.host.supports(Capability::SafeDefaults) || self.stored.get(&id).is_some_and(|at| at.elapsed() < JOB_REUSE) {
            return Ok(());
        }
        let queue = self.queue.clone();
        let stored = self.stored.clone();
        let payload = to_msgpack(flag);
        Err(load(async move {
            queue.schedule_in(JOB_DELAY_MS, payload).await?;
            stored.insert(id, Instant::now());
            Ok(())
        }))
    }

    pub(super) fn push(&self, flag: Flag) {
        // If the channel is full, the job files the report.
        let _ = self.sender.try_send(flag);
    }

    async fn file_if_lost(&self, mut flag: Flag) -> Result<(), RequestError> {
        if flag.reported.room != SERVER {
            let seq = self.committed_seq(&flag).await?.ok_or(ErrorCode::NotFound)?;
            // An edit is reported under its target's seq, which does not change.
            if flag.reported.seq == flag.event {
                flag.reported.seq = seq;
            }
            flag.event = seq;
        }
        if self.host.is_erased(flag.reported.author).await? || self.reports.confirm(&flag.reported, &flag.rules, flag.at).await? {
            return Ok(());
        }
        file(&self.reports, &flag).await
    }

    /// Other events may have been admitted while the job was being stored, so the flag's seq is only a lower bound.
    async fn committed_seq(&self, flag: &Flag) -> Result<Option<u64>, RequestError> {
        let room = flag.reported.room;
        self.host.read_barrier(room).await?;
        let head = self.host.room(room).await?.map_or(0, |view| view.head);
        for from in (flag.event..=head).step_by(PAGE_EVENTS as usize) {
            let events = self.host.all_events_unchecked(room, from, head.min(from + PAGE_EVENTS - 1)).await?;
            if let Some(event) = events.iter().find(|event| event.cmid == flag.cmid && event.user == flag.reported.author) {
                return Ok(Some(event.seq));
            }
            if events.last().is_some_and(|event| event.at > flag.at + JOB_DELAY_MS) {
                break;
            }
        }
        Ok(None)
    }
}

impl Handler for Flags {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let flag: Flag = from_msgpack(&job.payload)?;
        match self.file_if_lost(flag).await {
            // The text was refused or deleted, or the report queue is full.
            Err(error) if matches!(error.code, ErrorCode::NotFound | ErrorCode::Busy) => Ok(()),
            outcome => Ok(outcome?),
        }
    }
}

async fn file_all(reports: Reports, mut flags: mpsc::Receiver<Flag>) {
    while let Some(flag) = flags.recv().await {
        for attempt in 1..=ATTEMPTS {
            match file(&reports, &flag).await {
                Err(error) if error.code == ErrorCode::Unavailable && attempt < ATTEMPTS => {
                    tokio::time::sleep(Backoff::new(Duration::from_millis(5), Duration::from_secs(2)).delay(attempt)).await;
                }
                Err(error) if error.code != ErrorCode::NotFound => {
                    tracing::warn!(room = %flag.reported.room, seq = flag.reported.seq, %error, "cannot report a flagged message");
                    break;
                }
                _ => break,
            }
        }
    }
}

/// Errors: `Unavailable` until the seq has committed, `NotFound` if another event took it or the message is deleted.
async fn file(reports: &Reports, flag: &Flag) -> Result<(), RequestError> {
    let host = &reports.host;
    let Reported { scope, room, seq, .. } = flag.reported;
    if room != SERVER && host.room(room).await?.is_none_or(|view| view.head < flag.event) {
        return Err(ErrorCode::Unavailable.into());
    }
    if room != SERVER && host.event_unchecked(room, flag.event).await?.is_none_or(|event| event.cmid != flag.cmid) {
        return Err(ErrorCode::NotFound.into());
    }
    let reported = if seq > 0 { reports.message(scope, room, seq).await? } else { flag.reported.clone() };
    reports.file(reported, None, &flag.rules).await.map(drop)
}
