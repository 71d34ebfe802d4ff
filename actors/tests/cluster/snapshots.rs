//! Viewers of level 5: snapshots, and totals that stay exact across nodes and failovers.

use std::time::Duration;

use actors::ViewerRequest;
use actors::worker_queue::{ViewerCommand, WorkerCommand};
use schema::access::{RoomAccess, ViewerSettings};
use schema::client::{Messages, RoomCommand};
use schema::content::Custom;
use schema::peer::Audience;
use schema::record::RoomAppData;
use schema::snapshot::{MessageTotals, OwnReaction, ViewerEntry, ViewerOptions, ViewerSnapshot};
use schema::viewer::SubscriptionStart;
use schema::{EventBody, RoomId, ServerEvent};
use store::{Expect, RecordsExt};

use crate::support::{ANYONE, TestCluster, TestNode, anonymous, header, post, user};

/// Node 1 owns the room, and users 1 to 40 are its members.
async fn open_room(cluster: &TestCluster) -> RoomId {
    let room = cluster.create_group(1, 1, user(1), &(2..=40).map(user).collect::<Vec<_>>()).await;
    cluster.node(1).set_access(user(1), room, ANYONE).await.unwrap();
    room
}

async fn run(node: &TestNode, author: u8, room: RoomId, command: RoomCommand) -> u64 {
    node.execute(user(author), header(room, 0), command).await.unwrap().seq
}

fn like(target: u64, on: bool) -> RoomCommand {
    RoomCommand::React { target, emoji: "👍".into(), on }
}

async fn snapshot(node: &TestNode, request: ViewerRequest) -> ViewerSnapshot {
    node.node.subscribe_viewer(ViewerRequest { wants_snapshot: true, ..request }).await.unwrap();
    node.node.add_viewers(request.room, 1);
    let frame = node.wait_for(|command| match command {
        WorkerCommand::Viewer(ViewerCommand::Start { connection, subscribed, .. }) if *connection == request.connection => {
            Some(subscribed.event().clone())
        }
        _ => None,
    });
    let ServerEvent::Snapshot(snapshot) = frame.await else { panic!("expected a snapshot") };
    *snapshot
}

/// The frames for viewers of level 5 so far, once the pending ones are sent. Checks that they leave no gap after `cursor`.
async fn frames(node: &TestNode, mut cursor: u64) -> Vec<ServerEvent> {
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time; pending totals become due
    let batches = node.find_all(|command| if let WorkerCommand::Batch { events, .. } = command { Some(events.clone()) } else { None });
    let mut frames = Vec::new();
    for frame in batches.iter().flatten() {
        if let ServerEvent::ReactionTotals(totals) = frame.event() {
            assert!(totals.from <= cursor + 1, "a gap after {cursor}");
            cursor = cursor.max(totals.to);
        }
        for event in frame.events().iter().filter(|event| !matches!(event.body, EventBody::React { .. })) {
            assert_eq!(event.seq, cursor + 1);
            cursor = event.seq;
        }
        frames.extend(frame.event().updated_snapshot().map(|_| frame.event().clone()));
    }
    frames
}

fn likes(totals: &[MessageTotals], seq: u64) -> Option<u32> {
    totals.iter().find(|totals| totals.seq == seq).map(|totals| totals.counts.iter().map(|total| total.count).sum())
}

fn last_likes(frames: &[ServerEvent], seq: u64) -> Option<u32> {
    frames.iter().rev().find_map(|frame| if let ServerEvent::ReactionTotals(it) = frame { likes(&it.totals, seq) } else { None })
}

fn last_options(frames: &[ServerEvent]) -> Option<ViewerOptions> {
    frames.iter().rev().find_map(|frame| if let ServerEvent::ViewerOptions(it) = frame { Some(it.options.clone()) } else { None })
}

fn text(message: &ViewerEntry) -> &str {
    let EventBody::Message(message) = &message.event.body else { panic!("not a message") };
    &message.text
}

#[tokio::test(start_paused = true)]
async fn a_viewer_who_lags_behind_a_burst_can_react_and_resend_after_a_failover() {
    let mut cluster = TestCluster::new(3).await;
    let room = open_room(&cluster).await;
    cluster.node(1).set_access(user(1), room, RoomAccess { react: true, ..ANYONE }).await.unwrap();
    let goal = run(cluster.node(1), 1, room, post("goal")).await;
    let resent = header(room, goal);
    let first = cluster.node(1).execute(user(50), resent, like(goal, true)).await.unwrap().seq;
    let mut head = first;
    for n in 0..4_000 {
        head = cluster.node(1).execute(user(1 + (n % 30) as u8), header(room, head), like(goal, true)).await.unwrap().seq;
    }
    cluster.fail_over(1, 2);
    assert_eq!(cluster.node(3).execute(user(50), resent, like(goal, true)).await.unwrap().seq, first);
    assert_eq!(cluster.node(3).execute(user(51), header(room, goal), like(goal, true)).await.unwrap().seq, head + 1);
}

