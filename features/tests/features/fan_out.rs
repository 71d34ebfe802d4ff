//! What a large audience costs the notifier, and that each of its members still sees every entry.

use std::sync::Arc;

use bytes::Bytes;
use features::feed;
use features::notify::{InboxQuery, Notifier};
use features::platform::lifecycle::PersonalData;
use features::threads::Threads;
use schema::client::RoomCommand;
use schema::content::Thread;
use schema::event::Message;
use schema::record::{Record, Table, ThreadFollowersRow};
use schema::rest::ActivityKind;
use schema::{RoomId, UserId};
use serde_json::json;
use store::Expect;
use tokio::task::JoinSet;

use crate::chat::{self, user};
use crate::counting::Counting;
use crate::fixture::{Cluster, Process, until};

const ANN: UserId = UserId::from_bytes([1; 16]);
const BOB: UserId = UserId::from_bytes([2; 16]);

struct World {
    tasks: JoinSet<()>,
    threads: Threads,
    cluster: Cluster,
    counting: Arc<Counting>,
    _folder: tempfile::TempDir,
}

impl World {
    fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let counting = Counting::new(crate::embedded(&folder));
        let cluster = Cluster::with_manual_projection(1, || counting.store());
        let node = &cluster.nodes[0];
        let threads = Threads::new(node.host.clone());
        node.runtime.spawn(feed::run(node.host.clone(), threads.clone(), feed::Limits::default()));
        Self { tasks: JoinSet::new(), threads, cluster, counting, _folder: folder }
    }

    /// The notifier receives the earlier events as one batch.
    fn start_notifier(&mut self) -> Arc<Notifier> {
        self.cluster.settle("threads");
        self.counting.take();
        crate::notify::start(&self.cluster.nodes[0], &mut self.tasks)
    }

    fn node(&self) -> &Process {
        &self.cluster.nodes[0]
    }

    fn run<T, E: std::fmt::Debug>(&self, call: impl Future<Output = Result<T, E>>) -> T {
        self.node().runtime.block_on(call).unwrap()
    }

    fn reply(&self, author: UserId, room: RoomId, root: u64, message: Message) -> u64 {
        let message = Message { thread: Some(Thread { root, broadcast: false }), ..message };
        chat::submit(self.node(), author, room, RoomCommand::post(message))
    }

    /// Every page, oldest entry first.
    fn listed(&self, notifier: &Notifier, user: UserId, unread: bool, limit: usize) -> Vec<(ActivityKind, u64)> {
        let mut entries = Vec::new();
        let mut next = Some(String::new());
        while let Some(cursor) = next {
            let page = self.run(notifier.inbox(user, InboxQuery { kind: None, unread, cursor, limit }));
            entries.extend(page.items.iter().map(|item| (item.kind, item.seq)));
            next = page.cursor;
        }
        entries.reverse();
        entries
    }
}

fn text(text: &str) -> Message {
    Message { text: text.into(), ..Message::default() }
}

#[test]
fn a_burst_of_replies_is_not_written_for_each_follower() {
    const REPLIES: usize = 60;
    let mut world = World::start();
    let followers: Vec<UserId> = (2..42).map(user).collect();
    let room = chat::group(world.node(), ANN, followers.clone());
    let root = chat::post(world.node(), ANN, room, "topic");
    followers.iter().for_each(|user| world.run(world.threads.follow(*user, room, root)));
    let expected: Vec<_> = (0..REPLIES).map(|_| (ActivityKind::Reply, chat::reply(world.node(), ANN, room, root))).collect();
    let notifier = world.start_notifier();
    until("the replies are listed", || world.listed(&notifier, user(41), false, 200) == expected);

    let writes = world.counting.take().writes;
    let count = |table: Table| writes.iter().filter(|written| **written == table).count();
    assert_eq!(count(Table::NotifyOutcomes), 0);
    // A run ends every ten seconds, which a slow machine can reach several times.
    assert!(count(Table::NotifyInbox) <= followers.len() * REPLIES / 6, "{} writes", count(Table::NotifyInbox));
}

