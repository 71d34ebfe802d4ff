//! Carries receipts to the room's owner, which broadcasts them and stores the delivery receipts. Sessions store the read receipts.

use std::sync::{Arc, Weak};
use std::time::Duration;

use schema::peer::PeerMessage;
use schema::rest::ReceiptEntry;
use schema::server::{Read, ReadMark};
use schema::{RoomId, UserId};

use super::subscribers::LARGE_MESSAGES_MAX;
use super::{Delivery, stored_receipts};
use crate::telemetry::metrics::metrics;

const MEMBERS_PAGE: usize = 1_000;
/// Limits the receipts that wait for a slow store to say whether their user is concealed.
const CHECKS_MAX: usize = 16_384;
/// Twice the interval at which the SDK sends delivery receipts, so that a busy room saves every other one.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// The pause between the calls of a regular save, which keeps appends from queueing behind a burst.
const SAVE_PAUSE: Duration = Duration::from_millis(5);
/// Calls grow beyond this many rows if a save would otherwise need more than this many calls.
const SAVE_CALL_ROWS: usize = 256;

impl Delivery {
    /// Handles a local connection's delivery receipt. One from a non-member or beyond the room's head is ignored.
    pub(crate) fn handle_delivered(self: &Arc<Self>, room: RoomId, user: UserId, seq: u64) {
        if self.subscribers.head(room).is_none_or(|head| !(1..=head).contains(&seq)) || !self.presence.lists_room(user, room) {
            return;
        }
        // Receipts have no rate limit, so repeating one must cause no work.
        if self.relay.recently_delivered(room, user) >= seq {
            return;
        }
        if self.reader.restrictions.get().is_none_or(|source| !source.conceals_rooms()) {
            return self.send_receipt(room, user, 0, seq);
        }
        let check = self.relay.receipt_checks.clone();
        if Arc::strong_count(&check) > CHECKS_MAX {
            return metrics().markers_evicted.increment(1);
        }
        let this = self.clone();
        tokio::spawn(async move {
            let _check = check;
            if this.reader.is_concealed_in(user, room).await {
                // The list of receipts shows it once the user is no longer concealed.
                this.save_later(room, [(user, seq)]);
            } else {
                this.send_receipt(room, user, 0, seq);
            }
        });
    }

    /// Sends a member's receipt to the room's other members.
    pub fn send_receipt(&self, room: RoomId, user: UserId, seq: u64, delivered: u64) {
        match self.reader.owner(room) {
            None => {
                self.subscribers.tracer.record_read(room, user, seq);
                self.relay.receipt(room, user, seq, delivered);
            }
            Some(owner) if self.peers.send_soon(owner, &PeerMessage::Receipt { room, user, seq, delivered }) => {
                self.relay.retain_receipt(room, user, seq, delivered);
            }
            // The relay holds the receipt until the room's owner is reachable.
            Some(_) => self.relay.receipt(room, user, seq, delivered),
        }
    }

    /// Handles one tick's receipts of a room that this node owns.
    pub(super) fn broadcast_receipts(self: &Arc<Self>, read: Read) {
        let room = read.room;
        // A read receipt implies delivery up to its seq.
        self.save_later(room, read.marks.iter().filter(|mark| mark.delivered > mark.seq).map(|mark| (mark.user, mark.delivered)));
        let Some(head) = self.subscribers.route_receipts(read) else { return };
        let this = self.clone();
        tokio::spawn(async move {
            let loaded = tokio::try_join!(this.reader.latest_messages(room, head, LARGE_MESSAGES_MAX), this.stored_receipts(room));
            let loaded = loaded.inspect_err(|error| tracing::warn!(%room, %error, "failed to load a large room's receipts"));
            this.subscribers.finish_receipt_load(room, head, loaded.ok());
        });
    }

    fn save_later(self: &Arc<Self>, room: RoomId, receipts: impl IntoIterator<Item = (UserId, u64)>) {
        let mut unsaved = self.relay.unsaved_receipts.lock();
        for (user, seq) in receipts {
            if !unsaved.add((room, user), seq) {
                metrics().markers_evicted.increment(1);
            }
        }
        if unsaved.start_saving() {
            tokio::spawn(save_regularly(Arc::downgrade(self)));
        }
    }

    /// Makes one attempt to store each unsaved delivery receipt. Returns whether the store accepted all of them.
    pub(crate) async fn save_receipts(&self, pause: Option<Duration>) -> bool {
        let call_rows = SAVE_CALL_ROWS.max(self.relay.unsaved_receipts.lock().len() / SAVE_CALL_ROWS);
        let mut after = None;
        let mut is_saved = true;
        loop {
            let receipts = self.relay.unsaved_receipts.lock().page(after, call_rows);
            let Some((last, _)) = receipts.last() else { return is_saved };
            if let Some(pause) = pause.filter(|_| after.is_some()) {
                tokio::time::sleep(pause).await;
            }
            after = Some(*last);
            let rows = receipts.iter().map(|((room, user), seq)| stored_receipts::delivered_row(*room, *user, *seq));
            match self.reader.records.put_max_many(rows.collect()).await {
                Ok(()) => self.relay.unsaved_receipts.lock().on_saved(&receipts),
                Err(error) if std::mem::take(&mut is_saved) => tracing::warn!(%error, "failed to save delivery receipts; retrying"),
                Err(_) => {}
            }
        }
    }

    async fn stored_receipts(&self, room: RoomId) -> Result<Vec<ReadMark>, store::Error> {
        let mut marks: Vec<ReadMark> = Vec::new();
        loop {
            let page = stored_receipts::list(&*self.reader.records, room, marks.last().map(|mark| mark.user), MEMBERS_PAGE).await?;
            let is_last = page.len() < MEMBERS_PAGE;
            let mark = |ReceiptEntry { user, seq, delivered }| ReadMark { user, seq, delivered, ordinal: 0, unread_from: None };
            marks.extend(page.into_iter().map(mark));
            if is_last {
                return Ok(marks);
            }
        }
    }
}

/// Runs until nothing is unsaved.
async fn save_regularly(delivery: Weak<Delivery>) {
    loop {
        crate::tick::sleep(SAVE_INTERVAL).await;
        let Some(delivery) = delivery.upgrade() else { return };
        delivery.save_receipts(Some(SAVE_PAUSE)).await;
        if delivery.relay.unsaved_receipts.lock().stop_saving() {
            return;
        }
    }
}
