//! Receipts, typing notices and read markers travel in batches, and a room's owner stores its receipts.

use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use parking_lot::Mutex;
use schema::client::{Delivered, Read, Typing, Unread};
use schema::peer::PeerMessage;
use schema::record::{Key, Receipt, Table};
use schema::{ClientEvent, RoomId, ServerEvent, UserId};
use store::RecordsExt;
use store::op::Op;
use store::sim::Fault;

use crate::support::{TestCluster, connection_id, user};

const AUTHOR: u8 = 1;
const MEMBERS: u8 = 20;
/// The seq of the last message.
const HEAD: u64 = 4;
/// Longer than any node remembers a receipt.
const UNTIL_STORED_S: u64 = 30;

async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await; // poll: paused time
}

/// Node 3 owns the room. Its members are connected to nodes 1 and 2, and their sessions are passive.
struct Fixture {
    cluster: TestCluster,
    room: RoomId,
    written: Arc<Mutex<Vec<Key>>>,
}

impl Fixture {
    async fn new() -> Self {
        let cluster = TestCluster::new(3).await;
        let room = cluster.create_group(3, 3, user(AUTHOR), &(2..=MEMBERS).map(user).collect::<Vec<_>>()).await;
        pass(5).await;
        for member in 1..=MEMBERS {
            cluster.node(entry_of(member)).attach(user(member), member.into(), Vec::new()).await;
        }
        for after in 1..HEAD {
            cluster.node(3).post(user(AUTHOR), room, after, "text").await.unwrap();
        }
        pass(60).await;
        cluster.nodes.iter().for_each(|node| drop(node.take_sent()));
        let written = Arc::<Mutex<Vec<Key>>>::default();
        let log = written.clone();
        cluster.store.set_faults(move |op| {
            if let Op::PutMax { key, .. } = op {
                log.lock().push(key.clone());
            }
            Fault::None
        });
        Self { cluster, room, written }
    }

    fn send(&self, member: u8, event: ClientEvent) {
        self.cluster.node(entry_of(member)).node.handle_client_event(user(member), connection_id(member.into()), event);
    }

    fn deliver(&self, member: u8, seq: u64) {
        self.send(member, ClientEvent::Delivered(Delivered { room: self.room, seq }));
    }

    fn read(&self, member: u8, seq: u64) {
        self.send(member, ClientEvent::Read(Read { id: 1, room: self.room, seq, ordinal: seq - 1 }));
    }

    /// Reads the list in small pages.
    async fn listed(&self) -> Vec<(UserId, u64, u64)> {
        let mut all: Vec<(UserId, u64, u64)> = Vec::new();
        loop {
            let page = self.cluster.node(1).node.receipts(user(AUTHOR), self.room, all.last().map(|last| last.0), 3).await.unwrap();
            all.extend(page.iter().map(|entry| (entry.user, entry.seq, entry.delivered)));
            if page.len() < 3 {
                return all;
            }
        }
    }

    fn frames(&self) -> usize {
        self.cluster.nodes.iter().map(|node| node.link_message_count()).sum()
    }

    fn has_author_seen(&self, member: u8, delivered: u64) -> bool {
        let found = self.cluster.node(entry_of(AUTHOR)).find(|command| {
            let actors::worker_queue::WorkerCommand::Ephemeral { event, .. } = command else { return None };
            let ServerEvent::Read(read) = event.event() else { return None };
            read.marks.iter().any(|mark| mark.user == user(member) && mark.delivered == delivered).then_some(())
        });
        found.is_some()
    }

    fn member_with_remote_session(&self) -> u8 {
        (2..=MEMBERS).find(|member| self.cluster.owner(self.cluster.session_slot(user(*member))) != NodeId(entry_of(*member))).unwrap()
    }
}

fn entry_of(member: u8) -> u64 {
    1 + u64::from(member % 2)
}

