//! What disappearing messages cost in the store, and that no message is forgotten without polling.

use std::collections::BTreeMap;
use std::sync::Arc;

use features::jobs::Queue;
use features::privacy::Indexer;
use features::retention::Retention;
use features::{feed, now_ms};
use schema::peer::Audience;
use schema::record::{FloorBackfill, JobIndex, JobMigration, JobRow, Key, MessageTimer, Record, RetentionRow, Table};
use schema::rest::UpdateRetention;
use schema::wire::to_msgpack;
use schema::{RoomId, SlotId};
use store::{Expect, Range, RecordsExt, SimStore};

use crate::chat::{group, post, user};
use crate::counting::Counting;
use crate::fixture::{Cluster, Process, until};

struct World {
    cluster: Cluster,
    counting: Arc<Counting<SimStore>>,
    retention: Retention,
    room: RoomId,
}

impl World {
    /// Runs the jobs, but not the feed.
    fn start() -> Self {
        let counting = Counting::new(Arc::<SimStore>::default());
        let cluster = Cluster::start(1, || counting.store());
        let node = &cluster.nodes[0];
        let retention = Retention::new(node.host.clone());
        let room = group(node, user(1), Vec::new());
        node.runtime.spawn(retention.clone().work());
        let world = Self { cluster, counting, retention, room };
        until("the work at start-up is done", || {
            let is_migrated = world.fetch::<JobMigration>(JobMigration::key_of()).is_some_and(|state| state.is_done);
            is_migrated && world.fetch::<FloorBackfill>(FloorBackfill::default().key()).is_some()
        });
        world
    }

    fn node(&self) -> &Process {
        &self.cluster.nodes[0]
    }

    fn start_feed(&self) {
        let host = self.node().host.clone();
        self.node().runtime.spawn(feed::run(host.clone(), Indexer::new(host, self.retention.clone()), feed::Limits::default()));
        self.cluster.settle("privacy");
    }

    /// Sets a timer without the jobs that a change of policy causes.
    fn store_timer(&self, seconds: u32, poll_until: u64) {
        let timers = vec![MessageTimer { seconds, after: 1, cursor: 1, ..MessageTimer::default() }];
        let row = RetentionRow { room: self.room, timers, poll_until, ..RetentionRow::default() };
        self.node().runtime.block_on(self.counting.inner.store(&row, Expect::Absent)).unwrap();
    }

    fn fetch<R: Record>(&self, key: Key) -> Option<R> {
        self.node().runtime.block_on(self.counting.inner.fetch::<R>(key)).unwrap().map(|(row, _)| row)
    }

    fn indexes(&self) -> Vec<JobIndex> {
        (0..4).filter_map(|slot| self.fetch(JobIndex::empty(SlotId(slot)).key())).collect()
    }

    /// The due times of the stored jobs.
    fn jobs(&self) -> Vec<u64> {
        let mut due = Vec::new();
        for index in self.indexes() {
            for listed in index.buckets {
                let range = Range::all(JobRow::partition(&listed.queue, index.slot, listed.bucket), 100);
                let rows = self.node().runtime.block_on(self.counting.inner.list::<JobRow>(range)).unwrap();
                due.extend(rows.iter().map(|(row, _)| row.due));
            }
        }
        due.sort_unstable();
        due
    }

    /// Returns once the feed has handled the message.
    fn post(&self) -> u64 {
        let seq = post(self.node(), user(1), self.room, "secret");
        self.cluster.settle("privacy");
        seq
    }

    fn until_expired(&self, seq: u64) {
        let messages = || self.node().runtime.block_on(self.node().host.messages_at_unchecked(self.room, &[seq])).unwrap().0;
        until("the message has expired", || messages().is_empty());
    }
}

#[test]
fn a_disappearing_message_stays_within_its_budget_of_conditional_writes() {
    let world = World::start();
    world.store_timer(1, 0);
    world.start_feed();
    for _ in 0..2 {
        world.counting.take();
        world.until_expired(world.post());
        until("no job is left", || world.indexes().iter().all(|index| index.buckets.is_empty()));
        let mut conditional = world.counting.take().conditional;
        conditional.sort_unstable();
        // The journal adds two: the message and its deletion.
        assert_eq!(conditional, [Table::Jobs, Table::Jobs, Table::Retention, Table::Retention, Table::JobIndexes, Table::JobIndexes]);
    }
}

