//! The state that a slot's previous owner hands over to the next one.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use actors::remote::serve_handover;
use actors::routing::{PeerTransport, Peers};
use bytes::Bytes;
use cluster::{NodeId, Ring, Table};
use schema::peer::PeerResponse;
use schema::record::Watermark;
use schema::wire::to_msgpack;
use schema::{RoomId, SlotId};
use store::{RecordsExt, SimStore};

use crate::support::TestReader;

const LOCAL: NodeId = NodeId(1);
const PREVIOUS: NodeId = NodeId(2);
const SLOT: SlotId = SlotId(0);
const ROOM: RoomId = RoomId::from_bytes([1; 16]);

/// Reports one room's head as of block 7, and optionally a watermark.
struct PreviousOwner {
    watermark: Option<u64>,
}

impl PeerTransport for PreviousOwner {
    fn send_message(&self, _: NodeId, _: Bytes) -> bool {
        true
    }
    fn send_request(&self, _: NodeId, _: Bytes, _: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        let response = PeerResponse::HandOver { block: 7, heads: vec![(ROOM, 42)], watermark: self.watermark };
        Box::pin(std::future::ready(Some(to_msgpack(&response))))
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        vec![PREVIOUS]
    }
    fn set_table_version(&self, _: u64) {}
}

fn test_reader(store: SimStore, peers: Arc<Peers>) -> TestReader {
    TestReader::new(Arc::new(store), Arc::new(Ring::new(LOCAL, Table::single_node(LOCAL, 1, 1))), peers)
}

/// Takes the slot over with `stored` as the store's watermark. Returns the watermark used and the room's cached head.
async fn take_over(watermark: Option<u64>, stored: u64) -> (u64, Option<u64>) {
    let (store, peers) = (SimStore::default(), Arc::<Peers>::default());
    store.raise(&Watermark { slot: SLOT, block: stored }, stored).await.unwrap();
    peers.set_transport(Arc::new(PreviousOwner { watermark }));
    let TestReader { reader, tails, .. } = test_reader(store, peers);
    let watermark = reader.watermark(SLOT, Some(PREVIOUS)).await.unwrap();
    tails.slot(SLOT).open(1, watermark, Vec::new());
    (watermark, tails.slot(SLOT).head(ROOM, 1).0)
}

#[tokio::test(start_paused = true)]
async fn handed_over_heads_are_used_unless_the_watermark_is_newer() {
    assert_eq!(take_over(None, 7).await, (7, Some(42)));
    assert_eq!(take_over(None, 8).await, (8, None), "block 8 may have had an event of the room");
}

#[tokio::test(start_paused = true)]
async fn handed_over_watermark_is_used_instead_of_the_stored_one() {
    assert_eq!(take_over(Some(5), 6).await, (5, Some(42)));
}

#[tokio::test(start_paused = true)]
async fn former_owner_stops_reporting_its_watermark_after_ten_seconds() {
    let tails = test_reader(SimStore::default(), Arc::default()).tails;
    let reported_watermark = || match serve_handover(&tails, SLOT) {
        PeerResponse::HandOver { watermark, .. } => watermark,
        other => panic!("{other:?}"),
    };
    assert_eq!(reported_watermark(), None, "this node never served the slot");
    tails.slot(SLOT).open(1, 3, Vec::new());
    tails.slot(SLOT).drop_upto(4);
    assert_eq!(reported_watermark(), Some(4));
    tails.slot(SLOT).close();
    assert_eq!(reported_watermark(), Some(4));
    tokio::time::advance(Duration::from_secs(10)).await;
    assert_eq!(reported_watermark(), None);
}
