//! Ownership confirmation on a partitioned or paused node that does not know yet that its slots have moved.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use actors::Config;
use actors::routing::{PeerTransport, Peers};
use bytes::Bytes;
use cluster::NodeId;
use schema::client::{Resume, RoomCommand};
use schema::wire::Format;
use schema::{ErrorCode, SlotId};
use store::Journal;
use store::op::Op;
use store::sim::{Fault, SimStore};

use crate::support::{TestNode, header, user};

/// Longer than an ownership confirmation lasts, and shorter than the staleness that reads are allowed.
const PAST_CONFIRMATION: Duration = Duration::from_millis(3_500);
const HIGHER_EPOCH: u64 = u64::MAX;

async fn read(fixture: &TestNode, room: schema::RoomId) -> Result<u64, ErrorCode> {
    let query = actors::PageQuery { room, after: Some(0), limit: Some(10), ..actors::PageQuery::default() };
    fixture.node.history(user(2), query).await.map(|page| page.head).map_err(|refused| refused.code)
}

struct UnreachablePeers;

impl PeerTransport for UnreachablePeers {
    fn send_message(&self, _: NodeId, _: Bytes) -> bool {
        false
    }
    fn send_request(&self, _: NodeId, _: Bytes, _: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        Box::pin(std::future::ready(None))
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }
    fn set_table_version(&self, _: u64) {}
}

/// Simulates another node taking over every slot.
async fn fence_all_slots(fixture: &TestNode) {
    for slot in 0..4 {
        fixture.store.fence(SlotId(slot), HIGHER_EPOCH).await.unwrap();
    }
}

async fn partitioned_node() -> TestNode {
    let peers = Arc::<Peers>::default();
    peers.set_transport(Arc::new(UnreachablePeers));
    TestNode::with_peers(peers, Config { slots: 4, ..Config::default() }, SimStore::default()).await
}

#[tokio::test(start_paused = true)]
async fn single_node_does_not_confirm_ownership() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let fences = Arc::new(AtomicUsize::new(0));
    let count = fences.clone();
    fixture.store.set_faults(move |op| {
        count.fetch_add(usize::from(matches!(op, Op::Fence { .. })), Ordering::Relaxed);
        Fault::None
    });
    tokio::time::advance(PAST_CONFIRMATION).await;
    assert_eq!(read(&fixture, room).await, Ok(1));
    assert_eq!(fences.load(Ordering::Relaxed), 0);
}

#[tokio::test(start_paused = true)]
async fn replaced_owner_stops_serving_reads_when_its_confirmation_expires() {
    let fixture = partitioned_node().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    tokio::time::advance(PAST_CONFIRMATION).await;
    assert_eq!(read(&fixture, room).await, Ok(1), "the store confirms ownership");
    fence_all_slots(&fixture).await;
    tokio::time::advance(PAST_CONFIRMATION).await;
    assert_eq!(read(&fixture, room).await, Err(ErrorCode::Unavailable));
    assert!(fixture.connect(user(2), 1, Vec::new()).await.is_err(), "the initial sync fails too");
}

#[tokio::test(start_paused = true)]
async fn replaced_owner_serves_neither_cached_pages_nor_room_lists() {
    let fixture = partitioned_node().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.connect(user(2), 1, Vec::new()).await.unwrap();
    let query = actors::PageQuery { room, after: Some(0), limit: Some(10), ..actors::PageQuery::default() };
    let page = async || fixture.node.page(user(2), query, Format::Json).await.map(|page| page.head).map_err(|refused| refused.code);
    let cached = || fixture.node.cached_page(user(2), query, Format::Json).map(|page| page.head);
    assert_eq!((page().await, cached()), (Ok(1), Some(1)));
    assert_eq!(fixture.node.rooms(user(2)).await.unwrap().len(), 1);
    tokio::time::advance(PAST_CONFIRMATION).await;
    assert_eq!(cached(), None, "the confirmation has expired");
    assert_eq!((page().await, cached()), (Ok(1), Some(1)));
    fence_all_slots(&fixture).await;
    tokio::time::advance(PAST_CONFIRMATION).await;
    assert_eq!((cached(), page().await), (None, Err(ErrorCode::Unavailable)));
    assert_eq!(fixture.node.rooms(user(2)).await.map(|rooms| rooms.len()), Err(ErrorCode::Unavailable));
}

#[tokio::test(start_paused = true)]
async fn permanent_rejection_requires_a_fresh_ownership_confirmation() {
    let fixture = partitioned_node().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let react =
        |user, target, after| fixture.execute(user, header(room, after), RoomCommand::React { target, emoji: "+1".into(), on: true });
    assert_eq!(react(user(2), 7, 1).await.unwrap_err(), ErrorCode::NotFound);
    assert_eq!(react(user(3), 1, 1).await.unwrap_err(), ErrorCode::NotFound, "a non-member");
    fence_all_slots(&fixture).await;
    // No time passes: a confirmation that suffices for a read does not suffice for a permanent rejection.
    assert_eq!(react(user(2), 7, 1).await.unwrap_err(), ErrorCode::Unavailable, "the message may exist on the new owner");
    assert_eq!(react(user(3), 1, 1).await.unwrap_err(), ErrorCode::Unavailable, "the user may have joined on the new owner");
    assert_eq!(react(user(2), 1, 9).await.unwrap_err(), ErrorCode::Unavailable, "the new owner may have reached this head");
}

#[tokio::test(start_paused = true)]
async fn replaced_owner_rejects_a_client_that_resumes_beyond_its_head() {
    let fixture = partitioned_node().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let resume = |seq| vec![Resume { room, seq }];
    fixture.connect(user(2), 1, resume(1)).await.unwrap();
    fixture.connect(user(2), 2, resume(9)).await.expect("the confirmed owner has the true head");
    fence_all_slots(&fixture).await;
    fixture.connect(user(2), 3, resume(1)).await.unwrap();
    let refused = fixture.connect(user(2), 4, resume(2)).await.unwrap_err();
    assert_eq!(refused.code, ErrorCode::Unavailable);
}
