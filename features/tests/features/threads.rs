//! What a thread reply costs, and the lists that its plain writes produce.

use std::sync::Arc;

use features::feed;
use features::platform::lifecycle::PersonalData;
use features::threads::Threads;
use schema::record::{Table, ThreadRow, ThreadUpdate};
use schema::{RoomId, UserId};
use store::{Range, RecordsExt};

use crate::chat::{self, user};
use crate::counting::Counting;
use crate::fixture::{Cluster, Process, until};

const ANN: UserId = UserId::from_bytes([1; 16]);
const BOB: UserId = UserId::from_bytes([2; 16]);

struct World {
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
        let (node, threads) = (&cluster.nodes[0], Threads::new(cluster.nodes[0].host.clone()));
        node.runtime.spawn(feed::run(node.host.clone(), threads.clone(), feed::Limits::default()));
        Self { threads, cluster, counting, _folder: folder }
    }

    fn node(&self) -> &Process {
        &self.cluster.nodes[0]
    }

    fn run<T, E: std::fmt::Debug>(&self, call: impl Future<Output = Result<T, E>>) -> T {
        self.node().runtime.block_on(call).unwrap()
    }

    /// Returns once the consumer has applied the reply.
    fn reply(&self, author: UserId, room: RoomId, root: u64) -> u64 {
        let seq = chat::reply(self.node(), author, room, root);
        let stored = || self.run(self.counting.inner.fetch::<ThreadRow>(ThreadRow::key_of(room, root)));
        until("the reply is counted", || stored().is_some_and(|(thread, _)| thread.applied >= seq));
        seq
    }

    /// The root and unread count of each listed thread.
    fn listed(&self, user: UserId) -> Vec<(u64, u32)> {
        let listed = self.run(self.threads.followed(user, false, 0, 200));
        listed.threads.iter().map(|thread| (thread.summary.root, thread.unread)).collect()
    }

    fn unmerged(&self, user: UserId) -> usize {
        let range = Range::all(ThreadUpdate::key_of(user, RoomId::default(), 0, false), 1_000);
        self.run(self.counting.inner.list::<ThreadUpdate>(range)).len()
    }
}

#[test]
fn a_reply_costs_one_plain_write_per_follower() {
    let (world, followers) = (World::start(), (2..42).map(user).collect::<Vec<_>>());
    let room = chat::group(world.node(), ANN, followers.clone());
    let root = chat::post(world.node(), ANN, room, "topic");
    followers.iter().for_each(|user| world.run(world.threads.follow(*user, room, root)));
    world.cluster.settle("threads");
    world.counting.take();
    world.reply(ANN, room, root);
    assert_eq!(world.counting.take().conditional, [Table::ThreadFollowers]);

    world.reply(BOB, room, root);
    let counts = world.counting.take();
    assert_eq!(counts.conditional, []);
    assert_eq!(counts.writes.iter().filter(|table| **table == Table::ThreadUpdates).count(), followers.len() + 1);
    assert!(counts.reads.len() < followers.len() / 2, "{:?}", counts.reads);
    assert_eq!([ANN, BOB, user(41)].map(|user| world.listed(user)), [[(root, 1)], [(root, 0)], [(root, 2)]]);
}

#[test]
fn merged_lists_keep_their_order_and_markers() {
    let world = World::start();
    let room = chat::group(world.node(), ANN, vec![BOB]);
    let [first, second, third] = ["a", "b", "c"].map(|text| chat::post(world.node(), BOB, room, text));
    let seen = world.reply(ANN, room, first);
    world.reply(ANN, room, first);
    world.reply(ANN, room, second);
    world.run(world.threads.mark_read(BOB, room, first, seen));
    assert_eq!(world.listed(BOB), [(second, 1), (first, 1)]);
    // The whole list is now in its row, as it was before feature level 2.
    assert_eq!(world.unmerged(BOB), 0);

    (0..3).for_each(|_| _ = world.reply(ANN, room, third));
    let last = world.reply(ANN, room, first);
    assert_eq!(world.listed(BOB), [(first, 2), (third, 3), (second, 1)]);
    assert_eq!(world.run(features::threads::read_seq(&world.node().host, ANN, room, first)), last);
    world.run(world.threads.mark_read(BOB, room, first, last));
    assert_eq!((world.listed(BOB), world.unmerged(BOB)), (vec![(first, 0), (third, 3), (second, 1)], 0));

    world.reply(ANN, room, third);
    world.run(world.threads.unfollow(BOB, room, third));
    world.reply(ANN, room, third);
    world.reply(ANN, room, second);
    assert_eq!(world.listed(BOB), [(second, 2), (first, 0)]);
}

#[test]
fn erasure_finds_threads_that_were_never_merged() {
    let world = World::start();
    let room = chat::group(world.node(), ANN, vec![BOB]);
    let root = chat::post(world.node(), BOB, room, "topic");
    world.reply(ANN, room, root);
    assert_eq!(world.run(world.threads.export(BOB))["followed"][0]["root"], root);
    world.run(world.threads.erase(BOB));
    assert_eq!(world.unmerged(BOB), 0);
    assert_eq!(world.run(features::threads::followers(&world.node().host, room, root, 0)), [ANN]);
}
