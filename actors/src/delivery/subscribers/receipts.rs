//! Sends a room's receipts to the authors they concern. The room's owner decides who those are (`receipt_log.rs`).

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use schema::limits::RECEIPT_MEMBERS_MAX;
use schema::peer::{PeerMessage, ReceiptAdvance, ReceiptBatch, UserFilter};
use schema::server::{Read, ReadMark};
use schema::viewer::ReadCounts;
use schema::{ConnectionId, Event, RoomId, ServerEvent, UserId};

use super::receipt_log::ReceiptLog;
use super::{Entry, Subscribers};
use crate::delivery::worker_queue::{RoutedReceipts, WorkerCommand};
use crate::history::View;

/// A load is abandoned once this many events or receipts wait for it. The next receipt starts another.
const WAITING_MAX: usize = 65_536;
/// Every log is visited once in this time, so it is dropped after one to two times this without activity.
const SWEEP_SECONDS: usize = 120;

pub(super) enum Receipts {
    Ready(ReceiptLog),
    /// A large room's stored receipts are being read, with its messages up to `head`.
    Loading {
        head: u64,
        events: Vec<Arc<Event>>,
        markers: Vec<ReadMark>,
    },
}

impl Receipts {
    fn starting_at(view: &View) -> Box<Self> {
        Box::new(Self::Ready(ReceiptLog::starting_after(if view.ordinal == 0 { 0 } else { view.head })))
    }
}

impl Entry {
    /// Must be called before the events are applied to the view. A room of two needs no log: a receipt concerns the other member.
    pub(super) fn log_for_receipts(&mut self, fresh: &[&Arc<Event>]) {
        let is_owner = self.remote.as_ref().is_none_or(|remote| remote.subscriptions.owner().is_none());
        if let Some(view) = self.view.as_ref().filter(|view| self.receipts.is_none() && is_owner && view.members > 2) {
            self.receipts = Some(Receipts::starting_at(view));
        }
        match self.receipts.as_deref_mut() {
            Some(Receipts::Ready(log)) => fresh.iter().for_each(|event| log.apply(event)),
            Some(Receipts::Loading { events, markers, .. }) if events.len() + markers.len() < WAITING_MAX => {
                events.extend(fresh.iter().map(|event| Arc::clone(event)));
            }
            Some(Receipts::Loading { .. }) | None => self.receipts = None,
        }
    }
}

impl Subscribers {
    /// Sends the receipts of a room that this node owns. If it returns a head, they wait until the caller has read the room's messages up
    /// to that head and called `finish_receipt_load`.
    pub(in crate::delivery) fn route_receipts(&self, Read { room, marks: markers }: Read) -> Option<u64> {
        let mut shard = self.shard(room).lock();
        let entry = shard.get_mut(&room)?;
        let view = entry.view.as_ref()?;
        let head = view.head;
        let is_large = view.members > RECEIPT_MEMBERS_MAX;
        if entry.receipts.is_none() && view.members > 2 {
            entry.receipts = Some(Receipts::starting_at(view));
        }
        let batch = match entry.receipts.as_deref_mut() {
            None => for_everyone(markers),
            Some(Receipts::Ready(log)) if log.is_loaded() || !is_large => log.record(markers, is_large),
            Some(Receipts::Loading { markers: waiting, .. }) => {
                waiting.extend(markers.into_iter().take(WAITING_MAX.saturating_sub(waiting.len())));
                return None;
            }
            Some(receipts) => {
                *receipts = Receipts::Loading { head, events: Vec::new(), markers };
                return Some(head);
            }
        };
        self.send_receipts(entry, room, batch);
        None
    }

