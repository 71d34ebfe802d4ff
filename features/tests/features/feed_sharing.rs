//! What consumers save by sharing cursors, scans and handovers, and that none of them misses an event by it.

use std::sync::Arc;

use cluster::Kind;
use features::feed::{self, Consumer, Limits};
use schema::record::{FeedCursor, FeedHandover, Installation, SharedCursor, Table};
use schema::{Event, InstallationId, RoomId, SlotId};
use store::{Expect, Range, RecordsExt, SimStore};
use uuid::Uuid;

use crate::counting::Counting;
use crate::failover::Recorder;
use crate::fixture::{Cluster, Process, until};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
const SLOTS: usize = 4;
/// No process has this ID.
const ABSENT_NODE: u64 = 9;
/// One tracked room is enough to make a consumer store the cursors of skipped events at once.
const EAGER: Limits = Limits { concurrency: 1, rooms: 1 };

/// Wants no event.
struct Skipper(&'static str);

impl Consumer for Skipper {
    fn name(&self) -> &'static str {
        self.0
    }

    fn wants(&self, _: &Event) -> bool {
        false
    }

    async fn handle(&self, _: RoomId, _: &[Arc<Event>]) -> anyhow::Result<()> {
        anyhow::bail!("an unwanted event was delivered")
    }
}

struct World {
    cluster: Cluster,
    counting: Arc<Counting<SimStore>>,
}

impl World {
    fn start(nodes: u64) -> Self {
        let counting = Counting::new(Arc::<SimStore>::default());
        Self { cluster: Cluster::with_manual_projection(nodes, || counting.store()), counting }
    }

    fn first(&self) -> &Process {
        &self.cluster.nodes[0]
    }

    /// Returns once the consumer has scanned the slots.
    fn run_on_first(&self, consumer: impl Consumer, limits: Limits) {
        let name = consumer.name();
        self.first().runtime.spawn(feed::run(self.first().host.clone(), consumer, limits));
        self.cluster.settle(name);
    }

    fn record_on(&self, node: usize, name: &'static str) -> Recorder {
        let recorder = Recorder::new(name, false);
        let node = &self.cluster.nodes[node];
        node.runtime.spawn(feed::run(node.host.clone(), recorder.clone(), Limits::default()));
        recorder
    }

    fn slot(&self, room: RoomId) -> SlotId {
        self.first().ring.slot(Kind::Room, room.as_bytes())
    }

    // The following reads are not counted.

    fn shared_cursors(&self, room: RoomId) -> Vec<SharedCursor> {
        let range = Range::all(SharedCursor::partition(self.slot(room)), 1_000);
        let rows = self.first().runtime.block_on(self.counting.inner.list::<SharedCursor>(range)).unwrap();
        rows.into_iter().map(|(row, _)| row).filter(|row| row.room == room).collect()
    }

    fn own_cursor(&self, name: &str, room: RoomId) -> Option<u64> {
        let key = FeedCursor::key_of(name, self.slot(room), room);
        self.first().runtime.block_on(self.counting.inner.fetch::<FeedCursor>(key)).unwrap().map(|(row, _)| row.seq)
    }

    fn until_stored(&self, names: &[&str], room: RoomId, seq: u64) {
        let is_shared =
            |name: &str| self.shared_cursors(room).iter().any(|row| row.seq == seq && row.consumers.iter().any(|it| it == name));
        until("the cursors are stored", || names.iter().all(|name| self.own_cursor(name, room) == Some(seq) || is_shared(name)));
    }

    fn handovers(&self) -> Vec<FeedHandover> {
        let fetch = |slot| self.first().runtime.block_on(self.counting.inner.fetch::<FeedHandover>(FeedHandover::key_of(SlotId(slot))));
        (0..SLOTS as u16).filter_map(|slot| fetch(slot).unwrap()).map(|(row, _)| row).collect()
    }

    /// Takes the slots from the first node, and stops it once it has handed them over.
    fn drain_first(&mut self) -> Vec<FeedHandover> {
        self.cluster.project();
        self.cluster.assign([ABSENT_NODE; SLOTS]);
        until("the slots are handed over", || self.handovers().len() == SLOTS);
        self.cluster.kill(0);
        self.handovers()
    }
}

fn count(tables: &[Table], table: Table) -> usize {
    tables.iter().filter(|other| **other == table).count()
}

fn received(recorder: &Recorder, room: RoomId) -> Vec<u64> {
    recorder.events.lock().get(&room).cloned().unwrap_or_default()
}

#[test]
fn a_lone_post_stays_within_its_budget_of_one_cursor_write_and_no_read() {
    for has_worker in [false, true] {
        let world = World::start(1);
        if has_worker {
            world.run_on_first(Recorder::new(NAMES[0], false), Limits::default());
        }
        for name in &NAMES[usize::from(has_worker)..] {
            world.run_on_first(Skipper(name), if has_worker { Limits::default() } else { EAGER });
        }
        let room = world.cluster.create_room(1);
        world.until_stored(&NAMES, room, 1);
        world.counting.take();
        world.until_stored(&NAMES, room, world.cluster.post(room));
        let counts = world.counting.take();
        assert_eq!((count(&counts.writes, Table::FeedCursors), count(&counts.reads, Table::FeedCursors)), (1, 0), "{counts:?}");
    }
}

