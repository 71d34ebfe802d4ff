//! Carries receipts to the room's owner, which broadcasts and stores them.
//!
//! The rows only rise, so any node may write them. The sender does so for a read receipt that the owner may never store.

use std::sync::Arc;

use cluster::NodeId;
use schema::peer::PeerMessage;
use schema::rest::ReceiptEntry;
use schema::server::{Read, ReadMark};
use schema::{RoomId, UserId};
use store::memory::scaled_limit;

use super::service::run_or_spawn;
use super::stored_receipts::UnsavedReceipt;
use super::subscribers::LARGE_MESSAGES_MAX;
use super::{Delivery, stored_receipts};
use crate::telemetry::metrics::metrics;

const MEMBERS_PAGE: usize = 1_000;
/// Limits the receipts that wait for a slow store to say whether their user is concealed.
const CHECKS_PER_GIB: usize = 16_384;
/// Further receipts are broadcast but not stored. A member's next receipt makes up for it.
const UNSAVED_PER_GIB: usize = 1 << 20;

impl Delivery {
    /// Handles a local connection's delivery receipt. One from a non-member or beyond the room's head is ignored.
    pub(crate) fn handle_delivered(self: &Arc<Self>, room: RoomId, user: UserId, seq: u64) {
        if self.subscribers.head(room).is_none_or(|head| !(1..=head).contains(&seq)) || !self.presence.lists_room(user, room) {
            return;
        }
        // Receipts have no rate limit, so repeating one must cause no work.
        if self.relay.recently_delivered(room, user) < seq {
            self.send_unless_concealed(room, user, 0, seq);
        }
    }

    /// A concealed member's receipt is only stored. The list of receipts shows it once the member is no longer concealed.
    pub(crate) fn send_unless_concealed(self: &Arc<Self>, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        if self.reader.restrictions.get().is_none_or(|source| !source.conceals_rooms()) {
            return self.send_receipt(room, user, seq, delivered);
        }
        let check = self.relay.receipt_checks.clone();
        if Arc::strong_count(&check) > scaled_limit(CHECKS_PER_GIB) {
            return self.save_later(room, user, seq, delivered);
        }
        let this = self.clone();
        run_or_spawn(async move {
            let _check = check;
            if this.reader.is_concealed_in(user, room).await {
                this.save_later(room, user, seq, delivered);
            } else {
                this.send_receipt(room, user, seq, delivered);
            }
        });
    }

    /// Sends a member's receipt to the room's other members.
    pub(crate) fn send_receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        let Some(owner) = self.reader.owner(room) else { return self.accept_receipt(room, user, seq, delivered) };
        let is_sent = self.forward_receipt(owner, room, user, seq, delivered);
        if seq > 0 && !is_sent {
            self.save_later(room, user, seq, delivered);
        }
    }

    /// Returns false if the room's owner is unreachable. The relay then repeats the call with each tick.
    pub(super) fn forward_receipt(&self, owner: NodeId, room: RoomId, user: UserId, seq: u64, delivered: u64) -> bool {
        let is_sent = self.env.peers.send_soon(owner, &PeerMessage::Receipt { room, user, seq, delivered });
        if is_sent {
            self.relay.retain_receipt(room, user, seq, delivered);
        } else {
            self.relay.receipt(room, user, seq, delivered);
        }
        is_sent
    }

    /// Handles a receipt as the room's owner. If the room has moved, the relay forwards the receipt on its next tick, because nodes with
    /// different tables would otherwise bounce it in a tight loop.
    pub(crate) fn accept_receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        self.subscribers.tracer.record_read(room, user, seq);
        self.relay.receipt(room, user, seq, delivered);
        self.save_later(room, user, seq, delivered);
    }

    /// Sends the recent receipts of the matching rooms again, because their owner has changed or may have missed them.
    pub(crate) fn resend_receipts(&self, is_affected: &impl Fn(RoomId) -> bool) {
        self.relay.rooms_with_receipts().into_iter().filter(|room| is_affected(*room)).for_each(|room| self.resend_receipts_of(room));
    }

    pub(crate) fn resend_receipts_of(&self, room: RoomId) {
        for (user, seq, delivered) in self.relay.recent_receipts(room) {
            self.send_receipt(room, user, seq, delivered);
        }
    }

    /// Handles one tick's receipts of a room that this node owns.
    pub(super) fn broadcast_receipts(self: &Arc<Self>, read: Read) {
        let room = read.room;
        let Some(head) = self.subscribers.route_receipts(read) else { return };
        let this = self.clone();
        tokio::spawn(async move {
            let loaded = tokio::try_join!(this.reader.latest_messages(room, head, LARGE_MESSAGES_MAX), this.stored_receipts(room));
            let loaded = loaded.inspect_err(|error| tracing::warn!(%room, %error, "failed to load a large room's receipts"));
            this.subscribers.finish_receipt_load(room, head, loaded.ok());
        });
    }

    fn save_later(&self, room: RoomId, user: UserId, read: u64, delivered: u64) {
        if !self.relay.unsaved_receipts.add((room, user), UnsavedReceipt { read, delivered }, scaled_limit(UNSAVED_PER_GIB)) {
            metrics().markers_evicted.increment(1);
        }
    }

    /// Adds the recently forwarded read receipts to the next save. This node is stopping, and their owners may be too.
    pub(crate) fn reclaim_read_receipts(&self) {
        for room in self.relay.rooms_with_receipts().into_iter().filter(|room| self.reader.owner(*room).is_some()) {
            let read = self.relay.recent_receipts(room).into_iter().filter(|(_, seq, _)| *seq > 0);
            read.for_each(|(user, seq, delivered)| self.save_later(room, user, seq, delivered));
        }
    }

    /// Makes one attempt to store each unsaved receipt. Returns whether the store accepted all of them.
    pub(crate) async fn save_receipts(self: Arc<Self>) -> bool {
        self.relay.unsaved_receipts.save(&*self.env.records, |_| true, |_| true).await
    }

    pub(crate) fn start_saving_receipts(self: &Arc<Self>) {
        let this = Arc::downgrade(self);
        tokio::spawn(self.relay.unsaved_receipts.clone().run(move || this.upgrade().map(Self::save_receipts)));
    }

    async fn stored_receipts(&self, room: RoomId) -> Result<Vec<ReadMark>, store::Error> {
        let mut markers: Vec<ReadMark> = Vec::new();
        loop {
            let page = stored_receipts::list(&*self.env.records, room, markers.last().map(|marker| marker.user), MEMBERS_PAGE).await?;
            let is_last = page.len() < MEMBERS_PAGE;
            let marker = |ReceiptEntry { user, seq, delivered }| ReadMark { user, seq, delivered, ordinal: 0, unread_from: None };
            markers.extend(page.into_iter().map(marker));
            if is_last {
                return Ok(markers);
            }
        }
    }
}