#[tokio::test(start_paused = true)]
async fn delivery_receipts_cost_one_frame_per_node_and_one_partition_per_room() {
    let fixture = Fixture::new().await;
    let before = fixture.frames();
    (2..=MEMBERS).for_each(|member| fixture.deliver(member, HEAD));
    pass(1).await;
    (2..=MEMBERS).for_each(|member| fixture.deliver(member, HEAD));
    pass(1).await;
    assert_eq!(fixture.frames() - before, 4, "to the owner and back, for each entry node, and nothing for a repetition");
    assert!((2..=MEMBERS).all(|member| fixture.has_author_seen(member, HEAD)));
    let expected: Vec<_> = (2..=MEMBERS).map(|member| (user(member), 0, HEAD)).collect();
    assert_eq!(fixture.listed().await, expected, "before they are stored");
    pass(UNTIL_STORED_S).await;
    assert_eq!(fixture.listed().await, expected);

    let mut sent = fixture.cluster.nodes.iter().flat_map(|node| node.take_sent());
    assert!(sent.all(|(_, message)| matches!(message, PeerMessage::Receipt { .. } | PeerMessage::Receipts { .. })));
    let written = fixture.written.lock();
    assert_eq!(written.len(), expected.len());
    assert!(written.iter().all(|key| key.table == Table::Receipts && key.partition == written[0].partition), "no session has saved");
}

#[tokio::test(start_paused = true)]
async fn receipts_of_strangers_and_beyond_the_head_are_ignored() {
    let fixture = Fixture::new().await;
    let stranger = MEMBERS + 1;
    fixture.cluster.node(entry_of(stranger)).attach(user(stranger), stranger.into(), Vec::new()).await;
    fixture.deliver(stranger, HEAD);
    fixture.deliver(2, HEAD + 1);
    fixture.deliver(3, 0);
    pass(UNTIL_STORED_S).await;
    assert_eq!(fixture.listed().await, []);
}

#[tokio::test(start_paused = true)]
async fn unsaved_delivery_receipt_survives_the_loss_of_the_rooms_owner() {
    let mut fixture = Fixture::new().await;
    fixture.deliver(2, HEAD);
    // A crashed node's tasks keep running in this test, and would store what had reached them.
    fixture.cluster.net.cut(NodeId(entry_of(2)), NodeId(3));
    pass(1).await;
    fixture.cluster.fail_over(3, 2);
    pass(UNTIL_STORED_S).await;
    assert_eq!(fixture.listed().await, [(user(2), 0, HEAD)]);
}

#[tokio::test(start_paused = true)]
async fn delivery_receipt_that_a_link_loses_is_sent_again() {
    let fixture = Fixture::new().await;
    let entry = NodeId(entry_of(2));
    fixture.deliver(2, HEAD);
    fixture.cluster.net.cut(entry, NodeId(3));
    pass(4).await;
    assert!(!fixture.has_author_seen(2, HEAD));
    fixture.cluster.net.heal(entry, NodeId(3));
    pass(UNTIL_STORED_S).await;
    assert!(fixture.has_author_seen(2, HEAD));
    assert_eq!(fixture.listed().await, [(user(2), 0, HEAD)]);
}

#[tokio::test(start_paused = true)]
async fn delivery_receipts_are_stored_after_a_store_outage_and_by_a_flush() {
    let fixture = Fixture::new().await;
    fixture.cluster.store.set_faults(|op| if matches!(op, Op::PutMax { .. }) { Fault::Dropped } else { Fault::None });
    fixture.deliver(2, HEAD);
    pass(UNTIL_STORED_S).await;
    assert_eq!(fixture.listed().await, []);
    fixture.cluster.store.set_faults(|_| Fault::None);
    fixture.cluster.node(3).node.flush().await.unwrap();
    assert_eq!(fixture.listed().await, [(user(2), 0, HEAD)]);
}

