//! Jobs and expiry on a node whose clock is wrong, and after its correction.

use std::sync::Arc;

use actors::clock::Verdict;
use features::jobs::{self, Queue};
use features::privacy::Indexer;
use features::retention::Retention;
use features::{feed, now_ms};
use schema::RoomId;
use schema::record::RetentionRow;
use schema::rest::UpdateRetention;
use store::{RecordsExt, SimStore};

use crate::chat::{group, post, user};
use crate::failover::Recorder;
use crate::fixture::{Cluster, Process, store, until};

const DAY_S: u32 = 86_400;
const WEEK_MS: u64 = 7 * 86_400_000;
const JUMP_MS: i64 = 40 * 86_400_000;

fn single_node() -> Cluster {
    Cluster::start(1, || store(Arc::<SimStore>::default()))
}

/// Makes the node accept the time, as it does at start-up.
fn start_with_clock(node: &Process, offset_ms: i64) {
    node.node.clock().shift(offset_ms);
    for verdict in [Verdict::Unknown, Verdict::Agrees, Verdict::Unknown] {
        node.node.clock().set_cluster_verdict(verdict);
    }
}

fn time_of(node: &Process, room: RoomId, seq: u64) -> u64 {
    node.runtime.block_on(node.host.events_unchecked(room, seq, seq)).unwrap()[0].at
}

fn start_retention(node: &Process, room: RoomId, update: UpdateRetention) {
    let retention = Retention::new(node.host.clone());
    node.runtime.block_on(retention.update(user(1), room, update)).unwrap();
    node.runtime.spawn(feed::run(node.host.clone(), Indexer::new(node.host.clone(), retention.clone()), feed::Limits::default()));
    node.runtime.spawn(retention.work());
}

fn retention_row(node: &Process, room: RoomId) -> RetentionRow {
    node.runtime.block_on(node.host.records().fetch::<RetentionRow>(RetentionRow::key_of(room))).unwrap().unwrap().0
}

fn expired_through(node: &Process, room: RoomId) -> u64 {
    retention_row(node, room).expired.last().map_or(0, |range| range.seq)
}

#[test]
fn a_jump_holds_only_the_jobs_that_it_made_due() {
    let cluster = single_node();
    let (node, recorder) = (&cluster.nodes[0], Recorder::default());
    let queue = Queue::new(node.host.clone(), "timers");
    node.runtime.block_on(queue.schedule(now_ms() + WEEK_MS, vec![1].into())).unwrap();
    node.node.clock().shift(JUMP_MS);
    node.runtime.spawn(jobs::run(queue.clone(), recorder.clone()));
    // Each job needs another pass of the worker.
    for job in [2, 3] {
        node.runtime.block_on(queue.schedule(0, vec![job].into())).unwrap();
        until("the immediate job has run", || recorder.jobs.lock().contains(&job));
    }
    assert!(node.host.is_clock_held());
    assert!(!recorder.jobs.lock().contains(&1));

    node.node.clock().set_cluster_verdict(Verdict::Agrees);
    until("the held job has run", || recorder.jobs.lock().contains(&1));
}

#[test]
fn a_node_that_started_with_a_wrong_clock_leaves_its_jobs_to_another() {
    let shared = Arc::<SimStore>::default();
    let mut cluster = Cluster::start(2, || store(shared.clone()));
    let recorders = [Recorder::default(), Recorder::default()];
    let wrong = &cluster.nodes[0];
    start_with_clock(wrong, JUMP_MS);
    wrong.node.clock().set_cluster_verdict(Verdict::Disagrees);
    for (job, due) in [(1, now_ms() + WEEK_MS), (2, 0)] {
        wrong.runtime.block_on(Queue::new(wrong.host.clone(), "timers").schedule(due, vec![job].into())).unwrap();
    }
    wrong.runtime.spawn(jobs::run(Queue::new(wrong.host.clone(), "timers"), recorders[0].clone()));

    cluster.assign([0, 0, 1, 1]);
    let right = &cluster.nodes[1];
    let queue = Queue::new(right.host.clone(), "timers");
    // Enough jobs that both nodes have some.
    for job in 10..74 {
        right.runtime.block_on(queue.schedule(now_ms() + 2_000, vec![job].into())).unwrap();
    }
    right.runtime.spawn(jobs::run(queue, recorders[1].clone()));
    until("the other node has run a delayed job", || recorders[1].jobs.lock().iter().any(|job| *job >= 10));
    cluster.assign([1; 4]);
    until("the other node has run all due jobs", || (10..74).chain([2]).all(|job| recorders[1].jobs.lock().contains(&job)));
    assert!(recorders[0].jobs.lock().is_empty());
    assert!(!recorders[1].jobs.lock().contains(&1));
}

