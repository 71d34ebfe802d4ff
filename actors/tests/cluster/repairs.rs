//! Connections and sessions end up correct after particular lost or late messages, and a repair sends only what is missing.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::{Draft, Presence, Read, RoomCommand, Status, Unread, Watch};
use schema::level::Capability;
use schema::peer::{PeerMessage, UserChange};
use schema::record::ChosenStatus;
use schema::{ClientEvent, ErrorCode, Role, RoomId, ServerEvent, UserId};
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestCluster, connection_id, header};

/// The room and its creator are on node 1, the member's session is on node 2, and the member's connection 1 is on node 3.
struct Fixture {
    cluster: TestCluster,
    room: RoomId,
    creator: UserId,
    member: UserId,
}

impl Fixture {
    async fn new() -> Self {
        let cluster = TestCluster::new(3).await;
        let (creator, member) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
        let room = cluster.create_group(1, 1, creator, &[member]).await;
        cluster.node(1).post(creator, room, 1, "one").await.unwrap();
        cluster.node(1).node.read(member, room, 2, 1).await.unwrap();
        cluster.node(1).post(creator, room, 2, "two").await.unwrap();
        settle().await;
        cluster.node(3).attach(member, 1, Vec::new()).await;
        settle().await;
        Self { cluster, room, creator, member }
    }

    async fn execute(&self, command: RoomCommand) -> u64 {
        self.cluster.node(1).execute(self.creator, header(self.room, 1), command).await.unwrap().seq
    }

    /// Loses what has been held since the link was cut.
    async fn reset_link(&self, from: u64, to: u64) {
        tokio::time::sleep(Duration::from_millis(500)).await; // poll: paused time, until the messages are in flight
        self.cluster.net.break_between(NodeId(from), NodeId(to));
        self.cluster.net.heal(NodeId(from), NodeId(to));
        settle().await;
    }

    /// The frames about the member's own state that connection 1 has received since `ready`.
    fn frames(&self) -> Vec<String> {
        self.cluster.node(3).find_all(|command| match command {
            WorkerCommand::Send { connection, event } if *connection == connection_id(1) => match event.event() {
                ServerEvent::Room(state) => Some(format!("room at {}", state.head)),
                ServerEvent::Read(read) => Some(format!("read {}", read.marks[0].seq)),
                ServerEvent::Draft(draft) => Some(format!("draft {}", draft.text)),
                _ => None,
            },
            _ => None,
        })
    }
}

/// Sends a marker, an unread flag or a status from the user's connection 1 on that node.
async fn is_acknowledged(cluster: &TestCluster, node: u64, user: UserId, request: ClientEvent) -> bool {
    let (ClientEvent::Read(Read { id, .. }) | ClientEvent::Unread(Unread { id, .. }) | ClientEvent::Presence(Presence { id, .. })) =
        request
    else {
        panic!("unexpected request")
    };
    cluster.node(node).node.handle_client_event(user, connection_id(1), request);
    let outcome = |event: &ServerEvent| match event {
        ServerEvent::Ok(done) if done.id == id => Some(true),
        ServerEvent::Error(refusal) if refusal.id == id => Some(false),
        _ => None,
    };
    cluster.node(node).wait_for_event(1, outcome).await
}

async fn settle() {
    tokio::time::sleep(Duration::from_secs(10)).await; // poll: paused time, as long as the promise allows
}

#[tokio::test(start_paused = true)]
async fn member_whose_removal_and_return_were_lost_is_subscribed_again() {
    let fixture = Fixture::new().await;
    fixture.cluster.net.cut(NodeId(2), NodeId(3));
    fixture.execute(RoomCommand::Kick { user: fixture.member }).await;
    let head = fixture.execute(RoomCommand::Invite { user: fixture.member }).await;
    fixture.reset_link(2, 3).await;
    assert_eq!(fixture.frames().first(), Some(&format!("room at {head}")));
}

#[tokio::test(start_paused = true)]
async fn return_that_overtakes_the_removal_is_not_undone_by_it() {
    let fixture = Fixture::new().await;
    fixture.cluster.net.cut(NodeId(1), NodeId(3));
    fixture.execute(RoomCommand::Kick { user: fixture.member }).await;
    let head = fixture.execute(RoomCommand::Invite { user: fixture.member }).await;
    fixture.reset_link(1, 3).await;
    assert_eq!(fixture.frames(), [format!("room at {head}")]);
}

