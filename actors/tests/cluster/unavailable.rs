//! Clients connect, and are told of stalled rooms, while a fault lasts. No fault is healed: at most, the slots move.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::{Draft, Resume, RoomCommand};
use schema::peer::PeerMessage;
use schema::record::{HistoryRow, RoomSummary, SettingsRow};
use schema::server::{Behind, Ready, RoomState};
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent, UserId, limits};
use store::op::Op;
use store::sim::Fault;
use store::{Records, RecordsExt, Write};
use tokio::time::{Instant, timeout};

use crate::support::{ANYONE, ClusterNode, TestCluster, anonymous, connection_id, header};

/// A link notices silence after 3 s, and a join gives up 3 s after the session has loaded.
const HELLO_MAX: Duration = Duration::from_millis(4_500);
const RECOVERY_MAX: Duration = Duration::from_secs(2);
/// Includes the 3 s in which a link notices silence.
const REPORT_MAX: Duration = Duration::from_secs(10);

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await; // poll: paused time
}

/// Connects to node 1, and returns `ready` with the frames that follow it.
async fn hello(cluster: &TestCluster, user: UserId, connection: u32, resume: Vec<Resume>) -> (Ready, Vec<ServerEvent>) {
    timeout(HELLO_MAX, cluster.node(1).connect(user, connection, resume)).await.expect("the sync is quick").expect("the sync succeeds");
    cluster.node(1).wait_for_initial_sync(connection).await
}

fn head_in(ready: &Ready, room: RoomId) -> Option<u64> {
    ready.rooms.iter().find(|state| state.room == room).map(|state| state.head)
}

/// What the connection has received of the room since its initial sync, as the only member on its node.
fn received(node: &ClusterNode, index: u32, room: RoomId) -> Vec<String> {
    let frames = node.find_all(|command| match command {
        WorkerCommand::Send { connection, event } if *connection == connection_id(index) => Some(vec![event.clone()]),
        WorkerCommand::Batch { events, .. } => Some(events.clone()),
        _ => None,
    });
    let mut lines = Vec::new();
    for frame in frames.iter().flatten() {
        match frame.event() {
            ServerEvent::Room(state) if state.room == room => lines.push(format!("room {}", state.head)),
            ServerEvent::Gap(gap) if gap.room == room => lines.push(format!("gap {}-{}", gap.from, gap.to)),
            _ => lines.extend(frame.events().iter().filter(|event| event.room == room).map(|event| event.seq.to_string())),
        }
    }
    lines
}

async fn wait_for_room(node: &ClusterNode, index: u32, room: RoomId) -> RoomState {
    let state = node.wait_for_event(index, |event| match event {
        ServerEvent::Room(state) if state.room == room => Some(state.clone()),
        _ => None,
    });
    timeout(RECOVERY_MAX, state).await.expect("the connection is subscribed soon after the room is served")
}

fn count_behind(node: &ClusterNode) -> usize {
    node.count_commands(
        |command| matches!(command, WorkerCommand::Ephemeral { event, .. } if matches!(event.event(), ServerEvent::Behind(_))),
    )
}

fn count_closes(node: &ClusterNode) -> usize {
    node.count_commands(|command| matches!(command, WorkerCommand::Close { .. } | WorkerCommand::CloseSubscribers { .. }))
}

fn cut_both_ways(cluster: &TestCluster, a: u64, b: u64) {
    cluster.net.cut(NodeId(a), NodeId(b));
    cluster.net.cut(NodeId(b), NodeId(a));
}

/// Makes the journals of node 3's slots unreachable, as that node finds them when it has lost its store.
fn fail_journals_of_node_3(cluster: &TestCluster) {
    cluster.store.set_faults(|op| match op {
        Op::Fence { slot, .. } if slot.0 % 3 == 2 => Fault::Dropped,
        _ => Fault::None,
    });
}

/// Keeps the owners under the next table from taking their slots over. The grant is in the epoch's upper bits.
fn hold_takeovers(cluster: &TestCluster) {
    cluster.store.set_faults(|op| if matches!(op, Op::Fence { epoch, .. } if epoch >> 16 == 2) { Fault::Slow } else { Fault::None });
}

/// A cluster in which Ada has a room on node 2, and one on node 3 whose events 1 and 2 are projected and whose event 3 is not.
async fn two_rooms() -> (TestCluster, UserId, RoomId, RoomId) {
    let cluster = TestCluster::without_projection(3).await;
    let ada = cluster.user_owned_by(2);
    let healthy = cluster.create_group(2, 2, ada, &[]).await;
    let room = cluster.create_group(3, 3, ada, &[]).await;
    cluster.node(3).post(ada, room, 1, "projected").await.unwrap();
    cluster.node(3).node.flush().await.unwrap();
    cluster.node(3).post(ada, room, 2, "in the tail").await.unwrap();
    (cluster, ada, healthy, room)
}