#[test]
fn a_jump_expires_nothing_until_it_is_accepted() {
    let cluster = single_node();
    let node = &cluster.nodes[0];
    let room = group(node, user(1), Vec::new());
    let seq = post(node, user(1), room, "today");
    node.node.clock().shift(JUMP_MS);
    start_retention(node, room, UpdateRetention { max_age_s: Some(30 * DAY_S), disappear_after_s: None });
    until("the room is swept", || retention_row(node, room).cursor > 0);
    assert_eq!(expired_through(node, room), 0);

    node.node.clock().set_cluster_verdict(Verdict::Agrees);
    until("the message has expired", || expired_through(node, room) >= seq);
}

#[test]
fn a_backward_jump_does_not_backdate_a_room() {
    let cluster = single_node();
    let node = &cluster.nodes[0];
    let room = group(node, user(1), Vec::new());
    node.node.clock().shift(-JUMP_MS);
    let seq = post(node, user(1), room, "today");
    assert_eq!(time_of(node, room, seq), time_of(node, room, seq - 1));
}

#[test]
fn a_message_dated_in_the_past_does_not_expire_early() {
    let cluster = single_node();
    let node = &cluster.nodes[0];
    let room = group(node, user(1), Vec::new());
    start_with_clock(node, -JUMP_MS);
    let seq = post(node, user(1), room, "today");
    assert!(time_of(node, room, seq) < now_ms() - WEEK_MS);
    start_with_clock(node, 0);
    start_retention(node, room, UpdateRetention { max_age_s: Some(30 * DAY_S), disappear_after_s: None });
    // The message's own date makes the feed ask for a sweep at once.
    cluster.settle("privacy");
    until("a sweep has postponed the expiry", || retention_row(node, room).due > now_ms() + 4 * WEEK_MS);
    assert_eq!(expired_through(node, room), 0);
}

#[test]
fn messages_dated_in_the_future_expire_with_the_next_one() {
    let cluster = single_node();
    let node = &cluster.nodes[0];
    let room = group(node, user(1), Vec::new());
    start_retention(node, room, UpdateRetention { max_age_s: None, disappear_after_s: Some(1) });
    for _ in 0..2 {
        node.node.clock().shift(JUMP_MS);
        let misdated = ["one", "two", "three"].map(|text| post(node, user(1), room, text));
        assert!(time_of(node, room, misdated[0]) > now_ms() + WEEK_MS);
        until("a sweep has found the messages", || retention_row(node, room).due > now_ms() + WEEK_MS);
        node.node.clock().shift(0);
        let later = post(node, user(1), room, "after the correction");
        assert!(time_of(node, room, later) < now_ms() + 60_000);
        until("all messages have expired", || expired_through(node, room) >= later);
    }
}

#[test]
fn messages_dated_ahead_by_less_than_the_retention_delay_no_later_one() {
    const DAY_MS: i64 = 86_400_000;
    let cluster = single_node();
    let node = &cluster.nodes[0];
    let room = group(node, user(1), Vec::new());
    start_with_clock(node, DAY_MS);
    // More than a sweep reads at once.
    let misdated: Vec<u64> = (0..300).map(|_| post(node, user(1), room, "tomorrow")).collect();
    assert!(time_of(node, room, misdated[0]) > now_ms() + 80_000_000);
    start_with_clock(node, 0);
    let later = post(node, user(1), room, "after the correction");
    start_with_clock(node, 2 * DAY_MS);
    let unexpired = post(node, user(1), room, "two days later");

    start_with_clock(node, 30 * DAY_MS + DAY_MS / 2);
    start_retention(node, room, UpdateRetention { max_age_s: Some(30 * DAY_S), disappear_after_s: None });
    until("the later message has expired", || expired_through(node, room) >= later);
    assert!(expired_through(node, room) < unexpired);
}
