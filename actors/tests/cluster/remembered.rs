//! What owners remember of their rooms: it saves reads, and is never outdated.

use std::time::Duration;

use schema::client::{RequestHeader, RoomCommand};
use schema::record::{ExpiredRange, ExpiredRanges, Table};
use schema::{ErrorCode, Role, RoomId, RoomSettings, UserId};
use store::{Records, Write};

use crate::support::{TestCluster, header, post};

const ROOMS: usize = 20;
const QUIET: Duration = Duration::from_secs(600);

/// Node 1 owns the rooms and Ada's session.
struct Fixture {
    cluster: TestCluster,
    ada: UserId,
    bob: UserId,
    rooms: Vec<RoomId>,
}

impl Fixture {
    /// Each room has one message from Ada, which Bob has not read.
    async fn new(count: usize) -> Self {
        let cluster = TestCluster::new(2).await;
        let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
        let mut rooms = Vec::new();
        for _ in 0..count {
            let room = cluster.create_group(1, 1, ada, &[bob]).await;
            cluster.node(1).post(ada, room, 1, "old").await.unwrap();
            rooms.push(room);
        }
        pass(QUIET).await;
        Self { cluster, ada, bob, rooms }
    }

    fn reads(&self) -> usize {
        Table::ALL.iter().map(|table| self.cluster.store.get_count(*table) + self.cluster.store.scan_count(*table)).sum()
    }

    async fn count_reads<T>(&self, work: impl Future<Output = T>) -> (T, usize) {
        let before = self.reads();
        let result = work.await;
        (result, self.reads() - before)
    }

    async fn execute(&self, command: RoomCommand) -> u64 {
        self.cluster.node(1).execute(self.ada, header(self.rooms[0], 2), command).await.unwrap().seq
    }
}

async fn pass(duration: Duration) {
    tokio::time::sleep(duration).await; // poll: paused time
}

#[tokio::test(start_paused = true)]
async fn a_post_after_ten_quiet_minutes_reads_nothing() {
    let fixture = Fixture::new(1).await;
    let (node, room) = (fixture.cluster.node(1), fixture.rooms[0]);
    // The second sender has missed two events.
    for (after, seq) in [(2, 3), (1, 4)] {
        let (committed, reads) = fixture.count_reads(node.post(fixture.ada, room, after, "new")).await;
        assert_eq!((committed.unwrap().seq, reads), (seq, 0));
        pass(QUIET).await;
    }
    node.node.reader().forget_room(room);
    let (committed, reads) = fixture.count_reads(node.post(fixture.ada, room, 4, "new")).await;
    assert_eq!((committed.unwrap().seq, reads), (5, 5), "the room was passive");
}

#[tokio::test(start_paused = true)]
async fn a_dormant_room_knows_retries_predecessors_and_deletions() {
    let fixture = Fixture::new(1).await;
    let (node, room, ada) = (fixture.cluster.node(1), fixture.rooms[0], fixture.ada);
    let first = header(room, 2);
    assert_eq!(node.execute(ada, first, post("once")).await.unwrap().seq, 3);
    fixture.execute(RoomCommand::Delete { target: 2, reason: None }).await;
    pass(QUIET).await;
    assert_eq!(node.execute(ada, first, post("once")).await.unwrap().seq, 3);
    assert_eq!(node.execute(ada, first, post("other")).await, Err(ErrorCode::IdConflict));
    let edit = RoomCommand::Edit { target: 2, text: "back".into() };
    assert_eq!(node.execute(ada, header(room, 4), edit).await, Err(ErrorCode::NotFound));
    for head in 4..80 {
        let next = RequestHeader { prev: (head < 10).then_some(first.cmid), ..header(room, head) };
        assert_eq!(node.execute(ada, next, post("next")).await.unwrap().seq, head + 1);
    }
    pass(QUIET).await;
    assert_eq!(node.execute(ada, first, post("once")).await.unwrap().seq, 3, "a retry from before the kept cmids");
}