async fn check_hello_misses_nothing(fault: impl AsyncFnOnce(&mut TestCluster), resumed_at: Option<u64>, expected: &[&str]) {
    let (mut cluster, ada, healthy, room) = two_rooms().await;
    fault(&mut cluster).await;
    let resume = resumed_at.map(|seq| Resume { room, seq }).into_iter().collect();
    let (ready, following) = hello(&cluster, ada, 1, resume).await;
    assert_eq!((head_in(&ready, healthy), head_in(&ready, room)), (Some(1), Some(2)));
    assert_eq!(following, [ServerEvent::Behind(Behind { room, head: 2 })]);
    pass(60).await;
    cluster.node(1).post(ada, healthy, 1, "during the fault").await.unwrap();
    cluster.node(1).wait_for_broadcast(healthy, 2).await;

    cluster.reassign_slots(2, 3);
    // The new owner has its store.
    cluster.store.set_faults(|_| Fault::None);
    wait_for_room(cluster.node(1), 1, room).await;
    cluster.node(1).post(ada, room, 3, "live").await.unwrap();
    cluster.node(1).wait_for_broadcast(room, 4).await;
    assert_eq!(received(cluster.node(1), 1, room), expected);
    assert_eq!(count_closes(cluster.node(1)), 0);
}

#[tokio::test(start_paused = true)]
async fn hello_succeeds_while_an_owner_is_dead() {
    check_hello_misses_nothing(async |cluster| cluster.crash(3), Some(1), &["room 3", "2", "3", "4"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_deferred_room_that_is_damaged_resumes_with_a_gap() {
    let (mut cluster, ada, _, room) = two_rooms().await;
    cluster.crash(3);
    hello(&cluster, ada, 1, vec![Resume { room, seq: 1 }]).await;
    // The journal no longer repeats this event.
    cluster.store.put_many(vec![Write::delete(HistoryRow::key_of(room, 2), 2)]).await.unwrap();
    cluster.reassign_slots(2, 3);
    wait_for_room(cluster.node(1), 1, room).await;
    assert_eq!(received(cluster.node(1), 1, room), ["room 3", "gap 2-3"]);
}

#[tokio::test(start_paused = true)]
async fn hello_succeeds_while_a_remote_room_has_an_unreadable_summary() {
    let (cluster, ada, healthy, room) = two_rooms().await;
    let (settings, _) = cluster.store.fetch::<SettingsRow>(SettingsRow::key_of(room)).await.unwrap().unwrap();
    let summary = RoomSummary::key_of(cluster.node(1).node.reader().slot(room), room);
    for (key, stamp) in [(summary, RoomSummary::stamp_at(1) + 1), (SettingsRow::key_of(room), 2)] {
        cluster.store.put_many(vec![Write { key, stamp, value: Some("garbage".into()) }]).await.unwrap();
    }
    cluster.node(3).node.reader().forget_room(room);
    let (ready, following) = hello(&cluster, ada, 1, Vec::new()).await;
    assert_eq!((head_in(&ready, healthy), head_in(&ready, room)), (Some(1), Some(0)));
    assert_eq!(following, [ServerEvent::Behind(Behind { room, head: 0 })]);
    for _ in 0..20 {
        pass(1).await;
        assert_eq!(cluster.node(1).node.wait_for_owner(room).await, Ok(()), "the slot's other rooms can be read");
    }
    let repaired = Write { key: SettingsRow::key_of(room), stamp: 3, value: Some(schema::wire::to_msgpack(&settings)) };
    cluster.store.put_many(vec![repaired]).await.unwrap();
    pass(10).await;
    assert_eq!((wait_for_room(cluster.node(1), 1, room).await.head, count_closes(cluster.node(1))), (3, 0));
}

#[tokio::test(start_paused = true)]
async fn hello_succeeds_while_an_owner_is_silent() {
    check_hello_misses_nothing(async |cluster| cut_both_ways(cluster, 1, 3), None, &["room 3", "3", "4"]).await;
}

#[tokio::test(start_paused = true)]
async fn hello_succeeds_while_an_owner_lacks_its_store() {
    let fault = async |cluster: &mut TestCluster| {
        fail_journals_of_node_3(cluster);
        pass(4).await;
    };
    check_hello_misses_nothing(fault, Some(3), &["room 3", "4"]).await;
}

#[tokio::test(start_paused = true)]
async fn hello_succeeds_while_a_slot_is_moving_to_the_same_node() {
    let (cluster, ada, _, room) = two_rooms().await;
    hold_takeovers(&cluster);
    cluster.reassign_slots(1, 3);
    let (ready, _) = hello(&cluster, ada, 1, vec![Resume { room, seq: 1 }]).await;
    assert_eq!(head_in(&ready, room), Some(2));
    cluster.store.set_faults(|_| Fault::None);
    cluster.store.release_all();
    wait_for_room(cluster.node(1), 1, room).await;
    assert_eq!(received(cluster.node(1), 1, room), ["room 3", "2", "3"]);
}

#[tokio::test(start_paused = true)]
async fn deferred_room_has_the_current_draft_and_a_gap_for_too_many_events() {
    let (mut cluster, ada, _, room) = two_rooms().await;
    let head = 3 + limits::RESUME_ROOM_EVENTS_MAX;
    for after in 3..head {
        cluster.node(3).post(ada, room, after, "x").await.unwrap();
    }
    cluster.crash(3);
    hello(&cluster, ada, 1, vec![Resume { room, seq: 1 }]).await;
    let draft = ClientEvent::Draft(Draft { id: 7, room, text: "typed meanwhile".into() });
    cluster.node(1).node.handle_client_event(ada, connection_id(1), draft);
    cluster.node(1).wait_for_event(1, |event| matches!(event, ServerEvent::Ok(done) if done.id == 7).then_some(())).await;
    cluster.reassign_slots(2, 3);
    assert_eq!(wait_for_room(cluster.node(1), 1, room).await.draft, "typed meanwhile");
    assert_eq!(received(cluster.node(1), 1, room), [format!("room {head}"), format!("gap 2-{head}")]);
}

#[tokio::test(start_paused = true)]
async fn resumed_room_that_only_its_dead_owner_knew_is_kept() {
    let mut cluster = TestCluster::without_projection(3).await;
    let ada = cluster.user_owned_by(2);
    cluster.net.cut(NodeId(3), NodeId(2));
    let room = cluster.create_group(3, 3, ada, &[]).await;
    cluster.node(3).post(ada, room, 1, "missed").await.unwrap();
    cluster.crash(3);
    let (ready, _) = hello(&cluster, ada, 1, vec![Resume { room, seq: 1 }]).await;
    assert_eq!(head_in(&ready, room), Some(0));
    cluster.reassign_slots(2, 3);
    wait_for_room(cluster.node(1), 1, room).await;
    assert_eq!(received(cluster.node(1), 1, room), ["room 2", "2"]);
}

#[tokio::test(start_paused = true)]
async fn non_member_learns_nothing_by_resuming_an_unavailable_room() {
    let (mut cluster, ada, _, room) = two_rooms().await;
    let eve = cluster.user_owned_by(1);
    let missing = cluster.room_owned_by(3);
    cluster.node(1).attach(ada, 2, Vec::new()).await;
    cluster.crash(3);
    let (ready, _) = hello(&cluster, eve, 1, [room, missing].map(|room| Resume { room, seq: 0 }).to_vec()).await;
    let [first, second] = &ready.rooms[..] else { panic!("{:?}", ready.rooms) };
    assert_eq!(*first, RoomState { room: first.room, ..second.clone() }, "the room looks like one that does not exist");
    cluster.reassign_slots(2, 3);
    wait_for_close(cluster.node(1), 1).await;
    assert!(received(cluster.node(1), 1, room).is_empty());
    assert!(hello(&cluster, eve, 3, vec![Resume { room, seq: 0 }]).await.0.rooms.is_empty());
}

#[tokio::test(start_paused = true)]
async fn member_who_is_removed_from_a_deferred_room_reconnects_without_its_events() {
    let (cluster, ada, _, room) = two_rooms().await;
    let bob = cluster.user_owned_by(1);
    cluster.node(3).execute(ada, header(room, 3), RoomCommand::Invite { user: bob }).await.unwrap();
    cluster.node(3).node.flush().await.unwrap();
    cut_both_ways(&cluster, 1, 3);
    assert_eq!(head_in(&hello(&cluster, bob, 1, Vec::new()).await.0, room), Some(4));
    cluster.node(3).execute(ada, header(room, 4), RoomCommand::Kick { user: bob }).await.unwrap();
    cluster.node(3).post(ada, room, 5, "not for Bob").await.unwrap();
    cluster.reassign_slots(2, 3);
    wait_for_close(cluster.node(1), 1).await;
    assert!(received(cluster.node(1), 1, room).is_empty());
}

#[tokio::test(start_paused = true)]
async fn member_who_returns_to_a_deferred_room_catches_up_from_the_listed_head() {
    let (cluster, ada, _, room) = two_rooms().await;
    let bob = cluster.user_owned_by(1);
    cluster.node(3).execute(ada, header(room, 3), RoomCommand::Invite { user: bob }).await.unwrap();
    cluster.node(3).node.flush().await.unwrap();
    cut_both_ways(&cluster, 1, 3);
    assert_eq!(head_in(&hello(&cluster, bob, 1, Vec::new()).await.0, room), Some(4));
    cluster.node(3).execute(ada, header(room, 4), RoomCommand::Kick { user: bob }).await.unwrap();
    cluster.node(3).post(ada, room, 5, "history, which every member may read").await.unwrap();
    cluster.node(3).execute(ada, header(room, 6), RoomCommand::Invite { user: bob }).await.unwrap();
    cluster.reassign_slots(2, 3);
    wait_for_room(cluster.node(1), 1, room).await;
    assert_eq!(received(cluster.node(1), 1, room)[..4], ["room 7", "5", "6", "7"]);
}

async fn wait_for_close(node: &ClusterNode, index: u32) {
    let is_close =
        |command: &WorkerCommand| matches!(command, WorkerCommand::Close { connection, .. } if *connection == connection_id(index));
    timeout(RECOVERY_MAX, node.wait_for(|command| is_close(command).then_some(()))).await.expect("the connection is closed");
}

#[tokio::test(start_paused = true)]
async fn retries_do_not_grow_with_the_waiting_connections_and_end_with_them() {
    let (cluster, ada, _, room) = two_rooms().await;
    fail_journals_of_node_3(&cluster);
    pass(4).await;
    let requests_in_a_minute = async || {
        pass(40).await;
        let before = cluster.node(1).rpc_count();
        cluster.node(1).take_sent();
        pass(60).await;
        let after = cluster.node(1).rpc_count();
        after - before + cluster.node(1).take_sent().iter().filter(|(_, message)| matches!(message, PeerMessage::Subscribe { .. })).count()
    };
    hello(&cluster, ada, 0, Vec::new()).await;
    let for_one = requests_in_a_minute().await;
    for connection in 1..20 {
        hello(&cluster, ada, connection, Vec::new()).await;
    }
    assert_eq!(cluster.node(1).node.wait_for_owner(room).await, Err(ErrorCode::Unavailable), "reads fail at once");
    assert!(for_one > 0 && requests_in_a_minute().await < 2 * for_one);
    (0..20).for_each(|connection| cluster.node(1).node.detach(ada, connection_id(connection)));
    assert_eq!(requests_in_a_minute().await, 0);
    assert_eq!(cluster.node(1).node.wait_for_owner(room).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn hello_waits_for_a_slow_room_whose_owner_responds() {
    let (cluster, ada, _, room) = two_rooms().await;
    // Activates the session, so that only the subscriptions read the store.
    cluster.node(2).node.rooms(ada).await.unwrap();
    cluster.nodes.iter().for_each(|node| node.node.reader().forget_room(room));
    cluster.store.stall_reads(true);
    let slow_store = async {
        pass(2).await;
        cluster.store.stall_reads(false);
    };
    let ((ready, following), ()) = tokio::join!(hello(&cluster, ada, 1, Vec::new()), slow_store);
    assert_eq!((head_in(&ready, room), following), (Some(3), Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn hello_defers_nothing_because_of_latency() {
    let (cluster, _, _, room) = two_rooms().await;
    let (ada, bob) = (cluster.user_owned_by(2), cluster.user_owned_by(1));
    cluster.node(3).execute(ada, header(room, 3), RoomCommand::Invite { user: bob }).await.unwrap();
    cluster.node(3).node.flush().await.unwrap();
    cluster.net.set_latency(Duration::from_millis(450));
    cluster.node(1).connect(bob, 1, Vec::new()).await.unwrap();
    let (ready, following) = cluster.node(1).wait_for_initial_sync(1).await;
    assert_eq!((head_in(&ready, room), following), (Some(4), Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn deferred_rooms_share_one_replay_budget() {
    let mut cluster = TestCluster::new(3).await;
    let ada = cluster.user_owned_by(2);
    let mut resume = Vec::new();
    for _ in 0..2 {
        let room = cluster.create_group(3, 3, ada, &[]).await;
        for after in 1..=limits::RESUME_ROOM_EVENTS_MAX {
            cluster.node(3).post(ada, room, after, "x").await.unwrap();
        }
        resume.push(Resume { room, seq: 1 });
    }
    cluster.node(3).node.flush().await.unwrap();
    cluster.crash(3);
    hello(&cluster, ada, 1, resume.clone()).await;
    cluster.reassign_slots(2, 3);
    let mut frames = Vec::new();
    for position in &resume {
        wait_for_room(cluster.node(1), 1, position.room).await;
        frames.extend(received(cluster.node(1), 1, position.room));
    }
    assert_eq!(frames.iter().filter(|frame| frame.parse::<u64>().is_ok()).count(), limits::RESUME_EVENTS_MAX);
    assert!(frames.contains(&"gap 302-501".to_owned()), "the rest is announced");
}

#[tokio::test(start_paused = true)]
async fn hello_is_refused_with_a_retry_time_while_the_session_owner_is_dead() {
    let mut cluster = TestCluster::new(3).await;
    let ada = cluster.user_owned_by(3);
    cluster.crash(3);
    for (connection, longest) in [(1, Duration::from_secs(5)), (2, Duration::ZERO)] {
        let started = Instant::now();
        let refusal = cluster.node(1).connect(ada, connection, Vec::new()).await.unwrap_err();
        assert_eq!((refusal.code, refusal.retry_after_ms), (ErrorCode::Unavailable, Some(1_000)));
        assert!(started.elapsed() <= longest);
        pass(10).await;
    }
    cluster.reassign_slots(2, 3);
    hello(&cluster, ada, 3, Vec::new()).await;
}

#[tokio::test(start_paused = true)]
async fn hello_does_not_hang_on_a_node_whose_store_is_silent() {
    let (cluster, remote_session, ..) = two_rooms().await;
    cluster.store.set_faults(|op| if matches!(op, Op::Fence { slot, .. } if slot.0 % 3 == 2) { Fault::Slow } else { Fault::None });
    pass(4).await;
    for (connection, user) in [(1, cluster.user_owned_by(3)), (2, remote_session)] {
        let refused = timeout(Duration::from_secs(5), cluster.node(3).connect(user, connection, Vec::new())).await;
        assert_eq!(refused.expect("the sync ends").unwrap_err().code, ErrorCode::Unavailable);
    }
}

#[tokio::test(start_paused = true)]
async fn stalled_room_is_reported_to_members_and_viewers_and_closes_nothing() {
    let (cluster, ada, healthy, room) = two_rooms().await;
    let open = cluster.create_group(3, 3, cluster.user_owned_by(3), &[]).await;
    let opened = cluster.node(3).set_access(cluster.user_owned_by(3), open, ANYONE).await.unwrap();
    let node = cluster.node(1);
    node.attach(ada, 1, Vec::new()).await;
    node.subscribe(anonymous(open, 2)).await.unwrap();
    cut_both_ways(&cluster, 1, 3);
    cluster.node(3).post(ada, room, 3, "missed").await.unwrap();
    for (room, head) in [(room, 3), (open, opened)] {
        let report = node.wait_for_ephemeral(room, |event| (*event == ServerEvent::Behind(Behind { room, head })).then_some(()));
        timeout(REPORT_MAX, report).await.expect("the stall is reported");
    }
    pass(20).await;
    assert_eq!((count_behind(node), count_closes(node)), (2, 0));
    assert_eq!(timeout(Duration::ZERO, node.node.wait_for_owner(room)).await, Ok(Err(ErrorCode::Unavailable)), "reads fail at once");
    assert_eq!(node.node.wait_for_owner(healthy).await, Ok(()));
    pass(15).await;
    assert_eq!(count_behind(node), 4, "the report is repeated");

    cluster.reassign_slots(2, 3);
    timeout(RECOVERY_MAX, node.wait_for_broadcast(room, 4)).await.expect("the subscription recovers");
    pass(60).await;
    assert_eq!((count_behind(node), count_closes(node)), (4, 0));
}

#[tokio::test(start_paused = true)]
async fn subscription_that_a_linked_owner_never_confirms_is_reported() {
    let (cluster, ada, ..) = two_rooms().await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    hold_takeovers(&cluster);
    cluster.reassign_slots(2, 3);
    pass(REPORT_MAX.as_secs()).await;
    assert_eq!((count_behind(cluster.node(1)), count_closes(cluster.node(1))), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn ordinary_failover_is_not_reported() {
    let (mut cluster, ada, _, room) = two_rooms().await;
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    cluster.crash(3);
    pass(3).await;
    let (waited, ()) = tokio::join!(cluster.node(1).node.wait_for_owner(room), async { cluster.reassign_slots(2, 3) });
    assert_eq!(waited, Ok(()));
    pass(60).await;
    assert_eq!((count_behind(cluster.node(1)), count_closes(cluster.node(1))), (0, 0));
}
