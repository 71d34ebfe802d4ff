//! Open rooms: who may view and take part, what a subscription starts with, and what it costs.

use std::sync::Arc;

use actors::worker_queue::WorkerQueue;
use actors::{Config, Node, ViewerRequest};
use futures_util::future::try_join_all;
use schema::access::{RoomAccess, ViewerPolicy};
use schema::client::RoomCommand;
use schema::viewer::SubscriptionStart;
use schema::{ErrorCode, Event, EventBody, RoomId, RoomKind, ServerEvent, UserId};
use store::sim::Fault;

use crate::node::counting_store::CountingStore;
use crate::support::{ANYONE, TestNode, anonymous, header, post, user};

const TAKE_PART: RoomAccess = RoomAccess { viewers: ViewerPolicy::SignedIn, post: true, react: true };

async fn open_room(access: RoomAccess) -> (TestNode, RoomId) {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.set_access(user(1), room, access).await.unwrap();
    (fixture, room)
}

fn seqs(events: &[Event]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}

#[tokio::test]
async fn each_policy_admits_its_viewers_and_a_missing_room_admits_none() {
    let (fixture, room) = open_room(RoomAccess::default()).await;
    let mut connection = 0;
    for (admitted, viewers) in
        [ViewerPolicy::Closed, ViewerPolicy::Token, ViewerPolicy::SignedIn, ViewerPolicy::Anyone].into_iter().enumerate()
    {
        fixture.set_access(user(1), room, RoomAccess { viewers, ..RoomAccess::default() }).await.unwrap();
        for (rank, (has_token, user)) in [(true, None), (false, Some(user(9))), (false, None)].into_iter().enumerate() {
            connection += 1;
            let result =
                fixture.subscribe(ViewerRequest { lease: has_token.then(Default::default), user, ..anonymous(room, connection) }).await;
            assert_eq!(result.map(drop), if rank < admitted { Ok(()) } else { Err(ErrorCode::NotFound) }, "{viewers:?}, viewer {rank}");
        }
    }
    assert_eq!(fixture.subscribe(anonymous(RoomId::default(), 99)).await, Err(ErrorCode::NotFound));
}

#[tokio::test]
async fn only_an_owner_opens_a_room_and_never_a_direct_or_encrypted_one() {
    let (fixture, room) = open_room(ANYONE).await;
    assert_eq!(fixture.set_access(user(2), room, ANYONE).await, Err(ErrorCode::Forbidden));
    assert_eq!(fixture.set_access(user(9), room, TAKE_PART).await, Err(ErrorCode::Forbidden));
    assert_eq!(
        fixture.set_access(user(1), room, RoomAccess { viewers: ViewerPolicy::Token, ..TAKE_PART }).await,
        Err(ErrorCode::BadRequest)
    );
    let encrypt = async || fixture.execute(user(1), header(room, 0), RoomCommand::EnableEncryption).await.map(drop);
    assert_eq!(encrypt().await, Err(ErrorCode::BadRequest));
    fixture.set_access(user(1), room, RoomAccess::default()).await.unwrap();
    assert_eq!(encrypt().await, Ok(()));
    assert_eq!(fixture.set_access(user(1), room, ANYONE).await, Err(ErrorCode::BadRequest));
    let create = RoomCommand::Create { kind: RoomKind::Direct, settings: Default::default(), members: vec![user(2)] };
    let direct = fixture.execute(user(1), header(RoomId::default(), 0), create).await.unwrap().room;
    for principal in [user(1), UserId::SYSTEM] {
        assert_eq!(fixture.set_access(principal, direct, ANYONE).await, Err(ErrorCode::Forbidden));
    }
}

#[tokio::test]
async fn viewers_take_part_only_as_far_as_the_policy_allows_and_it_survives_a_restart() {
    let (fixture, room) = open_room(TAKE_PART).await;
    let others = fixture.post(user(1), room, 0, "by a member").await.unwrap().seq;
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let fixture = TestNode::on_store(fixture.store.clone()).await;
    let own = fixture.post(user(9), room, 0, "by a viewer").await.unwrap().seq;
    let run = async |command| fixture.execute(user(9), header(room, 0), command).await.map(drop);
    let react = |on| RoomCommand::React { target: others, emoji: "👍".into(), on };
    assert_eq!(run(RoomCommand::Edit { target: own, text: "edited".into() }).await, Ok(()));
    assert_eq!(run(react(true)).await, Ok(()));
    for refused in [
        RoomCommand::Edit { target: others, text: "edited".into() },
        RoomCommand::Delete { target: others, reason: None },
        RoomCommand::Pin { target: own, on: true },
        RoomCommand::Invite { user: user(9) },
        RoomCommand::Join,
        post("<@channel> look"),
    ] {
        assert_eq!(run(refused.clone()).await, Err(ErrorCode::Forbidden), "{refused:?}");
    }
    assert_eq!(fixture.node.role(room, user(9)).await, Ok(None));
    fixture.set_access(user(1), room, ANYONE).await.unwrap();
    assert_eq!([run(post("more")).await, run(react(true)).await], [Err(ErrorCode::Forbidden); 2]);
    assert_eq!([run(react(false)).await, run(RoomCommand::Delete { target: own, reason: None }).await], [Ok(()); 2]);
    fixture.set_access(user(1), room, RoomAccess::default()).await.unwrap();
    assert_eq!(run(post("more")).await, Err(ErrorCode::NotFound));
}