#[tokio::test(start_paused = true)]
async fn listed_receipt_is_the_highest_of_the_read_delivered_and_older_rows() {
    let fixture = Fixture::new().await;
    for member in [2, 3, 7] {
        fixture.cluster.store.raise(&Receipt { room: fixture.room, user: user(member), seq: 2, delivered: 3 }, 5).await.unwrap();
    }
    [2, 4, 5].into_iter().for_each(|member| fixture.deliver(member, HEAD));
    pass(UNTIL_STORED_S).await;
    [3, 4, 5, 6].into_iter().for_each(|member| fixture.read(member, 3));
    fixture.deliver(5, 2);
    pass(UNTIL_STORED_S).await;
    let expected = [(2, 2, HEAD), (3, 3, 3), (4, 3, HEAD), (5, 3, HEAD), (6, 3, 3), (7, 2, 3)];
    assert_eq!(fixture.listed().await, expected.map(|(member, seq, delivered)| (user(member), seq, delivered)));
}

#[tokio::test(start_paused = true)]
async fn typing_notices_and_read_markers_share_a_frame() {
    let fixture = Fixture::new().await;
    let entry = fixture.cluster.node(1);
    let before = entry.link_message_count();
    for member in (2..=MEMBERS).filter(|member| entry_of(*member) == 1) {
        fixture.send(member, ClientEvent::Typing(Typing { room: fixture.room, on: true }));
        fixture.read(member, HEAD);
    }
    assert_eq!(entry.link_message_count(), before);
    entry.wait_for_sent(|_, message| matches!(message, PeerMessage::Typing { .. })).await;
    assert!(entry.link_message_count() - before <= 2, "one for each peer");
    let typists = |event: &ServerEvent| if let ServerEvent::Typing(typing) = event { Some(typing.count) } else { None };
    assert_eq!(fixture.cluster.node(2).wait_for_ephemeral(fixture.room, typists).await, u32::from(MEMBERS / 2));
}

#[tokio::test(start_paused = true)]
async fn unread_mark_does_not_overtake_a_waiting_read_marker() {
    let fixture = Fixture::new().await;
    let member = fixture.member_with_remote_session();
    fixture.read(member, HEAD);
    fixture.send(member, ClientEvent::Unread(Unread { id: 2, room: fixture.room, from: Some(3) }));
    pass(1).await;
    let state = fixture.cluster.node(1).attach(user(member), 100, Vec::new()).await.rooms.remove(0);
    assert_eq!((state.read_seq, state.unread_from), (HEAD, Some(3)));
}

#[tokio::test(start_paused = true)]
async fn signals_start_no_task_and_activate_no_session() {
    let fixture = Fixture::new().await;
    let tasks = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    fixture.cluster.node(3).attach(user(AUTHOR), 100, Vec::new()).await;
    pass(UNTIL_STORED_S).await;
    let before = tasks();
    let typing = ClientEvent::Typing(Typing { room: fixture.room, on: true });
    fixture.cluster.node(3).node.handle_client_event(user(AUTHOR), connection_id(100), typing);
    assert_eq!(tasks(), before);
    (1..=MEMBERS).for_each(|member| fixture.read(member, HEAD));
    pass(1).await;
    assert_eq!(tasks(), before, "an active session would have two tasks");
    for member in 1..=MEMBERS {
        fixture
            .cluster
            .node(entry_of(member))
            .wait_for_event(member.into(), |event| matches!(event, ServerEvent::Ok(_)).then_some(()))
            .await;
    }
    let own_marker = |event: &ServerEvent| if let ServerEvent::Read(read) = event { Some(read.marks[0].ordinal) } else { None };
    assert_eq!(fixture.cluster.node(3).wait_for_event(100, own_marker).await, HEAD - 1, "the user's other device is told");
    assert_eq!(fixture.cluster.node(3).attach(user(2), 101, Vec::new()).await.rooms[0].read_seq, HEAD);
    pass(UNTIL_STORED_S).await;
    let rows = |table| fixture.written.lock().iter().filter(|key| key.table == table).count();
    assert_eq!([Table::Markers, Table::Receipts].map(rows), [usize::from(MEMBERS); 2]);
}

