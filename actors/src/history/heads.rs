//! Looks up room heads: in the tail, then in the slot's head cache (which includes the previous owner's heads), and last in the store.

use std::time::Duration;

use cluster::NodeId;
use schema::peer::{PeerRequest, PeerResponse, RoomSnapshot};
use schema::record::{RoomHead, Watermark};
use schema::{RoomId, SlotId};
use store::RecordsExt;
use tokio::time::Instant;

use super::{Confirmation, FetchedTail, Reader, TailSource};

/// How long to wait for a slot's previous owner before reading from the store.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(50);

impl Reader {
    /// Returns the room's head according to its owner. Fails with `Unknown` if the owner is unavailable.
    pub(crate) async fn head(&self, room: RoomId, confirmation: Confirmation) -> Result<u64, store::Error> {
        let fetched = self.fetch_tail(room, confirmation).await?;
        self.head_of(room, &fetched).await
    }

    pub(super) async fn head_of(&self, room: RoomId, fetched: &FetchedTail) -> Result<u64, store::Error> {
        match (fetched.source, fetched.tail.last()) {
            (TailSource::Remote { broadcast_head: Some(head) }, _) => Ok(head),
            (_, Some(last)) => Ok(last.seq),
            (TailSource::Local, None) => self.local_head(room).await,
            (TailSource::Remote { .. }, None) => self.stored_head(room).await,
        }
    }

    /// Returns a local room's head. It is read once and cached, because no other node appends to the room.
    async fn local_head(&self, room: RoomId) -> Result<u64, store::Error> {
        let slot = self.slot(room);
        let (grant, tail) = (self.ring.placement(slot).grant, self.slot_tail(slot));
        let (cached, generation) = tail.head(room, grant);
        if let Some(head) = cached {
            return Ok(head);
        }
        let head = self.stored_head(room).await?;
        tail.cache_head(grant, generation, (room, head));
        Ok(head)
    }

    /// Stores a room snapshot from the previous owner, which sends it after its table has changed.
    pub fn store_handover(&self, room: RoomId, state: RoomSnapshot) {
        self.peers.handovers.lock().put(room, state, Instant::now());
    }

    /// Takes the snapshot that the previous owner sent of a local room, with the room's current head.
    pub fn take_handover(&self, room: RoomId) -> Option<(RoomSnapshot, u64)> {
        let snapshot = self.peers.handovers.lock().take(room)?;
        let slot = self.slot(room);
        let (head, _) = self.slot_tail(slot).head(room, self.ring.placement(slot).grant);
        Some((snapshot, head?))
    }

    async fn stored_head(&self, room: RoomId) -> Result<u64, store::Error> {
        Ok(self.records.fetch::<RoomHead>(RoomHead::key_of(self.slot(room), room)).await?.map_or(0, |(row, _)| row.head))
    }

    async fn request_handover(&self, previous_owner: Option<NodeId>, slot: SlotId) -> Option<PeerResponse> {
        let request = PeerRequest::HandOver { slot };
        tokio::time::timeout(HANDOVER_TIMEOUT, self.peers.rpc(previous_owner?, &request)).await.ok()?
    }

    /// Returns the watermark of a slot that this node is taking over, from `previous_owner` or else from the store. Room heads from the
    /// previous owner become available when the slot is served.
    pub async fn watermark(&self, slot: SlotId, previous_owner: Option<NodeId>) -> Result<u64, store::Error> {
        if let Some(PeerResponse::HandOver { block, heads, watermark }) = self.request_handover(previous_owner, slot).await {
            self.slot_tail(slot).store_handover(block, heads);
            if let Some(watermark) = watermark {
                return Ok(watermark);
            }
        }
        Ok(self.records.fetch::<Watermark>(Watermark::key_of(slot)).await?.map_or(0, |(row, _)| row.block))
    }
}
