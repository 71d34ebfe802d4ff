//! The scenario that every store backend must pass: no event and no job is lost when jobs are migrated, slots move and a node is
//! killed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use features::feed::{self, Consumer, Limits};
use features::jobs::{self, Handler, Job, Queue};
use parking_lot::Mutex;
use schema::record::{JobCursor, JobRow};
use schema::{Event, JobId, RoomId, SlotId};
use store::{Expect, RecordsExt};
use tokio::sync::watch;
use uuid::Uuid;

use crate::fixture::{Cluster, Process, Store, until};

/// Records what it receives, unless it is paused.
#[derive(Clone, Default)]
pub struct Recorder {
    pub name: &'static str,
    pub paused: watch::Sender<bool>,
    pub events: Arc<Mutex<BTreeMap<RoomId, Vec<u64>>>>,
    pub jobs: Arc<Mutex<Vec<u8>>>,
}

impl Recorder {
    pub fn new(name: &'static str, paused: bool) -> Self {
        Self { name, paused: watch::Sender::new(paused), ..Self::default() }
    }

    /// The highest seq received. Panics if an event came before its predecessor.
    pub fn head(&self, room: RoomId) -> u64 {
        self.events.lock().get(&room).into_iter().flatten().fold(0, |head, seq| {
            assert!(*seq <= head + 1, "{} received seq {seq} after {head}", self.name);
            head.max(*seq)
        })
    }
}

impl Consumer for Recorder {
    fn name(&self) -> &'static str {
        self.name
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        self.paused.subscribe().wait_for(|paused| !paused).await?;
        self.events.lock().entry(room).or_default().extend(events.iter().map(|event| event.seq));
        Ok(())
    }
}

impl Handler for Recorder {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        self.paused.subscribe().wait_for(|paused| !paused).await?;
        self.jobs.lock().push(job.payload[0]);
        Ok(())
    }
}

/// A queue whose clock the test sets.
pub fn queue(host: &features::Host, name: &'static str, clock: &Arc<AtomicU64>) -> Queue {
    let clock = clock.clone();
    Queue::new(host.clone(), name).with_clock(move || clock.load(Ordering::Relaxed))
}

/// Waits while the clock advances. The nodes have no links, so hints between them are lost, and a job that is added to a bucket which its
/// worker has already read runs only when that bucket ends.
#[track_caller]
pub fn advance_until(clock: &AtomicU64, what: &str, mut condition: impl FnMut() -> bool) {
    until(what, || {
        clock.fetch_add(50, Ordering::Relaxed);
        condition()
    });
}

/// Stores a job in the layout of feature level 1, which has a cursor instead of an index.
pub fn store_unindexed_job(node: &Process, queue: &str, due: u64, job: u8) {
    let slot = SlotId(u16::from(job) % 4);
    let cursor = JobCursor { queue: queue.into(), slot, open: 0, bucket: 0, from: Default::default() };
    let id = JobId(Uuid::new_v4());
    let row = JobRow { queue: queue.into(), slot, bucket: due / 10_000, due, id, attempt: 0, payload: vec![job].into() };
    node.runtime.block_on(node.host.records().store(&cursor, Expect::Any)).unwrap();
    node.runtime.block_on(node.host.records().store(&row, Expect::Absent)).unwrap();
}

pub fn run(connect: impl Fn() -> Store) {
    let (mut cluster, clock) = (Cluster::start(3, connect), Arc::new(AtomicU64::new(0)));
    let (healthy, stuck) = (Recorder::new("healthy", false), Recorder::new("stuck", true));
    let mut jobs = 16;
    for job in 0..jobs {
        for name in [healthy.name, stuck.name] {
            store_unindexed_job(&cluster.nodes[0], name, u64::from(job) * 3_000, job);
        }
    }
    for node in &cluster.nodes {
        // The stuck consumer tracks fewer rooms than there are, so its backlog overflows.
        for (recorder, limits) in [(&healthy, Limits::default()), (&stuck, Limits { concurrency: 2, rooms: 8 })] {
            node.runtime.spawn(feed::run(node.host.clone(), recorder.clone(), limits));
            node.runtime.spawn(jobs::run(queue(&node.host, recorder.name, &clock), recorder.clone()));
        }
    }
    let rooms: Vec<RoomId> = (1..=16).map(|number| cluster.create_room(number)).collect();
    let mut heads = BTreeMap::new();
    let mut traffic = |cluster: &Cluster, rooms: &[RoomId]| {
        for room in rooms {
            heads.insert(*room, cluster.post(*room));
            let (node, due) = (&cluster.nodes[0], clock.fetch_add(1_000, Ordering::Relaxed) + 5_000);
            for name in [healthy.name, stuck.name] {
                node.runtime.block_on(queue(&node.host, name, &clock).schedule(due, vec![jobs].into())).unwrap();
            }
            jobs += 1;
        }
    };
    traffic(&cluster, &rooms);
    // From here on some rooms are quiet, and only their stored heads show that they are behind.
    cluster.project();
    cluster.assign([0, 0, 1, 2]);
    traffic(&cluster, &rooms[..12]);
    cluster.kill(0);
    cluster.assign([1, 2, 1, 2]);
    traffic(&cluster, &rooms[..6]);
    cluster.assign([2, 1, 2, 1]);

    let catch_up = |recorder: &Recorder| {
        until(&format!("the {} consumer has every event", recorder.name), || {
            heads.iter().all(|(room, head)| recorder.head(*room) == *head)
        });
        let has_every_job = || (0..jobs).all(|job| recorder.jobs.lock().contains(&job));
        advance_until(&clock, &format!("the {} queue has run every job", recorder.name), has_every_job);
    };
    catch_up(&healthy);
    assert!(stuck.events.lock().is_empty() && stuck.jobs.lock().is_empty());
    stuck.paused.send_replace(false);
    catch_up(&stuck);
}
