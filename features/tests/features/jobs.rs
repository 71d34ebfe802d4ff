//! Due times, retries, clean-up, clock differences, and the jobs of an earlier feature level.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use features::jobs::{self, Handler, Job, PAYLOAD_BYTES_MAX};
use parking_lot::Mutex;
use schema::SlotId;
use schema::record::{JobIndex, Key, Record, Table};
use store::{RecordsExt, SimStore};

use crate::failover::{Recorder, queue, store_unindexed_job};
use crate::fixture::{Cluster, Process, store, until};

/// No test could read every 10 s of it.
const MILLENNIUM_MS: u64 = 1_000 * 365 * 24 * 3_600_000;

/// Whether no job row and no listed bucket is left.
fn is_empty(node: &Process) -> bool {
    node.runtime.block_on(async {
        let records = node.host.records();
        for slot in (0..4).map(SlotId) {
            if records.fetch::<JobIndex>(JobIndex::empty(slot).key()).await.unwrap().is_some_and(|(index, _)| !index.buckets.is_empty()) {
                return false;
            }
        }
        records.partitions(Key::new(Table::Jobs, &[], &[]), 1).await.unwrap().is_empty()
    })
}

fn sorted(recorder: &Recorder) -> Vec<u8> {
    let mut jobs = recorder.jobs.lock().clone();
    jobs.sort_unstable();
    jobs
}

#[test]
fn jobs_run_when_due_and_finished_buckets_are_removed() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, recorder, clock) = (&cluster.nodes[0], Recorder::default(), Arc::new(AtomicU64::new(0)));
    let timers = queue(&node.host, "timers", &clock);
    for job in 0..=200 {
        node.runtime.block_on(timers.schedule(if job < 200 { 0 } else { 5_000 }, vec![job].into())).unwrap();
    }
    node.runtime.spawn(jobs::run(timers, recorder.clone()));
    until("the due jobs have run", || recorder.jobs.lock().len() >= 200);
    assert!(!recorder.jobs.lock().contains(&200));

    clock.store(60_000, Ordering::Relaxed);
    until("the first bucket is removed", || is_empty(node));

    // This scheduler's clock is still in the bucket that has been removed.
    node.runtime.block_on(queue(&node.host, "timers", &Arc::default()).schedule(0, vec![201].into())).unwrap();
    until("the late job has run", || recorder.jobs.lock().contains(&201));
    assert_eq!(sorted(&recorder), (0..=201).collect::<Vec<_>>());
}

/// Records the most jobs that ran at the same time.
#[derive(Clone, Default)]
struct Limited {
    running: Arc<AtomicU64>,
    peak: Arc<AtomicU64>,
    finished: Arc<AtomicU64>,
}

impl Handler for Limited {
    fn concurrency(&self) -> usize {
        2
    }

    async fn run(&self, _job: &Job) -> anyhow::Result<()> {
        self.peak.fetch_max(self.running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        // Lets the worker start the other jobs of the page.
        tokio::task::yield_now().await;
        self.running.fetch_sub(1, Ordering::SeqCst);
        self.finished.fetch_add(1, Ordering::SeqCst);
        Ok(())
    }
}

#[test]
fn a_node_runs_as_many_jobs_at_a_time_as_the_handler_allows() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let node = &cluster.nodes[0];
    let timers = queue(&node.host, "timers", &Arc::default());
    for job in 0..40 {
        node.runtime.block_on(timers.schedule(0, vec![job].into())).unwrap();
    }
    let handler = Limited::default();
    node.runtime.spawn(jobs::run(timers, handler.clone()));
    until("all jobs have run", || handler.finished.load(Ordering::SeqCst) == 40);
    assert_eq!(handler.peak.load(Ordering::SeqCst), 2);
}

