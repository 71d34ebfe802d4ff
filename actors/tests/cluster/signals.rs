//! Members' signals keep their order from one node through the room's owner to a third, and a refusal reaches their sender.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use schema::client::{RoomCommand, Signal};
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent, UserId, limits};

use crate::support::{TestCluster, connection_id, header, user};

async fn settle() {
    tokio::time::sleep(Duration::from_millis(100)).await; // poll: paused time, until the peer messages have arrived
}

/// Ann on node 1 and Bob on node 3, in a room of node 2. The room has lost a member, so Ann's first signal needs a read of her role.
async fn set_up() -> (TestCluster, RoomId, UserId) {
    let cluster = TestCluster::new(3).await;
    let ann = cluster.user_owned_by(1);
    let bob = cluster.user_owned_by(3);
    let room = cluster.create_group(2, 2, bob, &[ann, user(200)]).await;
    cluster.node(2).execute(bob, header(room, 1), RoomCommand::Kick { user: user(200) }).await.unwrap();
    cluster.node(2).node.flush().await.unwrap();
    cluster.node(1).attach(ann, 1, Vec::new()).await;
    cluster.node(3).attach(bob, 1, Vec::new()).await;
    (cluster, room, ann)
}

fn send(cluster: &TestCluster, from: UserId, room: RoomId, data: &impl ToString) {
    let signal = Signal { room, kind: "aim".into(), data: data.to_string() };
    cluster.node(1).node.handle_client_event(from, connection_id(1), ClientEvent::Signal(signal));
}

fn received(cluster: &TestCluster) -> Vec<usize> {
    cluster.node(3).find_all(|command| {
        let WorkerCommand::Ephemeral { event, .. } = command else { return None };
        if let ServerEvent::Signal(signal) = event.event() { signal.data.parse().ok() } else { None }
    })
}

fn refusals(cluster: &TestCluster) -> Vec<ErrorCode> {
    cluster.node(1).find_all(|command| {
        let WorkerCommand::Send { event, .. } = command else { return None };
        if let ServerEvent::Error(refusal) = event.event() { (refusal.id == 0).then_some(refusal.code) } else { None }
    })
}

#[tokio::test(start_paused = true)]
async fn signals_wait_in_order_behind_a_slow_check_and_the_excess_is_refused() {
    let (cluster, room, ann) = set_up().await;
    cluster.store.stall_reads(true);
    (0..67).for_each(|number| send(&cluster, ann, room, &number));
    settle().await;
    assert_eq!(received(&cluster), [0; 0], "the first check waits for the store");
    assert_eq!(refusals(&cluster), [ErrorCode::Busy; 2]);
    cluster.store.stall_reads(false);
    settle().await;
    send(&cluster, ann, room, &65);
    settle().await;
    assert_eq!(received(&cluster), Vec::from_iter(0..=65));
}

#[tokio::test(start_paused = true)]
async fn a_late_signal_does_not_follow_those_of_the_rooms_next_owner() {
    // The signal is late on its way to the listener, or to the former owner.
    for (from, to) in [(2, 3), (1, 2)] {
        let (cluster, room, ann) = set_up().await;
        cluster.node(2).attach(cluster.user_owned_by(3), 2, Vec::new()).await;
        cluster.node(to).delay_link_from(from, Duration::from_secs(2));
        send(&cluster, ann, room, &1);
        settle().await;
        cluster.move_slots(1, |_, owner| owner.0 == 2);
        tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time, until the room is subscribed again
        send(&cluster, ann, room, &2);
        tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, until the link has caught up
        assert_eq!(received(&cluster), [2]);
        let at_former_owner = |command: &WorkerCommand| matches!(command, WorkerCommand::Ephemeral { event, .. } if matches!(event.event(), ServerEvent::Signal(signal) if signal.data == "1"));
        assert_eq!(cluster.node(2).count_commands(at_former_owner), usize::from(from == 2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_refused_signal_is_reported_and_reaches_nobody() {
    let (cluster, room, ann) = set_up().await;
    send(&cluster, ann, room, &"1".repeat(limits::SIGNAL_BYTES_MAX));
    send(&cluster, user(200), room, &1);
    send(&cluster, ann, cluster.room_owned_by(2), &2);
    send(&cluster, ann, room, &3);
    settle().await;
    assert_eq!(refusals(&cluster), [ErrorCode::TooLong, ErrorCode::Forbidden, ErrorCode::Forbidden]);
    assert_eq!(received(&cluster), [3]);
}

#[tokio::test(start_paused = true)]
async fn only_the_first_signal_of_a_non_member_reads_the_store() {
    let (cluster, room, _) = set_up().await;
    send(&cluster, user(201), room, &1);
    settle().await;
    cluster.store.stall_reads(true);
    send(&cluster, user(201), room, &2);
    settle().await;
    assert_eq!(refusals(&cluster), [ErrorCode::Forbidden; 2]);
}