#[tokio::test(start_paused = true)]
async fn marker_that_is_in_flight_during_a_return_follows_the_rooms_state() {
    let fixture = Fixture::new().await;
    let marker = ClientEvent::Read(Read { id: 1, room: fixture.room, seq: 3, ordinal: 2 });
    // It waits for a batch.
    fixture.cluster.node(3).node.handle_client_event(fixture.member, connection_id(1), marker);
    fixture.execute(RoomCommand::Kick { user: fixture.member }).await;
    let head = fixture.execute(RoomCommand::Invite { user: fixture.member }).await;
    settle().await;
    assert_eq!(fixture.frames(), [format!("room at {head}"), "read 3".into()]);
}

#[tokio::test(start_paused = true)]
async fn role_change_and_failover_send_an_idle_connection_nothing() {
    for level in [Capability::PREVIOUS.level(), Capability::CURRENT.level()] {
        let mut fixture = Fixture::new().await;
        fixture.cluster.nodes.iter().for_each(|node| node.ring.set_feature_level(level));
        fixture.execute(RoomCommand::Role { user: fixture.member, role: Role::Moderator }).await;
        settle().await;
        fixture.cluster.fail_over(2, 1);
        settle().await;
        assert_eq!(fixture.frames(), [""; 0], "at level {level}");
    }
}

#[tokio::test(start_paused = true)]
async fn marker_and_draft_that_died_with_the_session_owner_reach_the_other_device() {
    let mut fixture = Fixture::new().await;
    let (room, member) = (fixture.room, fixture.member);
    fixture.cluster.net.cut(NodeId(2), NodeId(3));
    let home = fixture.cluster.node(2);
    home.node.read(member, room, 3, 2).await.unwrap();
    home.node.handle_client_event(member, connection_id(2), ClientEvent::Draft(Draft { id: 1, room, text: "hello".into() }));
    home.wait_for_event(2, |event| matches!(event, ServerEvent::Ok(_)).then_some(())).await;
    fixture.cluster.fail_over(2, 1);
    settle().await;
    assert_eq!(fixture.frames(), ["read 3", "draft hello"]);
}

#[tokio::test(start_paused = true)]
async fn stored_marker_reaches_the_session_although_its_writer_crashes() {
    let mut fixture = Fixture::new().await;
    fixture.cluster.net.cut(NodeId(1), NodeId(2));
    fixture.cluster.node(1).node.read(fixture.member, fixture.room, 3, 2).await.unwrap();
    fixture.cluster.fail_over(1, 3);
    settle().await;
    assert_eq!(fixture.frames(), ["read 3"]);
}

#[tokio::test(start_paused = true)]
async fn rest_marker_that_cannot_clear_the_unread_flag_must_be_repeated() {
    let fixture = Fixture::new().await;
    let (cluster, room, member) = (&fixture.cluster, fixture.room, fixture.member);
    cluster.node(3).node.handle_client_event(member, connection_id(1), ClientEvent::Unread(Unread { id: 1, room, from: Some(2) }));
    settle().await;
    assert_eq!(cluster.node(2).node.room(member, room).await.unwrap().unread_from, Some(2));
    cluster.net.cut(NodeId(1), NodeId(2));
    assert_eq!(cluster.node(1).node.read(member, room, 3, 2).await.unwrap_err().code, ErrorCode::Unavailable);
    fixture.reset_link(1, 2).await;
    cluster.node(1).node.read(member, room, 3, 2).await.unwrap();
    let state = cluster.node(2).node.room(member, room).await.unwrap();
    assert_eq!((state.read_seq, state.unread_from), (3, None));
}