#[test]
fn after_a_crash_each_consumer_continues_from_its_own_position() {
    let mut world = World::start(2);
    let lagging = Recorder::new("lagging", false);
    world.run_on_first(Recorder::new("worker", false), Limits::default());
    world.run_on_first(Skipper("skipper"), Limits::default());
    world.run_on_first(lagging.clone(), Limits::default());
    let room = world.cluster.create_room(1);
    world.until_stored(&["worker", "skipper", "lagging"], room, 1);
    lagging.paused.send_replace(true);
    world.until_stored(&["worker", "skipper"], room, world.cluster.post(room));
    assert_eq!(world.own_cursor("skipper", room), None);
    world.cluster.project();

    world.cluster.kill(0);
    let recorders = ["worker", "skipper", "lagging", "new"].map(|name| world.record_on(0, name));
    world.cluster.assign([1; SLOTS]);
    recorders.iter().for_each(|recorder| world.cluster.settle(recorder.name));
    assert_eq!(recorders.map(|recorder| received(&recorder, room)), [vec![], vec![], vec![2], vec![1, 2]]);
}

#[test]
fn a_consumer_that_was_turned_off_for_a_while_resumes_at_its_shared_cursor() {
    let mut world = World::start(3);
    world.run_on_first(Recorder::new("worker", false), Limits::default());
    world.run_on_first(Skipper("optional"), Limits::default());
    let room = world.cluster.create_room(1);
    world.until_stored(&["worker", "optional"], room, 1);
    world.drain_first();

    world.cluster.assign([1; SLOTS]);
    world.run_on_first(Recorder::new("worker", false), Limits::default());
    world.run_on_first(Skipper("other"), Limits::default());
    world.until_stored(&["worker", "other"], room, world.cluster.post(room));
    world.cluster.project();
    // The first node's handover names the consumer, but is older than the last event.
    world.cluster.kill(1);
    let optional = world.record_on(0, "optional");
    world.cluster.assign([2; SLOTS]);
    world.cluster.settle("optional");
    assert_eq!(received(&optional, room), [2]);
}

#[test]
fn consumers_share_one_scan_after_a_crash() {
    let mut world = World::start(2);
    world.run_on_first(Recorder::new(NAMES[0], false), Limits::default());
    NAMES[1..].iter().for_each(|name| world.run_on_first(Skipper(name), Limits::default()));
    let rooms: Vec<RoomId> = (1..=16).map(|number| world.cluster.create_room(number)).collect();
    rooms.iter().for_each(|room| world.until_stored(&NAMES, *room, 1));
    world.cluster.project();
    world.cluster.kill(0);
    // One slot moves early, so that a post in it shows when all consumers are running.
    let slots_with_rooms = rooms.iter().map(|room| world.slot(*room).0).collect::<std::collections::BTreeSet<_>>();
    let first_slot = usize::from(world.slot(rooms[0]).0);
    let mut owners = [ABSENT_NODE; SLOTS];
    owners[first_slot] = 1;
    world.cluster.assign(owners);
    let recorders = NAMES.map(|name| world.record_on(0, name));
    let seq = world.cluster.post(rooms[0]);
    world.until_stored(&NAMES, rooms[0], seq);
    world.counting.take();

    world.cluster.assign([1; SLOTS]);
    NAMES.iter().for_each(|name| world.cluster.settle(name));
    let reads = world.counting.take().reads;
    assert_eq!((count(&reads, Table::RoomHeads), count(&reads, Table::FeedCursors)), (SLOTS - 1, slots_with_rooms.len() - 1), "{reads:?}");
    assert!(recorders.iter().all(|recorder| recorder.events.lock().len() == 1));
}

#[test]
fn a_clean_handover_scans_nothing_and_passes_on_the_unfinished_rooms() {
    let mut world = World::start(2);
    let lagging = Recorder::new("lagging", false);
    world.run_on_first(lagging.clone(), Limits::default());
    let rooms: Vec<RoomId> = (1..=16).map(|number| world.cluster.create_room(number)).collect();
    rooms.iter().for_each(|room| world.until_stored(&["lagging"], *room, 1));
    lagging.paused.send_replace(true);
    world.cluster.post(rooms[0]);
    let unfinished: Vec<RoomId> = world.drain_first().into_iter().flat_map(|handover| handover.rooms).collect();
    assert!(unfinished.contains(&rooms[0]));

    world.cluster.assign([1; SLOTS]);
    world.counting.take();
    let next = world.record_on(0, "lagging");
    world.cluster.settle("lagging");
    assert_eq!(count(&world.counting.take().reads, Table::RoomHeads), unfinished.len());
    assert_eq!(received(&next, rooms[0]), [2]);

    let unlisted = world.record_on(0, "new");
    world.cluster.settle("new");
    assert_eq!(unlisted.events.lock().len(), rooms.len());
}

#[test]
fn a_handover_from_before_a_restore_is_ignored() {
    let mut world = World::start(2);
    let room = world.cluster.create_room(1);
    world.cluster.project();
    let stale = FeedHandover { installation: None, slot: world.slot(room), block: 99, consumers: vec!["a".into()], rooms: Vec::new() };
    let restored = Installation { id: InstallationId(Uuid::now_v7()), created_at: 0, slots: SLOTS as u16 };
    world.first().runtime.block_on(world.counting.inner.raise(&stale, 1)).unwrap();
    world.first().runtime.block_on(world.counting.inner.store(&restored, Expect::Any)).unwrap();
    world.cluster.kill(0);
    let recorder = world.record_on(0, "a");
    world.cluster.assign([1; SLOTS]);
    world.cluster.settle("a");
    assert_eq!(received(&recorder, room), [1]);
}