#[tokio::test]
async fn subscription_starts_with_recent_messages_or_replays_or_skips() {
    let (fixture, room) = open_room(ANYONE).await;
    let message = fixture.post(user(2), room, 0, "hello").await.unwrap().seq;
    let mut head = message;
    for _ in 0..600 {
        head = fixture.execute(user(1), header(room, head), RoomCommand::Invite { user: user(3) }).await.unwrap().seq;
    }
    let resume = async |connection, after| fixture.subscribe(ViewerRequest { after, ..anonymous(room, connection) }).await.unwrap();
    let recent = resume(1, None).await;
    assert_eq!((recent.start, recent.head, seqs(&recent.events)), (SubscriptionStart::Recent, head, vec![message]));
    assert_eq!(recent.authors.iter().map(|author| (author.user, &*author.name)).collect::<Vec<_>>(), [(user(2), "2")]);
    let resumed = resume(2, Some(head - 2)).await;
    assert_eq!((resumed.start, seqs(&resumed.events)), (SubscriptionStart::Resumed, vec![head - 1, head]));
    for (connection, after) in [(3, message), (4, head + 1)] {
        let skipped = resume(connection, Some(after)).await;
        assert_eq!((skipped.start, seqs(&skipped.events)), (SubscriptionStart::Skipped, vec![message]));
    }

    fixture.post(user(3), room, head, "a new author").await.unwrap();
    let announced = fixture.wait_for_ephemeral(room, |event| if let ServerEvent::Authors(it) = event { Some(it.clone()) } else { None });
    assert_eq!(announced.await.authors.iter().map(|author| author.user).collect::<Vec<_>>(), [user(3)]);
    fixture.execute(user(1), header(room, head), RoomCommand::Delete { target: head + 1, reason: None }).await.unwrap();
    assert_eq!(resume(5, Some(head)).await.events[0].body, EventBody::Erased);
    assert_eq!(seqs(&resume(6, None).await.events), [message]);
}

#[tokio::test]
async fn closing_ends_subscriptions_before_the_next_event() {
    let (fixture, room) = open_room(ANYONE).await;
    fixture.subscribe(anonymous(room, 1)).await.unwrap();
    let closed = fixture.submit(user(1), header(room, 0), RoomCommand::SetAccess(RoomAccess::default()));
    fixture.post(user(1), room, 0, "for members only").await.unwrap();
    assert_eq!(fixture.wait_for_restriction(room).await, (ViewerPolicy::Closed, closed.await.unwrap().unwrap().seq));
    assert_eq!(fixture.subscribe(anonymous(room, 2)).await, Err(ErrorCode::NotFound));
}

#[tokio::test(start_paused = true)]
async fn a_thousand_subscriptions_to_a_cold_room_make_at_most_fifteen_reads_and_no_write() {
    let (fixture, room) = open_room(ANYONE).await;
    for head in 2..100 {
        fixture.post(user(1), room, head, "hello").await.unwrap();
    }
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let (counting, queue) = (CountingStore::new(&fixture.store), WorkerQueue::new(0, 1 << 20, || {}));
    counting.may_read.add_permits(1_000);
    let config = Config { slots: 4, ..Config::default() };
    let node = Node::start(config, Arc::new(fixture.store.clone()), counting.clone(), vec![queue.clone()]).await.unwrap();
    node.flush().await.unwrap();
    let (before, writes) = (counting.total_reads(), Arc::new(parking_lot::Mutex::new(Vec::new())));
    let recorded = writes.clone();
    fixture.store.set_faults(move |op| {
        recorded.lock().push(format!("{op:?}"));
        Fault::None
    });
    try_join_all((0..1_000).map(|connection| node.subscribe_viewer(anonymous(room, connection)))).await.unwrap();
    let mut commands = Vec::new();
    queue.take(&mut commands);
    assert_eq!(commands.len(), 1_000, "nothing is broadcast");
    assert!(counting.total_reads() - before <= 15, "{} reads", counting.total_reads() - before);
    assert_eq!(*writes.lock(), [""; 0]);
}