#[tokio::test(start_paused = true)]
async fn totals_stay_exact_through_a_failover_for_live_resumed_and_late_viewers() {
    let mut cluster = TestCluster::new(3).await;
    let room = open_room(&cluster).await;
    let goal = run(cluster.node(1), 1, room, post("goal")).await;
    assert_eq!(snapshot(cluster.node(3), anonymous(room, 1)).await.head, goal);
    for n in 0..600 {
        run(cluster.node(1), 1 + (n % 30) as u8, room, like(goal, true)).await;
    }
    cluster.fail_over(1, 2);
    let next = run(cluster.node(3), 1, room, post("next")).await;
    for (author, on) in [(1, true), (2, false), (2, false), (39, false), (31, true), (32, true)] {
        run(cluster.node(3), author, room, like(goal, on)).await;
    }
    assert_eq!(last_likes(&frames(cluster.node(3), goal).await, goal), Some(31));

    let resumed = snapshot(cluster.node(3), ViewerRequest { after: Some(goal), ..anonymous(room, 2) }).await;
    assert_eq!((resumed.start, resumed.events.len(), resumed.events[0].seq), (SubscriptionStart::Resumed, 1, next));
    assert_eq!(likes(&resumed.totals, goal), Some(31));

    let cold = snapshot(cluster.node(2), ViewerRequest { after: Some(goal), user: Some(user(31)), ..anonymous(room, 3) }).await;
    assert_eq!((cold.start, likes(&cold.totals, goal)), (SubscriptionStart::Skipped, Some(31)));
    assert!(cold.from <= goal && cold.messages.iter().map(text).eq(["goal", "next"]));
    let own = cluster.node(2).find(|command| match command {
        WorkerCommand::Send { event, .. } => event.event().updated_snapshot().map(|_| event.event().clone()),
        _ => None,
    });
    assert!(matches!(own, Some(ServerEvent::OwnReactions(it)) if it.own == [OwnReaction { seq: goal, emoji: "👍".into() }]));
}

#[tokio::test(start_paused = true)]
async fn old_messages_keep_their_pins_edits_and_totals() {
    let cluster = TestCluster::new(2).await;
    let (room, owner, node) = (open_room(&cluster).await, cluster.node(1), cluster.node(2));
    let mut old = Vec::new();
    for text in ["rules", "liked later", "pinned later", "paged to"] {
        let seq = run(owner, 1, room, post(text)).await;
        run(owner, 2, room, like(seq, true)).await;
        old.push(seq);
    }
    run(owner, 1, room, RoomCommand::Pin { target: old[0], on: true }).await;
    run(owner, 1, room, RoomCommand::Edit { target: old[0], text: "new rules".into() }).await;
    for _ in 0..120 {
        run(owner, 1, room, post("chat")).await;
    }
    owner.node.flush().await.unwrap();
    let first = snapshot(node, anonymous(room, 1)).await;
    assert!(first.pins.iter().map(text).eq(["new rules"]) && first.pins[0].edited_at.is_some());
    assert_eq!((first.totals.len(), likes(&first.totals, old[0])), (1, Some(1)));

    for author in [2, 3] {
        run(owner, author, room, like(old[1], true)).await;
    }
    run(owner, 1, room, RoomCommand::Pin { target: old[2], on: true }).await;
    let live = frames(node, first.head).await;
    assert_eq!(last_likes(&live, old[1]), Some(2));
    let pin = live.iter().find_map(|frame| if let ServerEvent::Pinned(pin) = frame { Some(pin) } else { None }).unwrap();
    assert_eq!((text(&pin.message), pin.totals.counts[0].count, pin.authors[0].user), ("pinned later", 1, user(1)));

    let request = Messages { id: 1, room, before: Some(old[3] + 1), limit: None, totals: false };
    let response = node.node.viewer_page(Some(user(3)), request).await.unwrap();
    let ServerEvent::ViewerPage(page) = response.event() else { panic!("expected a page") };
    assert!(page.messages.iter().map(text).eq(["new rules", "liked later", "pinned later", "paged to"]));
    assert!(old.iter().map(|seq| likes(&page.totals, *seq)).eq([1, 2, 1, 1].map(Some)));
    assert_eq!(page.own, [OwnReaction { seq: old[1], emoji: "👍".into() }]);

    run(owner, 1, room, RoomCommand::Delete { target: old[0], reason: None }).await;
    frames(node, first.head).await;
    let later = snapshot(node, anonymous(room, 2)).await;
    assert!(later.pins.iter().map(text).eq(["pinned later"]) && likes(&later.totals, old[0]).is_none());
}

#[tokio::test(start_paused = true)]
async fn custom_data_reaches_viewers_only_while_the_access_shows_it() {
    let cluster = TestCluster::new(2).await;
    let (room, owner, node) = (open_room(&cluster).await, cluster.node(1), cluster.node(2));
    let set_custom = async |json: &str| {
        let custom: Custom = schema::wire::from_json(json.as_bytes()).unwrap();
        cluster.store.store(&RoomAppData { custom: Some(custom.clone()), ..RoomAppData::empty(room) }, Expect::Any).await.unwrap();
        owner.node.send_notice(Audience::Room(room), "room_data".into(), String::new());
        custom
    };
    let save_access = async |show_custom: bool| {
        let header = header(room, 0);
        let settings = ViewerSettings { show_custom, ..ViewerSettings::default() };
        owner.node.reader().stage_viewer_settings(room, header.cmid, settings).await.unwrap();
        owner.execute(user(1), header, RoomCommand::SetAccess(ANYONE)).await.unwrap();
    };
    let first = snapshot(node, anonymous(room, 1)).await;
    assert_eq!(first.options, ViewerOptions::default());
    let hidden = set_custom(r#"{"score":1}"#).await;
    assert_eq!(last_options(&frames(node, first.head).await), None);

    save_access(true).await;
    assert_eq!(last_options(&frames(node, first.head).await).unwrap().custom, Some(hidden));
    let changed = Some(set_custom(r#"{"score":2}"#).await);
    assert_eq!(last_options(&frames(node, first.head).await).unwrap().custom, changed);
    assert_eq!(snapshot(node, anonymous(room, 2)).await.options.custom, changed);

    save_access(false).await;
    let only_signals = ViewerOptions { signals: true, ..ViewerOptions::default() };
    assert_eq!(last_options(&frames(node, first.head).await).as_ref(), Some(&only_signals));
    assert_eq!(snapshot(node, anonymous(room, 3)).await.options, only_signals);
}
