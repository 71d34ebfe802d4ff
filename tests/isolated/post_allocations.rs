//! Counts the allocations of a post on a complete node with the default features, from the socket read to both deliveries.
//!
//! The node passes commits to the features in timed batches, whose size depends on the machine's speed. The test makes each post a batch
//! of its own. The lower quartile leaves out other periodic work; `hubbub-bench regression --only counts` includes it.

use actors::{Destination, Submission};
use loadtest::client::{Received, Socket};
use schema::client::{ClientEvent, Post, RequestHeader, RoomCommand};
use schema::{Cmid, RoomId, RoomKind, RoomSettings, ServerEvent, UserId};
use stats_alloc::INSTRUMENTED_SYSTEM;
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::support::server::TestServer;

const POSTS: u32 = 200;
/// Includes the features' work for one batch, and the allocations of the two clients, which run in this process.
const ALLOCATIONS_MAX: usize = 68;

/// `idle_memory` installs the counting allocator.
fn allocations() -> usize {
    let stats = INSTRUMENTED_SYSTEM.stats();
    stats.allocations + stats.reallocations
}

async fn create_room(server: &TestServer, owner: UserId, member: UserId) -> RoomId {
    let room = RoomId(Uuid::now_v7());
    let header = RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after: 0, prev: None };
    let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: vec![member] };
    let (reply_tx, reply_rx) = oneshot::channel();
    server.node.node.submit([Submission { user: owner, header, command: create, destination: Destination::Caller(reply_tx) }]);
    reply_rx.await.unwrap().unwrap();
    room
}

/// Returns the seq of the delivered post.
async fn receive(socket: &mut Socket, cmid: Cmid) -> u64 {
    loop {
        match socket.receive().await.unwrap() {
            Some(Received::Event(event)) => match *event {
                ServerEvent::Event(event) if event.cmid == cmid => return event.seq,
                ServerEvent::Error(refusal) => panic!("the post was refused: {refusal:?}"),
                _ => {}
            },
            Some(Received::Closed(code)) => panic!("the node closed the connection with {code}"),
            None => {}
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_post_in_a_room_of_two_stays_within_its_allocation_limit() {
    if crate::ran_in_subprocess() {
        return;
    }
    hubbub_telemetry::metrics::install().unwrap();
    let server =
        TestServer::with(|config| (config.limits.user_events_burst, config.limits.user_events_per_minute) = (10_000, 100_000)).await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = create_room(&server, ann.identity.user, bob.identity.user).await;
    let (mut author, mut member) = (server.connect(&ann).await, server.connect(&bob).await);

    let (mut counts, mut after) = (Vec::new(), 1);
    for id in 1..=POSTS {
        let (cmid, text) = (Cmid(Uuid::now_v7()), "sixteen letters ".repeat(8));
        let post = Post { id, room, cmid, after, prev: None, text, reply: None, attachments: Vec::new(), thread: None, custom: None };
        author.push(&ClientEvent::Post(post));
        let before = allocations();
        after = receive(&mut author, cmid).await;
        assert_eq!(receive(&mut member, cmid).await, after);
        server.node.node.tails().commits.drain();
        counts.push(allocations() - before);
    }
    counts.sort_unstable();
    let quartile = counts[counts.len() / 4];
    println!("{quartile} allocations per post: {counts:?}");
    assert!((1..=ALLOCATIONS_MAX).contains(&quartile), "{quartile} allocations per post");
}