#[test]
fn a_stored_sweep_covers_later_messages_at_no_cost() {
    let world = World::start();
    world.store_timer(3_600, 0);
    world.start_feed();
    let seq = world.post();
    let sent_at = world.node().runtime.block_on(world.node().host.events_unchecked(world.room, seq, seq)).unwrap()[0].at;
    world.counting.take();
    (0..10).for_each(|_| _ = world.post());
    let counts = world.counting.take();
    assert!(counts.conditional.is_empty() && !counts.reads.contains(&Table::Retention), "{counts:?}");
    assert_eq!(world.jobs(), [sent_at + 3_636_000]);
}

#[test]
fn messages_that_rely_on_an_imminent_sweep_share_one_that_no_fast_clock_has_reached() {
    let world = World::start();
    world.store_timer(240, 0);
    world.start_feed();
    (0..10).for_each(|_| _ = world.post());
    let jobs = world.jobs();
    assert_eq!(jobs.len(), 2, "{jobs:?}");
    assert!(jobs[1] > now_ms() + actors::clock::TOLERANCE_MS);
}

#[test]
fn a_new_timer_applies_although_the_owner_has_cached_that_there_is_none() {
    let world = World::start();
    world.start_feed();
    world.post();
    let update = UpdateRetention { max_age_s: None, disappear_after_s: Some(1) };
    world.node().runtime.block_on(world.retention.update(user(1), world.room, update)).unwrap();
    until("the first sweep is over", || world.jobs().last() > Some(&(now_ms() + 120_000)));
    let seq = world.post();
    assert!(world.fetch::<RetentionRow>(RetentionRow::key_of(world.room)).unwrap().due > 0);
    world.until_expired(seq);
}

#[test]
fn an_owner_that_missed_a_new_timer_finds_it_after_a_revalidation_or_in_a_new_tenure() {
    let remedies: [fn(&World); 2] =
        [|world| world.node().host.start_revalidation(), |world| world.node().node.reader().forget_room(world.room)];
    for remedy in remedies {
        let world = World::start();
        world.start_feed();
        world.post();
        world.store_timer(3_600, 0);
        world.post();
        assert!(world.jobs().is_empty(), "the owner has cached that there is no timer");
        world.node().runtime.block_on(async { remedy(&world) });
        world.post();
        assert_eq!(world.jobs().len(), 1);
    }
}

#[test]
fn an_owner_that_missed_a_new_timer_confirms_it_to_the_job() {
    let world = World::start();
    world.start_feed();
    world.post();
    world.store_timer(3_600, 0);
    let (room, service, data) = (world.room, "retention.changed".to_owned(), r#""policy""#.to_owned());
    let request = schema::peer::RoomRpc { room, user: schema::UserId::SYSTEM, from_client: false, service, data };
    assert!(world.node().runtime.block_on(world.node().node.rpc(request)).is_ok());
    world.post();
    assert_eq!(world.jobs().len(), 1);
}

#[test]
fn the_next_message_replaces_a_lost_sweep_with_one_for_the_oldest_message() {
    let world = World::start();
    let timers = vec![MessageTimer { seconds: 3_600, after: 1, cursor: 1, ..MessageTimer::default() }];
    let row = RetentionRow { room: world.room, timers, due: 1, ..RetentionRow::default() };
    world.start_feed();
    let oldest = world.post();
    let sent_at = world.node().runtime.block_on(world.node().host.events_unchecked(world.room, oldest, oldest)).unwrap()[0].at;
    world.node().runtime.block_on(world.counting.inner.store(&row, Expect::Absent)).unwrap();
    world.node().node.send_notice(Audience::Nodes, "retention.policy".to_owned(), world.room.to_string());
    until("the clock has advanced", || now_ms() > sent_at + 5);
    world.post();
    assert_eq!(world.jobs(), [sent_at + 3_636_000]);
}

#[test]
fn the_jobs_of_release_0_4_find_the_messages_that_it_left_to_polling() {
    const POLL_FOR_MS: u64 = 200_000;
    for (task, poll_until) in [("sweep", now_ms() + POLL_FOR_MS), ("wake", 0)] {
        let world = World::start();
        world.store_timer(1, poll_until);
        let queue = Queue::new(world.node().host.clone(), "retention");
        world.node().runtime.block_on(queue.schedule(0, to_msgpack(&BTreeMap::from([(task, world.room)])))).unwrap();
        until("a later sweep is stored", || world.jobs().last() > Some(&(now_ms() + 60_000)));
        let seq = post(world.node(), user(1), world.room, "secret");
        // In steps that the clock accepts at once.
        for shift_ms in [POLL_FOR_MS, 2 * POLL_FOR_MS] {
            world.node().node.clock().shift(shift_ms as i64);
            assert!(!world.node().host.is_clock_held());
        }
        world.until_expired(seq);
    }
}
