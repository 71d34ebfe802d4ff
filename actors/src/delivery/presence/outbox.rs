//! Batches the statuses that a session owner sends to the nodes that watch them.
//!
//! The outbox holds who has changed, not the change. A change of a user's rooms waits for a message that was built before it, so a
//! message's rooms are never older than a change of subscriptions that the node has already received.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use schema::UserId;
use schema::client::Status;
use schema::peer::PeerMessage;
use tokio::sync::Notify;

use super::{Presence, Shard};
use crate::delivery::Delivery;
use crate::history::presence_rooms;
use crate::routing::MessageBatches;

/// The first change after a pause is sent at once, and later ones at this interval.
const BATCH_INTERVAL: Duration = Duration::from_millis(25);
/// How long the task may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// One per shard.
pub(super) struct Outbox {
    /// The value is the user's last-seen time.
    unsent: BTreeMap<(NodeId, UserId), Option<u64>>,
    /// The users whose messages are built but not sent yet.
    sending: Vec<UserId>,
    signal: Arc<Notify>,
}

impl Outbox {
    pub(super) fn new(signal: Arc<Notify>) -> Self {
        Self { unsent: BTreeMap::new(), sending: Vec::new(), signal }
    }
    pub(super) fn is_sending(&self, user: UserId) -> bool {
        self.sending.contains(&user)
    }
    pub(super) fn add(&mut self, to: NodeId, user: UserId, last_seen: Option<u64>) {
        if self.unsent.is_empty() {
            self.signal.notify_one();
        }
        let queued = self.unsent.entry((to, user)).or_default();
        *queued = last_seen.or(*queued);
    }

    /// For users whose statuses become unknown, and would be sent as offline.
    pub(super) fn discard(&mut self, filter: impl Fn(UserId) -> bool) {
        self.unsent.retain(|(_, user), _| !filter(*user));
    }
}

impl Shard {
    fn take_status_messages(&mut self, batches: &mut MessageBatches) {
        for ((node, user), last_seen) in std::mem::take(&mut self.outbox.unsent) {
            // If the session has moved, this node no longer knows the status.
            if self.watching_nodes.get(&user).is_some_and(|nodes| nodes.contains(&node)) {
                let status = self.status(user);
                let last_seen = last_seen.filter(|_| status == Status::Offline);
                batches.add(node, PeerMessage::Presence { user, status, last_seen, rooms: presence_rooms(self.rooms_of(user)) });
                self.outbox.sending.push(user);
            }
        }
    }
}

impl Presence {
    /// Passes the messages of all shards to `send`. Returns false if there are none.
    pub(super) fn send_statuses(&self, send: impl FnOnce(MessageBatches)) -> bool {
        let _batches = self.batches.lock();
        let mut batches = MessageBatches::default();
        let mut senders = Vec::new();
        for (index, mut shard) in self.shards.each().enumerate() {
            shard.take_status_messages(&mut batches);
            if !shard.outbox.sending.is_empty() {
                senders.push(index);
            }
        }
        send(batches);
        for index in &senders {
            self.shards.lock_at(*index).outbox.sending = Vec::new();
        }
        !senders.is_empty()
    }
}

pub(crate) async fn run(ctx: Weak<Delivery>) {
    let Some(signal) = ctx.upgrade().map(|ctx| ctx.presence.outbox_signal.clone()) else { return };
    loop {
        let has_changes = tokio::time::timeout_at(crate::tick::next(SLEEP_MAX), signal.notified()).await.is_ok();
        let Some(delivery) = ctx.upgrade() else { return };
        if has_changes && send(&delivery) {
            drop(delivery);
            tokio::time::sleep(BATCH_INTERVAL).await;
        }
    }
}

fn send(ctx: &Delivery) -> bool {
    ctx.presence.send_statuses(|batches| batches.send(&ctx.env.peers))
}
