//! Regression checks for what an audience costs. They compare counts, so they give the same result on any machine and build.

use std::future::ready;
use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::time::{Instant, sleep};

use super::hubbub::Room;
use super::{Options, run};
use crate::deployment::Deployment;
use crate::modes::session::Session;
use crate::regression::CheckResult;
use crate::run::{StopSignal, unix_us};

const AUDIENCES: [u32; 2] = [500, 5_000];
const DIFFERENCE_PERCENT_MAX: f64 = 10.0;
/// Low enough for an unoptimised server to take every member's receipts for every message.
const RATE: f64 = 1.0;
const WARM_UP: Duration = Duration::from_secs(2);
const DURATION: Duration = Duration::from_secs(10);

const SUBSCRIPTIONS: u32 = 1_000;
const READS_MAX: u64 = 10;
/// More than a subscription returns.
const EARLIER_MESSAGES: f64 = 60.0;
/// The store counts as idle after this long without a read or write.
const IDLE_TIME: Duration = Duration::from_secs(4);
/// With `IDLE_TIME`, this outlasts the deferred writes of the room's messages. The last follows the search commit, after 15 s.
const SETTLE_TIME: Duration = Duration::from_secs(13);
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Count {
    /// Bytes per viewer and message differ by under 10% between 500 and 5,000 viewers
    Viewers,
    /// The same holds for members who send `show` and receipts
    Members,
    /// 1,000 subscriptions write nothing to the store and read at most 10 times
    Store,
}

impl Count {
    /// Runs the check with the server, core and configuration of `options`. An error counts as a failure.
    pub async fn check(self, options: &Options) -> CheckResult {
        let base = Options::new(options.server.clone(), SUBSCRIPTIONS, RATE, DURATION);
        let options = Options { server_core: options.server_core, keys: options.keys.clone(), warm_up: WARM_UP, ..base };
        let result = match self {
            Self::Viewers => check_bytes(options).await,
            Self::Members => check_bytes(Options { members: true, ..options }).await,
            Self::Store => check_store(options).await,
        };
        result.unwrap_or_else(|error| CheckResult { passed: false, summary: format!("{error:#}") })
    }
}

async fn check_bytes(options: Options) -> Result<CheckResult> {
    let [few, many] = AUDIENCES;
    let small = run(&Options { viewers: few, ..options.clone() }).await?.hubbub.bytes_per_viewer_and_message;
    let large = run(&Options { viewers: many, ..options }).await?.hubbub.bytes_per_viewer_and_message;
    let difference = (large - small).abs() * 100.0 / small.min(large);
    let summary = format!("{small:.1} bytes per message to each of {few}, and {large:.1} to each of {many}: {difference:.1}% apart");
    Ok(CheckResult { passed: difference < DIFFERENCE_PERCENT_MAX, summary })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct StoreCalls {
    reads: u64,
    /// Journal blocks and record rows.
    writes: u64,
}

/// An idle node uses its store in one burst every 30 s, which can fall into one measurement but not into two consecutive ones.
async fn check_store(options: Options) -> Result<CheckResult> {
    let options = &Options { rate: EARLIER_MESSAGES, warm_up: Duration::ZERO, duration: Duration::from_secs(1), ..options };
    let mut session = options.open_session(&StopSignal::default()).await?;
    let is_within_limits = |calls: StoreCalls| calls.writes == 0 && calls.reads <= READS_MAX;
    let mut calls = subscribe(&session, options).await;
    if let Ok(first) = calls
        && !is_within_limits(first)
    {
        eprintln!("{} writes and {} reads; repeating in a new room to rule out background work", first.writes, first.reads);
        session.deployment = Deployment::new(&session.scenario, session.targets.api_key.clone(), true);
        calls = subscribe(&session, options).await;
    }
    let calls = session.close(calls).await?;
    let summary = format!("{SUBSCRIPTIONS} subscriptions made {} writes and {} reads", calls.writes, calls.reads);
    Ok(CheckResult { passed: is_within_limits(calls), summary })
}

/// Returns the store calls that subscribing to a new room and leaving it caused.
async fn subscribe(session: &Session, options: &Options) -> Result<StoreCalls> {
    let (_, mut publisher, _) = Room::create(session, options).await?;
    let viewers = publisher.clone().without_users();
    publisher.prepared.audience.rooms.clear();
    let _publisher = publisher.run_phase(publisher.connect(unix_us(), &|_| {}).await?, 0, ready(Ok(0))).await?;
    sleep(SETTLE_TIME).await;
    let before = wait_until_idle(session).await?;
    drop(viewers.connect(unix_us(), &|_| {}).await?);
    let after = wait_until_idle(session).await?;
    Ok(StoreCalls { reads: after.reads - before.reads, writes: after.writes - before.writes })
}

/// Returns the store's counters once they have stopped rising.
async fn wait_until_idle(session: &Session) -> Result<StoreCalls> {
    let node = session.targets.nodes[0].process().await?;
    let started = Instant::now();
    let mut last = None;
    let mut since = started;
    loop {
        let writes = node.metric("hubbub_store_appends_total").await? + node.metric("hubbub_store_rows_total").await?;
        // An idle node polls the job indexes too often for a measurement to avoid them. Scheduling a job would count as a write.
        let tables = node.metric_by_labels("hubbub_store_reads_total").await?;
        let reads: f64 = tables.iter().filter(|(labels, _)| !labels.contains("job_indexes")).map(|(_, reads)| reads).sum();
        let calls = StoreCalls { reads: reads as u64, writes: writes as u64 };
        if last != Some(calls) || node.metric("hubbub_actors_tail_bytes").await? > 0.0 {
            (last, since) = (Some(calls), Instant::now());
        } else if since.elapsed() >= IDLE_TIME {
            return Ok(calls);
        }
        ensure!(started.elapsed() < IDLE_TIMEOUT, "the store did not become idle within {} s", IDLE_TIMEOUT.as_secs());
        sleep(POLL_INTERVAL).await;
    }
}