#[tokio::test(start_paused = true)]
async fn former_session_owner_cannot_change_what_a_connection_shows() {
    let fixture = Fixture::new().await;
    fixture.cluster.move_slots(1, |_, owner| owner == NodeId(2));
    settle().await;
    let event = ServerEvent::Draft(schema::server::Draft { room: fixture.room, text: "late".into() });
    fixture.cluster.node(2).send(3, &PeerMessage::Send { connection: connection_id(1), event });
    settle().await;
    assert_eq!(fixture.frames(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn watcher_learns_of_invisibility_that_died_with_the_session_owner() {
    let mut fixture = Fixture::new().await;
    let (creator, member) = (fixture.creator, fixture.member);
    let watching_node = fixture.cluster.node(1);
    watching_node.attach(creator, 2, Vec::new()).await;
    watching_node.node.handle_client_event(creator, connection_id(2), ClientEvent::Watch(Watch { id: 1, users: vec![member] }));
    settle().await;
    fixture.cluster.net.cut(NodeId(2), NodeId(1));
    let entry_node = fixture.cluster.node(3);
    entry_node.node.handle_client_event(member, connection_id(1), ClientEvent::Presence(Presence { id: 1, status: Status::Invisible }));
    entry_node.wait_for_event(1, |event| matches!(event, ServerEvent::Ok(_)).then_some(())).await;
    fixture.cluster.fail_over(2, 3);
    settle().await;
    let statuses = fixture.cluster.node(1).find_all(|command| match command {
        WorkerCommand::Send { event, .. } => match event.event() {
            ServerEvent::Presence(presence) => presence.users.first().map(|user| user.status),
            _ => None,
        },
        _ => None,
    });
    assert_eq!(statuses, [Status::Online, Status::Offline]);
}

#[tokio::test(start_paused = true)]
async fn replaced_session_neither_acknowledges_nor_stores_a_status() {
    let fixture = Fixture::new().await;
    let former_owner = fixture.cluster.node(2);
    fixture.cluster.reassign_slots(1, 2);
    tokio::time::sleep(Duration::from_millis(500)).await; // poll: paused time, until the takeover has ended
    let event = ClientEvent::Presence(Presence { id: 1, status: Status::Invisible });
    former_owner.node.handle_client_event(fixture.member, connection_id(2), event);
    let response = former_owner.wait_for_event(2, |event| Some(event.clone())).await;
    assert!(matches!(&response, ServerEvent::Error(refusal) if refusal.code == ErrorCode::Unavailable), "{response:?}");
    fixture.cluster.move_slots(0, |_, _| false);
    settle().await;
    assert_eq!(fixture.cluster.store.with(|core| core.get(&ChosenStatus::key_of(fixture.member))), None);
}

#[tokio::test(start_paused = true)]
async fn late_join_from_a_former_owner_does_not_undo_a_forgotten_removal() {
    let fixture = Fixture::new().await;
    let (cluster, room, member) = (&fixture.cluster, fixture.room, fixture.member);
    cluster.move_slots(3, |_, owner| owner == NodeId(1));
    fixture.execute(RoomCommand::Kick { user: member }).await;
    tokio::time::sleep(Duration::from_secs(60)).await; // poll: paused time, until the session is passive
    cluster.node(1).send(2, &PeerMessage::Changed { user: member, room, seq: 1, change: UserChange::Joined { role: Role::Member } });
    settle().await;
    assert_eq!(cluster.node(2).node.rooms(member).await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn late_or_lost_rest_marker_keeps_a_newer_unread_flag() {
    for is_lost in [false, true] {
        let Fixture { cluster, room, member, .. } = Fixture::new().await;
        cluster.net.cut(NodeId(1), NodeId(2));
        cluster.node(1).node.read(member, room, 3, 2).await.unwrap();
        cluster.node(3).node.handle_client_event(member, connection_id(1), ClientEvent::Unread(Unread { id: 1, room, from: Some(2) }));
        cluster.node(3).wait_for_event(1, |event| matches!(event, ServerEvent::Ok(_)).then_some(())).await;
        if is_lost {
            cluster.net.break_between(NodeId(1), NodeId(2));
        }
        cluster.net.heal(NodeId(1), NodeId(2));
        settle().await;
        let state = cluster.node(2).node.room(member, room).await.unwrap();
        assert_eq!((state.read_seq, state.unread_from), (3, Some(2)));
    }
}

#[tokio::test(start_paused = true)]
async fn marker_that_is_ahead_of_a_lagging_node_may_be_repeated() {
    let fixture = Fixture::new().await;
    let (cluster, room) = (&fixture.cluster, fixture.room);
    let response = async |id, seq| {
        cluster.node(3).node.handle_client_event(fixture.member, connection_id(1), ClientEvent::Read(Read { id, room, seq, ordinal: 3 }));
        let code = |event: &ServerEvent| match event {
            ServerEvent::Ok(done) if done.id == id => Some(None),
            ServerEvent::Error(refusal) if refusal.id == id => Some(Some(refusal.code)),
            _ => None,
        };
        cluster.node(3).wait_for_event(1, code).await
    };
    cluster.net.cut(NodeId(1), NodeId(3));
    let seq = cluster.node(1).post(fixture.creator, room, 3, "three").await.unwrap().seq;
    settle().await;
    assert_eq!(response(1, seq).await, Some(ErrorCode::Unavailable));
    fixture.reset_link(1, 3).await;
    assert_eq!([response(2, seq).await, response(3, seq + 1).await], [None, Some(ErrorCode::BadRequest)]);
}

#[tokio::test(start_paused = true)]
async fn marker_that_overtakes_its_message_may_be_repeated() {
    let Fixture { cluster, room, creator, member } = Fixture::new().await;
    cluster.net.cut(NodeId(1), NodeId(3));
    let seq = cluster.node(1).post(creator, room, 3, "three").await.unwrap().seq;
    cluster.node(3).node.handle_client_event(member, connection_id(1), ClientEvent::Read(Read { id: 1, room, seq, ordinal: 3 }));
    cluster.net.heal(NodeId(1), NodeId(3));
    let code = |event: &ServerEvent| if let ServerEvent::Error(refusal) = event { Some(refusal.code) } else { None };
    assert_eq!(cluster.node(3).wait_for_event(1, code).await, ErrorCode::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn marker_that_another_device_has_received_survives_a_crash() {
    let mut fixture = Fixture::new().await;
    let (room, member) = (fixture.room, fixture.member);
    fixture.cluster.node(2).attach(member, 2, Vec::new()).await;
    fixture.cluster.store.set_faults(|op| if matches!(op, Op::PutMany(_)) { Fault::Dropped } else { Fault::None });
    fixture.cluster.node(2).node.handle_client_event(member, connection_id(2), ClientEvent::Read(Read { id: 1, room, seq: 3, ordinal: 2 }));
    fixture.cluster.node(3).wait_for_event(1, |event| matches!(event, ServerEvent::Read(_)).then_some(())).await;
    fixture.cluster.fail_over(2, 1);
    fixture.cluster.store.set_faults(|_| Fault::None);
    settle().await;
    assert_eq!(fixture.cluster.node(1).node.room(member, room).await.unwrap().read_seq, 3);
}

#[tokio::test(start_paused = true)]
async fn local_draft_that_waits_behind_a_return_follows_the_rooms_state() {
    let fixture = Fixture::new().await;
    let (cluster, room, member) = (&fixture.cluster, fixture.room, fixture.member);
    cluster.move_slots(3, |_, owner| owner == NodeId(2));
    settle().await;
    fixture.execute(RoomCommand::Kick { user: member }).await;
    settle().await;
    // The status keeps the session waiting for the store, so that the return and the draft queue up.
    cluster.store.set_faults(|op| if matches!(op, Op::PutMany(_)) { Fault::Slow } else { Fault::None });
    let send = |event| cluster.node(3).node.handle_client_event(member, connection_id(1), event);
    send(ClientEvent::Presence(Presence { id: 1, status: Status::Busy }));
    let head = fixture.execute(RoomCommand::Invite { user: member }).await;
    tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time, until the session has been notified
    send(ClientEvent::Draft(Draft { id: 2, room, text: "hello".into() }));
    cluster.store.set_faults(|_| Fault::None);
    cluster.store.release_all();
    settle().await;
    let frames = fixture.frames();
    assert_eq!((&frames[0], frames.last().unwrap().as_str()), (&format!("room at {head}"), "draft hello"));
}

#[tokio::test(start_paused = true)]
async fn replaced_session_does_not_acknowledge_the_status_that_it_already_has() {
    let Fixture { cluster, member, .. } = Fixture::new().await;
    cluster.node(2).attach(member, 1, Vec::new()).await;
    let choose = async |node, id, status| is_acknowledged(&cluster, node, member, ClientEvent::Presence(Presence { id, status })).await;
    assert!(choose(2, 1, Status::Online).await);
    [1, 3].into_iter().for_each(|node| cluster.net.cut(NodeId(node), NodeId(2)));
    cluster.move_slots_without_notifying(1, |_, owner| owner == NodeId(2), 2);
    tokio::time::sleep(Duration::from_millis(500)).await; // poll: paused time, until the successor serves the session
    assert!(choose(3, 2, Status::Invisible).await);
    assert!(!choose(2, 3, Status::Online).await);
}

#[tokio::test(start_paused = true)]
async fn repeated_marker_is_not_acknowledged_while_its_unread_flag_is_still_stored() {
    let Fixture { cluster, room, member, .. } = Fixture::new().await;
    let read = |id| ClientEvent::Read(Read { id, room, seq: 3, ordinal: 2 });
    assert!(is_acknowledged(&cluster, 3, member, ClientEvent::Unread(Unread { id: 1, room, from: Some(2) })).await);
    cluster.store.set_faults(|op| if matches!(op, Op::PutMany(_)) { Fault::Dropped } else { Fault::None });
    for id in [2, 3] {
        assert!(!is_acknowledged(&cluster, 3, member, read(id)).await);
    }
    cluster.store.set_faults(|_| Fault::None);
    assert!(is_acknowledged(&cluster, 3, member, read(4)).await);
}
