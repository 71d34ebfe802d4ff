//! Looks up room heads: in the tail, then in the slot's head cache (which includes the previous owner's heads), and last in the store.

use std::collections::BTreeSet;
use std::time::Duration;

use cluster::NodeId;
use schema::hash::FastMap;
use schema::peer::{PeerRequest, PeerResponse, RoomSnapshot};
use schema::record::{RoomHead, Watermark};
use schema::{RoomId, SlotId};
use store::records::room_heads;
use store::{Range, RecordsExt};
use tokio::time::Instant;

use super::owner::NO_MESSAGES;
use super::{Confirmation, FetchedTail, Reader, TailSource};

/// How long to wait for a slot's previous owner before reading from the store.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(50);
/// Limits of one scan of a slot's heads, which also returns the rooms between the wanted ones.
const SCAN_ROWS_MAX: usize = 1_024;
const SCAN_ROWS_PER_ROOM: usize = 32;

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
        let grant = self.env.ring.placement(slot).grant;
        let tail = self.tails.slot(slot);
        let (cached, generation) = tail.head(room, grant);
        if let Some(head) = cached {
            return Ok(head);
        }
        let head = self.stored_head(room).await?;
        tail.cache_head(grant, generation, (room, head));
        Ok(head)
    }

    /// Returns the head of a room that this node serves, if the room was written or looked up recently.
    pub(crate) fn head_in_memory(&self, room: RoomId) -> Option<u64> {
        let slot = self.slot(room);
        let unprojected = self.local_excerpt(room, &NO_MESSAGES)?.last().map(|event| event.seq);
        unprojected.or_else(|| self.tails.slot(slot).head(room, self.env.ring.placement(slot).grant).0)
    }

    /// Like `head` for many rooms of one slot, with a scan instead of a read for each. A room that does not exist is omitted. Fails with
    /// `Unknown` unless this node serves the slot.
    pub(crate) async fn local_heads(&self, slot: SlotId, rooms: &[RoomId]) -> Result<FastMap<RoomId, u64>, store::Error> {
        let mut heads = FastMap::default();
        if rooms.is_empty() {
            return Ok(heads);
        }
        let grant = self.env.ring.placement(slot).grant;
        let is_served = || self.env.ring.is_local(slot) && self.tails.slot(slot).is_open(grant);
        let not_served = || store::Error::Unknown("this node does not serve the slot".into());
        if !is_served() || !self.confirm_ownership(slot, Confirmation::Recent).await? {
            return Err(not_served());
        }
        let mut unknown = BTreeSet::new();
        for room in rooms {
            match self.head_in_memory(*room) {
                Some(head) => _ = heads.insert(*room, head),
                None => _ = unknown.insert(*room),
            }
        }
        // A tail that was closed meanwhile looks empty.
        if !is_served() {
            return Err(not_served());
        }
        while let (Some(first), Some(last)) = (unknown.first().copied(), unknown.last().copied()) {
            let limit = (unknown.len() * SCAN_ROWS_PER_ROOM).min(SCAN_ROWS_MAX);
            let end = [last.as_bytes().as_slice(), &[0]].concat();
            let range = Range::all(RoomHead::key_of(slot, first), limit).from(first.as_bytes().to_vec()).to(end);
            let rows = room_heads(&*self.env.records, range).await?;
            heads.extend(rows.iter().filter(|row| unknown.contains(&row.room)).map(|row| (row.room, row.head)));
            let scanned_through = rows.last().filter(|_| rows.len() == limit).map_or(last, |row| row.room);
            unknown.retain(|room| *room > scanned_through);
        }
        if is_served() { Ok(heads) } else { Err(not_served()) }
    }

    /// Stores a room snapshot from the previous owner, which sends it after its table has changed.
    pub fn store_handover(&self, room: RoomId, state: RoomSnapshot) {
        self.env.peers.handovers.lock().put(room, state, Instant::now());
    }

    /// Takes the snapshot that the previous owner sent of a local room, with the room's current head.
    pub(crate) fn take_handover(&self, room: RoomId) -> Option<(RoomSnapshot, u64)> {
        let snapshot = self.env.peers.handovers.lock().take(room)?;
        let slot = self.slot(room);
        let (head, _) = self.tails.slot(slot).head(room, self.env.ring.placement(slot).grant);
        Some((snapshot, head?))
    }

    async fn stored_head(&self, room: RoomId) -> Result<u64, store::Error> {
        Ok(self.env.records.fetch::<RoomHead>(RoomHead::key_of(self.slot(room), room)).await?.map_or(0, |(row, _)| row.head))
    }

    async fn request_handover(&self, previous_owner: Option<NodeId>, slot: SlotId) -> Option<PeerResponse> {
        let request = PeerRequest::HandOver { slot };
        tokio::time::timeout(HANDOVER_TIMEOUT, self.env.peers.rpc(previous_owner?, &request)).await.ok()?
    }

    /// Returns the watermark of a slot that this node is taking over, from `previous_owner` or else from the store. Room heads from the
    /// previous owner become available when the slot is served.
    pub async fn watermark(&self, slot: SlotId, previous_owner: Option<NodeId>) -> Result<u64, store::Error> {
        if let Some(PeerResponse::HandOver { block, heads, watermark }) = self.request_handover(previous_owner, slot).await {
            self.tails.slot(slot).store_handover(block, heads);
            if let Some(watermark) = watermark {
                return Ok(watermark);
            }
        }
        Ok(self.env.records.fetch::<Watermark>(Watermark::key_of(slot)).await?.map_or(0, |(row, _)| row.block))
    }
}
