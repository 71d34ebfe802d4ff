//! An acknowledged read marker counts on every device and route, whatever overtakes it.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::{NodeId, Placement};
use schema::client::{RoomCommand, Unread};
use schema::record::{Marker, Table};
use schema::server::RoomState;
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent, UserId};
use store::RecordsExt;
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestCluster, connection_id, header};

async fn settle() {
    tokio::time::sleep(Duration::from_secs(6)).await; // poll: paused time, until messages have arrived and markers are saved
}

/// Ann's room is on node 1. Bob is connected to node 2, and his session is on node 3.
struct Fixture {
    cluster: TestCluster,
    room: RoomId,
    ann: UserId,
    bob: UserId,
}

impl Fixture {
    async fn new() -> Self {
        let cluster = TestCluster::new(3).await;
        let (ann, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(3));
        let room = cluster.create_group(1, 1, ann, &[]).await;
        cluster.node(2).attach(bob, 1, Vec::new()).await;
        Self { cluster, room, ann, bob }
    }

    /// Returns the event's seq.
    async fn execute(&self, command: RoomCommand) -> u64 {
        self.cluster.node(1).execute(self.ann, header(self.room, 1), command).await.unwrap().seq
    }

    async fn post(&self) -> u64 {
        self.execute(crate::support::post("hello")).await
    }

    async fn invite(&self) {
        self.execute(RoomCommand::Invite { user: self.bob }).await;
    }

    async fn state(&self) -> RoomState {
        self.cluster.node(2).node.rooms(self.bob).await.unwrap().remove(0)
    }

    async fn mark_unread(&self, from: u64) {
        let unread = Unread { id: 7, room: self.room, from: Some(from) };
        self.cluster.node(2).node.handle_client_event(self.bob, connection_id(1), ClientEvent::Unread(unread));
        settle().await;
        assert_eq!(self.state().await.unread_from, Some(from));
    }

    /// The ordinal in the last frame that stated Bob's marker.
    fn shown_ordinal(&self) -> Option<u64> {
        let mut ordinals = self.cluster.node(2).find_all(|command| {
            let WorkerCommand::Send { event, .. } = command else { return None };
            match event.event() {
                ServerEvent::Room(state) => Some(state.read_ordinal),
                ServerEvent::Read(read) => Some(read.marks[0].ordinal),
                _ => None,
            }
        });
        ordinals.pop()
    }
}

#[tokio::test(start_paused = true)]
async fn expired_messages_are_not_unread_in_any_frame() {
    let fixture = Fixture::new().await;
    fixture.cluster.post_expired_messages(fixture.room, fixture.ann).await;
    fixture.invite().await;
    settle().await;
    assert_eq!(fixture.shown_ordinal(), Some(2));
    fixture.mark_unread(fixture.post().await).await;
    assert_eq!(fixture.shown_ordinal(), Some(2));
}

#[tokio::test(start_paused = true)]
async fn marker_that_overtakes_the_membership_counts() {
    let fixture = Fixture::new().await;
    let Fixture { cluster, room, bob, .. } = &fixture;
    fixture.invite().await;
    let first = fixture.post().await;
    cluster.node(2).node.read(*bob, *room, first, 1).await.unwrap();
    let second = fixture.post().await;
    fixture.execute(RoomCommand::Kick { user: *bob }).await;
    settle().await;
    cluster.node(3).delay_link_from(1, Duration::from_millis(500));
    fixture.invite().await;
    cluster.node(2).node.read(*bob, *room, second, 2).await.unwrap();
    settle().await;
    assert_eq!((fixture.state().await.read_ordinal, fixture.shown_ordinal()), (2, Some(2)));
}

#[tokio::test(start_paused = true)]
async fn marker_that_is_resent_after_a_removal_is_stored() {
    let mut fixture = Fixture::new().await;
    let (room, bob) = (fixture.room, fixture.bob);
    fixture.invite().await;
    let seq = fixture.post().await;
    settle().await;
    fixture.cluster.node(2).mark_read(bob, room, seq, 1);
    // The session's node fails before it learns of the marker.
    fixture.cluster.crash(3);
    fixture.execute(RoomCommand::Kick { user: bob }).await;
    fixture.cluster.reassign_slots(1, 3);
    settle().await;
    settle().await;
    let stored = fixture.cluster.store.fetch::<Marker>(Marker::key_of(bob, room)).await.unwrap();
    assert_eq!(stored.map(|(marker, _)| marker.seq), Some(seq));
}

#[tokio::test(start_paused = true)]
async fn rest_marker_fails_unless_the_cleared_flag_is_stored() {
    for node in [2, 3] {
        let fixture = Fixture::new().await;
        let Fixture { cluster, room, bob, .. } = &fixture;
        fixture.invite().await;
        let seq = fixture.post().await;
        settle().await;
        fixture.mark_unread(seq).await;
        cluster.store.set_faults(|op| match op {
            Op::PutMany(writes) if writes.iter().any(|write| write.key.table == Table::Drafts) => Fault::Dropped,
            _ => Fault::None,
        });
        for _ in 0..2 {
            let result = cluster.node(node).node.read(*bob, *room, seq, 1).await;
            assert_eq!(result.map_err(|error| error.code), Err(ErrorCode::Unavailable), "at node {node}");
        }
        cluster.store.set_faults(|_| Fault::None);
        settle().await;
        cluster.node(node).node.read(*bob, *room, seq, 1).await.unwrap();
        assert_eq!(fixture.state().await.unread_from, None);
    }
}

#[tokio::test(start_paused = true)]
async fn late_marker_is_not_confirmed_by_a_replaced_session_owner() {
    let fixture = Fixture::new().await;
    let Fixture { cluster, room, bob, .. } = &fixture;
    fixture.invite().await;
    let seq = fixture.post().await;
    settle().await;
    cluster.store.set_faults(|op| match op {
        Op::PutMax { key, .. } if key.table == Table::Markers => Fault::Dropped,
        _ => Fault::None,
    });
    cluster.node(2).mark_read(*bob, *room, seq, 1);
    // The entry node's copy expires, so only node 3 can still store the marker.
    for _ in 0..4 {
        settle().await;
    }
    assert_eq!(fixture.state().await.read_seq, seq);
    let slot = cluster.session_slot(*bob);
    cluster.move_slots(2, |other, _| other == slot);
    settle().await;

    // Node 1 takes the session over and loads it, before the other nodes have the table.
    let mut table = cluster.table.lock().clone();
    table.version += 1;
    table.slots[usize::from(slot.0)] = Placement::new(NodeId(1), table.version);
    cluster.node(1).apply_table(&table);
    settle().await;
    assert!(cluster.node(1).attach(*bob, 2, Vec::new()).await.rooms[0].read_seq < seq, "the marker is not stored yet");
    cluster.store.set_faults(|_| Fault::None);
    settle().await;

    for node in [2, 3] {
        cluster.node(node).apply_table(&table);
    }
    settle().await;
    assert_eq!(fixture.state().await.read_seq, seq);
}
