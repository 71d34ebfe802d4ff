//! Backfill, stored cursors and failing consumers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use cluster::Kind;
use features::feed::{self, Consumer, Limits};
use schema::record::FeedCursor;
use schema::{Event, RoomId};
use store::{RecordsExt, SimStore};
use tokio::sync::Semaphore;

use crate::failover::Recorder;
use crate::fixture::{Cluster, store, until};

#[test]
fn a_new_consumer_backfills_history_and_the_next_owner_continues_from_its_cursor() {
    let shared = Arc::<SimStore>::default();
    let mut cluster = Cluster::start(2, || store(shared.clone()));
    let (room, recorder) = (cluster.create_room(1), Recorder::new("index", false));
    while cluster.post(room) < 300 {}
    cluster.project();
    for node in &cluster.nodes {
        node.runtime.spawn(feed::run(node.host.clone(), recorder.clone(), Limits::default()));
    }
    let key = FeedCursor::key_of("index", cluster.nodes[0].ring.slot(Kind::Room, room.as_bytes()), room);
    let cursor = || cluster.nodes[0].runtime.block_on(shared.fetch::<FeedCursor>(key.clone())).unwrap();
    until("the cursor is stored", || cursor().is_some_and(|(row, _)| row.seq == 300));
    cluster.kill(0);
    cluster.assign([1; 4]);
    cluster.post(room);
    until("the new event arrives", || recorder.head(room) == 301);
    assert_eq!(recorder.events.lock()[&room], (1..=301).collect::<Vec<_>>());
}

#[test]
fn a_barrier_covers_commits_that_wait_for_their_batch() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, recorder) = (&cluster.nodes[0], Recorder::new("index", false));
    node.runtime.spawn(feed::run(node.host.clone(), recorder.clone(), Limits::default()));
    let room = cluster.create_room(1);
    until("the consumer runs", || recorder.head(room) == 1);
    while cluster.post(room) < 100 {}
    node.runtime.block_on(feed::barrier(&node.host, "index")).unwrap();
    assert_eq!(recorder.head(room), 100);
}

struct Faulty(AtomicU32, Recorder);

impl Consumer for Faulty {
    fn name(&self) -> &'static str {
        "faulty"
    }

    fn wants(&self, event: &Event) -> bool {
        event.body.is_message()
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        match self.0.fetch_add(1, Ordering::Relaxed) {
            0 => anyhow::bail!("planted error"),
            1 => panic!("planted panic"),
            _ => self.1.handle(room, events).await,
        }
    }
}

#[test]
fn wanted_events_are_delivered_again_after_an_error_or_a_panic() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, recorder) = (&cluster.nodes[0], Recorder::default());
    node.runtime.spawn(feed::run(node.host.clone(), Faulty(0.into(), recorder.clone()), Limits::default()));
    let room = cluster.create_room(1);
    cluster.post(room);
    until("the message arrives", || !recorder.events.lock().is_empty());
    assert_eq!(recorder.events.lock()[&room], [2]);
}

/// Offers to skip every message, and is stuck on its first batch until the gate opens.
#[derive(Clone)]
struct Gated {
    gate: Arc<Semaphore>,
    recorder: Recorder,
    batches: Arc<AtomicU32>,
    skips_offered: Arc<AtomicU32>,
}

impl Consumer for Gated {
    fn name(&self) -> &'static str {
        "gated"
    }

    fn can_skip(&self, event: &Event) -> bool {
        self.skips_offered.fetch_add(event.body.is_message().into(), Ordering::Relaxed);
        event.body.is_message()
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        self.batches.fetch_add(1, Ordering::Relaxed);
        let _permit = self.gate.acquire().await?;
        self.recorder.handle(room, events).await
    }
}

#[test]
fn an_event_is_not_skipped_while_an_earlier_one_is_unhandled() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let (node, recorder, gate) = (&cluster.nodes[0], Recorder::default(), Arc::new(Semaphore::new(0)));
    let consumer = Gated { gate: gate.clone(), recorder: recorder.clone(), batches: Arc::default(), skips_offered: Arc::default() };
    node.runtime.spawn(feed::run(node.host.clone(), consumer.clone(), Limits::default()));
    let room = cluster.create_room(1);
    until("the consumer is stuck on the first event", || consumer.batches.load(Ordering::Relaxed) == 1);
    cluster.post(room);
    // The feed hears of a commit a little later. Had the first event been handled by then, it would rightly skip the message.
    until("the feed has the message", || consumer.skips_offered.load(Ordering::Relaxed) == 1);
    gate.add_permits(1);
    until("the message arrives", || recorder.head(room) == 2);
    assert_eq!(recorder.events.lock()[&room], [1, 2]);
}