    /// `loaded` has the latest messages up to `loaded_head` and all stored receipts, or is `None` if they could not be read.
    pub(in crate::delivery) fn finish_receipt_load(&self, room: RoomId, loaded_head: u64, loaded: Option<(Vec<Event>, Vec<ReadMark>)>) {
        let take = |entry: &mut Entry| {
            entry.receipts.take_if(|receipts| matches!(**receipts, Receipts::Loading { head, .. } if head == loaded_head))
        };
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        let (Some(Receipts::Loading { events, markers, .. }), Some((messages, mut stored))) = (take(entry).map(|it| *it), loaded) else {
            return;
        };
        // A waiting receipt that is already stored would not count as an advance, and its authors would never get it.
        let waiting: HashMap<_, _> = markers.iter().map(|marker| (marker.user, (marker.seq, marker.delivered))).collect();
        for marker in &mut stored {
            let Some((seq, delivered)) = waiting.get(&marker.user) else { continue };
            marker.seq = if marker.seq == *seq { 0 } else { marker.seq };
            marker.delivered = if marker.delivered == *delivered { 0 } else { marker.delivered };
        }
        let mut log = ReceiptLog::loaded(messages.iter().chain(events.iter().map(|event| &**event)), stored);
        for markers in markers.chunks(crate::delivery::relay::MARKERS_MAX) {
            self.send_receipts(entry, room, log.record(markers.iter().cloned(), true));
        }
        entry.receipts = Some(Box::new(Receipts::Ready(log)));
    }

    /// Sends a local or remote connection the counts of its user's messages, if this node has counts for the room.
    pub(crate) fn send_read_counts(&self, room: RoomId, user: UserId, connection: ConnectionId) {
        let counts = match self.shard(room).lock().get(&room).and_then(|entry| entry.receipts.as_deref()) {
            Some(Receipts::Ready(log)) => log.counts_of(user),
            _ => Vec::new(),
        };
        if !counts.is_empty() {
            self.send(connection, ServerEvent::ReadCounts(ReadCounts { room, counts }));
        }
    }

    /// Frees the logs of quiet rooms, which would otherwise last while any member is connected. Must be called once a second.
    pub(crate) fn drop_quiet_receipt_logs(&self) {
        let first = self.receipt_sweeps.fetch_add(1, Relaxed) % SWEEP_SECONDS;
        for shard in self.shards.iter().skip(first).step_by(SWEEP_SECONDS) {
            for entry in shard.lock().values_mut() {
                if let Some(Receipts::Ready(log)) = entry.receipts.as_deref_mut()
                    && log.sweep()
                {
                    entry.receipts = None;
                }
            }
        }
    }

    /// Handles receipts from the room's owner.
    pub(crate) fn handle_remote_receipts(&self, room: RoomId, batch: ReceiptBatch) {
        if let Some(entry) = self.shard(room).lock().get_mut(&room) {
            self.push_receipts(entry, room, batch);
        }
    }

    fn send_receipts(&self, entry: &mut Entry, room: RoomId, batch: ReceiptBatch) {
        let concerns_no_author = batch.messages.as_ref().is_some_and(Vec::is_empty);
        if batch.is_large && concerns_no_author {
            return;
        }
        if let Some(subscriptions) = entry.remote.as_ref().map(|remote| &remote.subscriptions) {
            // An author gets receipts also for a room that is not displayed.
            let authors = match &batch.messages {
                Some(messages) => messages.iter().map(|message| message.author).fold(UserFilter::default(), UserFilter::with),
                None => UserFilter::EVERYONE,
            };
            let nodes = subscriptions.followers_for(authors);
            if !nodes.is_empty() {
                self.peers.broadcast_soon(&nodes, &PeerMessage::Receipts { room, batch: batch.clone() });
            }
        }
        self.push_receipts(entry, room, batch);
    }

    pub(super) fn push_receipts(&self, entry: &mut Entry, room: RoomId, batch: ReceiptBatch) {
        if !batch.is_large {
            entry.on_ephemeral();
        }
        let routed = Arc::new(RoutedReceipts::new(room, batch));
        if let Some(event) = routed.all() {
            self.record_signal(room, entry, event);
        }
        for (worker, _) in &entry.workers {
            let all = routed.all().map(|event| WorkerCommand::Ephemeral { room, event: event.clone(), except: None });
            let own = routed.concerns_anyone().then(|| WorkerCommand::Receipts(routed.clone()));
            self.queues[usize::from(*worker)].push_all(all.into_iter().chain(own));
        }
    }
}

/// Receipts that go to all of the room's members.
pub(super) fn for_everyone(marks: Vec<ReadMark>) -> ReceiptBatch {
    let receipts = marks.into_iter().map(|marker| ReceiptAdvance { user: marker.user, from: (0, 0), to: (marker.seq, marker.delivered) });
    ReceiptBatch { receipts: receipts.collect(), messages: None, is_large: false }
}