#[tokio::test(start_paused = true)]
async fn a_connect_on_any_node_reads_nothing_for_unread_dormant_rooms() {
    for (entry, has_forgotten) in [(1, false), (2, false), (1, true), (2, true)] {
        let fixture = Fixture::new(ROOMS).await;
        let owner = fixture.cluster.node(1);
        if has_forgotten {
            fixture.rooms.iter().for_each(|room| owner.node.reader().forget_room(*room));
            // The owner reads each room once, for a member on another node.
            fixture.cluster.node(2).attach(fixture.ada, 1, Vec::new()).await;
        }
        for room in &fixture.rooms {
            owner.post(fixture.ada, *room, 2, "moves the head").await.unwrap();
        }
        pass(QUIET).await;
        let (ready, reads) = fixture.count_reads(fixture.cluster.node(entry).attach(fixture.bob, 2, Vec::new())).await;
        assert_eq!(ready.rooms.iter().filter(|state| (state.head, state.ordinal, state.members) == (3, 2, 2)).count(), ROOMS);
        assert!(reads <= 8, "{reads} reads on node {entry}");
    }
}

#[tokio::test(start_paused = true)]
async fn roles_cost_no_read_and_follow_a_removal() {
    let fixture = Fixture::new(1).await;
    let (node, room) = (fixture.cluster.node(1), fixture.rooms[0]);
    assert_eq!(fixture.count_reads(node.node.role(room, fixture.bob)).await, (Ok(Some(Role::Member)), 0));
    fixture.execute(RoomCommand::Kick { user: fixture.bob }).await;
    pass(QUIET).await;
    assert_eq!(node.node.role(room, fixture.bob).await, Ok(None));
    fixture.execute(post("activates the room")).await;
    assert_eq!(fixture.count_reads(node.node.role(room, fixture.bob)).await, (Ok(None), 0));
}

#[tokio::test(start_paused = true)]
async fn a_connect_sees_the_messages_that_expired_in_a_remembered_room() {
    let fixture = Fixture::new(1).await;
    let expired = ExpiredRanges { room: fixture.rooms[0], ranges: vec![ExpiredRange { after: 1, after_ordinal: 0, seq: 2, ordinal: 1 }] };
    fixture.cluster.store.put_many(vec![Write::put(&expired, 1)]).await.unwrap();
    fixture.execute(RoomCommand::Delete { target: 2, reason: None }).await;
    for (connection, node) in (1..).zip(&fixture.cluster.nodes) {
        assert_eq!(node.attach(fixture.bob, connection, Vec::new()).await.rooms[0].read_ordinal, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_connect_sees_a_range_that_expired_without_an_event() {
    let fixture = Fixture::new(1).await;
    let (node, room) = (fixture.cluster.node(1), fixture.rooms[0]);
    let expired = ExpiredRanges { room, ranges: vec![ExpiredRange { after: 1, after_ordinal: 0, seq: 2, ordinal: 1 }] };
    fixture.cluster.store.put_many(vec![Write::put(&expired, 1)]).await.unwrap();
    node.node.reader().forget_expired_ranges(room);
    assert_eq!(node.attach(fixture.bob, 1, Vec::new()).await.rooms[0].read_ordinal, 1);
}

/// The former owner hears nothing of the changes.
#[tokio::test(start_paused = true)]
async fn a_returning_owner_uses_nothing_from_its_earlier_tenure() {
    let fixture = Fixture::new(1).await;
    let (cluster, room, ada, bob) = (&fixture.cluster, fixture.rooms[0], fixture.ada, fixture.bob);
    cluster.move_slots(2, |_, _| true);
    let mention = cluster.node(2).post(bob, room, 2, &format!("<@{ada}>")).await.unwrap().seq;
    let settings = RoomSettings { name: "renamed".into(), ..RoomSettings::default() };
    for command in [RoomCommand::Settings { settings }, RoomCommand::Kick { user: bob }] {
        cluster.node(2).execute(ada, header(room, 2), command).await.unwrap();
    }
    pass(QUIET).await;
    cluster.move_slots(1, |_, _| true);
    pass(Duration::from_secs(5)).await;

    let node = cluster.node(1);
    assert_eq!(node.node.role(room, bob).await, Ok(None));
    let ready = node.attach(ada, 1, Vec::new()).await;
    let state = &ready.rooms[0];
    assert_eq!((state.head, state.members, state.settings.name.as_str(), &state.mentions[..]), (5, 1, "renamed", &[mention][..]));
    assert!(node.post(bob, room, 2, "removed").await.is_err());
    assert_eq!(node.post(ada, room, 5, "next").await.unwrap().seq, 6);
}
