//! In a large room, a bulk membership change reaches the I/O workers as one run, and newcomers subscribe after it.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use futures_util::future::join_all;
use schema::client::RoomCommand;
use schema::{RoomId, ServerEvent, UserId};
use tokio::time::{Instant, sleep};

use crate::support::{TestNode, header, user};

/// A room of the users 1 to `members`, of whom the first is connected.
async fn room_of(fixture: &TestNode, members: u8) -> RoomId {
    let room = fixture.create_group(user(1), &(2..=members).map(user).collect::<Vec<_>>()).await;
    fixture.attach(user(1), 1, Vec::new()).await;
    room
}

/// Commits the commands together.
async fn commit_all(fixture: &TestNode, room: RoomId, commands: impl Iterator<Item = RoomCommand>) {
    let responses: Vec<_> = commands.map(|command| fixture.submit(user(1), header(room, 1), command)).collect();
    for response in join_all(responses).await {
        response.unwrap().unwrap();
    }
}

fn kick(n: u8) -> RoomCommand {
    RoomCommand::Kick { user: user(n) }
}

fn invite(n: u8) -> RoomCommand {
    RoomCommand::Invite { user: user(n) }
}

/// The worker's commands after the room's creation: runs, single events and the joins of further connections.
fn worker_log(fixture: &TestNode) -> Vec<String> {
    let entries = fixture.find_all(|command| match command {
        WorkerCommand::MemberRun { run, .. } => Some(vec![format!("run to {}", run.last_seq())]),
        WorkerCommand::Batch { events, .. } => {
            let later = events.iter().flat_map(|frame| frame.events()).filter(|event| event.seq > 1);
            Some(later.map(|event| format!("event {}", event.seq)).collect())
        }
        WorkerCommand::Join { connection, .. } if connection.index > 1 => Some(vec![format!("join {}", connection.index)]),
        _ => None,
    });
    entries.into_iter().flatten().collect()
}

/// Up to three events precede a run singly, depending on how they were committed.
fn from_first_run(fixture: &TestNode) -> Vec<String> {
    let mut log = worker_log(fixture);
    let first = log.iter().position(|entry| entry.starts_with("run")).unwrap_or_else(|| panic!("no run in {log:?}"));
    assert!(log[..first].iter().filter(|entry| entry.starts_with("event")).count() <= 3, "{log:?}");
    log.split_off(first)
}

#[tokio::test(start_paused = true)]
async fn consecutive_commits_form_one_run_that_a_message_ends_at_once() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 150).await;
    commit_all(&fixture, room, (2..=61).map(kick)).await;
    commit_all(&fixture, room, (62..=63).map(kick)).await;
    let started = Instant::now();
    fixture.post(user(1), room, 1, "hello").await.unwrap();
    fixture.wait_for(|command| matches!(command, WorkerCommand::MemberRun { .. }).then_some(())).await;
    assert_eq!(from_first_run(&fixture), ["run to 63", "event 64"]);
    assert_eq!(started.elapsed(), Duration::ZERO, "paused time advances only when all tasks wait");
}

#[tokio::test(start_paused = true)]
async fn newcomer_subscribes_after_the_run() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 100).await;
    fixture.attach(user(115), 2, Vec::new()).await;
    commit_all(&fixture, room, (101..=120).map(invite)).await;
    sleep(Duration::from_millis(1)).await; // With the clock paused, the runtime polls every task first.
    commit_all(&fixture, room, (121..=140).map(invite)).await;
    let head = fixture.wait_for_event(2, |event| if let ServerEvent::Room(state) = event { Some(state.head) } else { None }).await;
    assert_eq!((head, from_first_run(&fixture)), (41, vec!["run to 41".to_owned(), "join 2".to_owned()]));
}

#[tokio::test(start_paused = true)]
async fn member_who_is_added_again_during_a_run_of_removals_is_subscribed_again() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 150).await;
    fixture.attach(user(15), 2, Vec::new()).await;
    commit_all(&fixture, room, (2..=21).map(kick)).await;
    commit_all(&fixture, room, [invite(15)].into_iter()).await;
    fixture.wait_for_event(2, |event| matches!(event, ServerEvent::Room(_)).then_some(())).await;
    assert_eq!(from_first_run(&fixture), ["run to 21", "event 22", "join 2"]);
}

#[tokio::test(start_paused = true)]
async fn small_rooms_and_few_changes_get_every_event_at_once() {
    for (members, changes) in [(99, 20), (150, 3)] {
        let fixture = TestNode::new().await;
        let room = room_of(&fixture, members).await;
        let started = Instant::now();
        commit_all(&fixture, room, (2..changes + 2).map(kick)).await;
        fixture.wait_for_broadcast(room, u64::from(changes) + 1).await;
        assert_eq!(worker_log(&fixture), (2..changes + 2).map(|seq| format!("event {seq}")).collect::<Vec<_>>());
        assert_eq!(started.elapsed(), Duration::ZERO);
    }
}

#[tokio::test(start_paused = true)]
async fn removals_from_a_deleted_room_form_one_run_however_slowly_they_come() {
    let fixture = TestNode::new().await;
    let room = room_of(&fixture, 100).await;
    commit_all(&fixture, room, [RoomCommand::DeleteRoom].into_iter()).await;
    for n in 1..=100 {
        fixture.execute(UserId::SYSTEM, header(room, 2), kick(n)).await.unwrap();
        if n % 25 == 1 {
            sleep(Duration::from_secs(1)).await; // With the clock paused, the runtime polls every task first.
        }
    }
    fixture.wait_for(|command| matches!(command, WorkerCommand::MemberRun { .. }).then_some(())).await;
    assert_eq!(worker_log(&fixture), ["event 2", "run to 102"]);
}