#[test]
fn every_node_runs_the_jobs_of_its_slots_after_a_power_cut() {
    let shared = Arc::<SimStore>::default();
    let (mut cluster, clock) = (Cluster::start(4, || store(shared.clone())), Arc::new(AtomicU64::new(0)));
    cluster.assign([0, 1, 2, 3]);
    for job in 0..100 {
        let node = &cluster.nodes[0];
        node.runtime.block_on(queue(&node.host, "timers", &clock).schedule(0, vec![job].into())).unwrap();
    }
    shared.with(|core| core.crash(|_| false));
    let recorders: Vec<Recorder> = cluster.nodes.iter().map(|_| Recorder::default()).collect();
    for (node, recorder) in cluster.nodes.iter().zip(&recorders) {
        node.runtime.spawn(jobs::run(queue(&node.host, "timers", &clock), recorder.clone()));
    }
    until("all jobs have run", || recorders.iter().flat_map(sorted).count() == 100);
    assert!(recorders.iter().all(|recorder| !sorted(recorder).is_empty()));
}

/// Schedules jobs that are due now, in a minute, and in one and two millennia, and starts the worker after the first millennium.
fn skips_empty_time(schedule: impl Fn(&Process, &jobs::Queue, u64, u8)) {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, recorder, clock) = (&cluster.nodes[0], Recorder::default(), Arc::new(AtomicU64::new(0)));
    let timers = queue(&node.host, "timers", &clock);
    for (job, due) in (0..).zip([0, 60_000, MILLENNIUM_MS, 2 * MILLENNIUM_MS]) {
        schedule(node, &timers, due, job);
    }
    clock.store(MILLENNIUM_MS, Ordering::Relaxed);
    node.runtime.spawn(jobs::run(timers, recorder.clone()));
    until("the due jobs have run", || sorted(&recorder).len() >= 3);
    assert_eq!(sorted(&recorder), [0, 1, 2]);
    clock.store(3 * MILLENNIUM_MS, Ordering::Relaxed);
    until("everything is removed", || is_empty(node));
    assert_eq!(sorted(&recorder), [0, 1, 2, 3]);
}

#[test]
fn empty_time_is_not_read() {
    skips_empty_time(|node, timers, due, job| _ = node.runtime.block_on(timers.schedule(due, vec![job].into())).unwrap());
}

#[test]
fn jobs_of_feature_level_1_are_migrated_without_reading_empty_time() {
    skips_empty_time(|node, _, due, job| store_unindexed_job(node, "timers", due, job));
}

#[test]
fn a_job_whose_hint_is_lost_runs_when_its_bucket_ends() {
    let shared = Arc::<SimStore>::default();
    let (cluster, recorder, clock) = (Cluster::start(2, || store(shared.clone())), Recorder::default(), Arc::new(AtomicU64::new(0)));
    let (owner, other) = (&cluster.nodes[0], &cluster.nodes[1]);
    let schedule = |job| _ = other.runtime.block_on(queue(&other.host, "timers", &clock).schedule(0, vec![job].into())).unwrap();
    (0..50).for_each(schedule);
    owner.runtime.spawn(jobs::run(queue(&owner.host, "timers", &clock), recorder.clone()));
    until("the owner has read the first bucket of each slot", || sorted(&recorder).len() == 50);

    (50..60).for_each(schedule);
    clock.store(10_000, Ordering::Relaxed);
    until("the buckets are removed", || is_empty(owner));
    assert_eq!(sorted(&recorder), (0..60).collect::<Vec<_>>());
}

struct FailsOnce(Arc<Mutex<Vec<Job>>>);

impl Handler for FailsOnce {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        self.0.lock().push(job.clone());
        anyhow::ensure!(job.attempt > 0, "planted error");
        Ok(())
    }
}

#[test]
fn a_failed_job_is_retried_with_the_same_request_id() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, attempts) = (&cluster.nodes[0], Arc::new(Mutex::new(Vec::new())));
    let retries = jobs::Queue::new(node.host.clone(), "retries");
    assert!(node.runtime.block_on(retries.schedule(0, vec![0; PAYLOAD_BYTES_MAX + 1].into())).is_err());
    let id = node.runtime.block_on(retries.schedule(0, vec![0; PAYLOAD_BYTES_MAX].into())).unwrap();
    node.runtime.spawn(jobs::run(retries, FailsOnce(attempts.clone())));
    until("the second attempt has run", || attempts.lock().len() == 2);
    let attempts = attempts.lock();
    assert_eq!((attempts[1].id, attempts[1].attempt, attempts[1].cmid()), (id, 1, attempts[0].cmid()));
}