#[test]
fn replies_that_share_a_row_are_listed_paged_read_and_erased_like_other_entries() {
    let mut world = World::start();
    let room = chat::group(world.node(), ANN, vec![BOB]);
    let roots = ["a", "b"].map(|text| chat::post(world.node(), BOB, room, text));
    let other = chat::post(world.node(), ANN, room, "not followed");
    let mention = format!("<@{BOB}>");
    let mut expected = Vec::new();
    world.reply(BOB, room, roots[0], text("own"));
    for root in [roots, roots, roots].concat() {
        expected.push((ActivityKind::Reply, world.reply(ANN, room, root, text("reply"))));
        world.reply(ANN, room, other, text("elsewhere"));
        let target = world.reply(ANN, room, root, text("deleted"));
        chat::submit(world.node(), ANN, room, RoomCommand::Delete { target, reason: None });
        expected.push((ActivityKind::Mention, world.reply(ANN, room, root, text(&mention))));
        expected.push((ActivityKind::Mention, chat::post(world.node(), ANN, room, &mention)));
    }
    expected.push((ActivityKind::Reply, world.reply(ANN, room, roots[0], text("last"))));
    let notifier = world.start_notifier();
    until("the replies are listed", || world.listed(&notifier, BOB, false, 200) == expected);
    for limit in [1, 2, 7] {
        assert_eq!(world.listed(&notifier, BOB, true, limit), expected);
    }
    let exported = || world.run(notifier.export(BOB))["activity"].as_array().unwrap().len();
    assert!(exported() >= expected.len());

    let newest = world.run(notifier.inbox(BOB, InboxQuery { kind: None, unread: true, cursor: String::new(), limit: 1 }));
    world.run(notifier.mark_inbox_read(BOB, newest.items[0].at));
    assert!(world.listed(&notifier, BOB, true, 200).is_empty());
    world.run(notifier.erase(BOB));
    assert_eq!(exported(), 0);
}

#[test]
fn a_mention_does_not_wait_for_a_fan_out_that_is_retried() {
    let mut world = World::start();
    let room = chat::group(world.node(), ANN, vec![BOB]);
    let root = chat::post(world.node(), BOB, room, "topic");
    let reply = (ActivityKind::Reply, chat::reply(world.node(), ANN, room, root));
    world.cluster.settle("threads");
    let key = ThreadFollowersRow { room, root, ..ThreadFollowersRow::default() }.key();
    let followers = world.run(world.node().host.records().get(key.clone())).unwrap().value;
    world.run(world.node().host.records().put(key.clone(), Bytes::from_static(b"unreadable"), Expect::Any));
    let notifier = world.start_notifier();
    let mention = (ActivityKind::Mention, chat::post(world.node(), ANN, room, &format!("<@{BOB}>")));
    until("the mention is listed", || world.listed(&notifier, BOB, false, 200) == [mention]);

    world.run(world.node().host.records().put(key, followers, Expect::Any));
    until("the reply is listed", || world.listed(&notifier, BOB, false, 200) == [reply, mention]);
}

#[test]
fn a_new_watcher_does_not_reload_the_others() {
    let mut world = World::start();
    let notifier = world.start_notifier();
    let watch = |user: UserId| {
        let update = serde_json::from_value(json!({ "keywords": ["outage"] })).unwrap();
        world.run(notifier.update_preferences(user, update));
    };
    let watchers: Vec<UserId> = (3..83).map(user).collect();
    let room = chat::group(world.node(), ANN, [&watchers[..], &[BOB]].concat());
    world.cluster.settle("notify");
    watchers.iter().copied().for_each(watch);
    chat::post(world.node(), ANN, room, "hello");
    world.cluster.settle("notify");

    world.counting.take();
    watch(BOB);
    chat::post(world.node(), ANN, room, "hello");
    world.cluster.settle("notify");
    let mut reads = world.counting.take().reads;
    reads.retain(|table| table.name().starts_with("Notify"));
    assert!(reads.len() < watchers.len() / 2, "{reads:?}");
    let matched = [(ActivityKind::Mention, chat::post(world.node(), ANN, room, "an outage"))];
    until("old and new watchers see it", || [BOB, user(3)].iter().all(|user| world.listed(&notifier, *user, false, 200) == matched));
}