#[tokio::test(start_paused = true)]
async fn marker_that_the_store_lacks_outlasts_the_sessions_snapshot() {
    let fixture = Fixture::new().await;
    fixture.cluster.store.set_faults(|op| if matches!(op, Op::PutMax { .. }) { Fault::Dropped } else { Fault::None });
    fixture.read(2, HEAD);
    fixture.cluster.node(entry_of(2)).node.detach(user(2), connection_id(2));
    pass(400).await;
    assert_eq!(fixture.cluster.node(3).attach(user(2), 100, Vec::new()).await.rooms[0].read_seq, HEAD);
}

#[tokio::test(start_paused = true)]
async fn series_of_markers_waits_for_no_batch() {
    let fixture = Fixture::new().await;
    let member = fixture.member_with_remote_session();
    [1, 2]
        .into_iter()
        .for_each(|id| fixture.send(member, ClientEvent::Read(Read { id, room: fixture.room, seq: HEAD, ordinal: HEAD - 1 })));
    let started = tokio::time::Instant::now();
    let is_last = |event: &ServerEvent| matches!(event, ServerEvent::Ok(done) if done.id == 2).then_some(());
    fixture.cluster.node(entry_of(member)).wait_for_event(member.into(), is_last).await;
    assert_eq!(started.elapsed(), Duration::ZERO, "in paused time");
}

#[tokio::test(start_paused = true)]
async fn sender_stores_a_read_receipt_that_cannot_reach_the_owner() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let member = (2..=MEMBERS).find(|member| cluster.owner(cluster.session_slot(user(*member))) == NodeId(1)).unwrap();
    cluster.net.cut(NodeId(1), NodeId(3));
    fixture.read(member, HEAD);
    pass(UNTIL_STORED_S).await;
    assert!(fixture.written.lock().iter().any(|key| key.table == Table::Receipts));
}

#[tokio::test(start_paused = true)]
async fn receipts_skip_a_node_that_neither_displays_the_room_nor_holds_an_author() {
    let fixture = Fixture::new().await;
    let (cluster, room) = (&fixture.cluster, fixture.room);
    let recipients = async || {
        let seq = cluster.node(3).post(user(AUTHOR), room, HEAD, "text").await.unwrap().seq;
        pass(1).await;
        fixture.deliver(2, seq);
        pass(2).await;
        let sent = cluster.node(3).take_sent().into_iter().filter(|(_, message)| matches!(message, PeerMessage::Receipts { .. }));
        sent.map(|(to, _)| to.0).collect::<Vec<_>>()
    };
    for (is_displayed, expected) in [(true, vec![1, 2]), (false, vec![entry_of(AUTHOR)])] {
        cluster.nodes.iter().for_each(|node| node.set_ignores_counts(!is_displayed));
        for _ in 0..8 {
            recipients().await;
        }
        assert_eq!(recipients().await, expected);
    }
    cluster.node(1).attach(user(AUTHOR), 100, Vec::new()).await;
    for _ in 0..10 {
        assert_eq!(recipients().await, [1, 2], "the author's new device gets them, also once its node has muted the room again");
    }
}

#[tokio::test(start_paused = true)]
async fn stopping_node_stores_the_read_receipts_that_it_has_sent() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let member = (2..=MEMBERS).find(|member| cluster.owner(cluster.session_slot(user(*member))) == NodeId(1)).unwrap();
    fixture.read(member, HEAD);
    pass(1).await;
    cluster.node(1).node.flush().await.unwrap();
    assert!(fixture.written.lock().iter().any(|key| key.table == Table::Receipts), "the room's owner may have stopped already");
}
