//! Sends one-way messages, and keeps each peer's ledger in step with its links.

use std::collections::BTreeMap;

use bytes::Bytes;
use cluster::NodeId;
use parking_lot::{Mutex, RwLock};
use schema::peer::{ExtraMessage, PeerMessage, Topic, TopicChange};
use schema::wire::to_msgpack;

use super::Peers;
use super::reconciler::{Ledger, changes_of};

pub(super) struct Ledgers {
    process: u64,
    /// A ledger stays locked while its message is queued, so that both sides count in the same order.
    by_node: RwLock<BTreeMap<NodeId, Mutex<Ledger>>>,
}

impl Default for Ledgers {
    fn default() -> Self {
        Self { process: rand::random(), by_node: RwLock::default() }
    }
}

impl Peers {
    /// `change` also gets the current time. It must not use another ledger.
    pub(crate) fn ledger<T>(&self, node: NodeId, change: impl FnOnce(&mut Ledger, u64) -> T) -> T {
        let now_ms = self.uptime.elapsed_ms();
        self.with_ledger(node, |ledger| change(ledger, now_ms))
    }

    fn with_ledger<T>(&self, node: NodeId, change: impl FnOnce(&mut Ledger) -> T) -> T {
        if let Some(ledger) = self.ledgers.by_node.read().get(&node) {
            return change(&mut ledger.lock());
        }
        change(self.ledgers.by_node.write().entry(node).or_insert_with(|| Mutex::new(Ledger::new(self.ledgers.process))).get_mut())
    }

    /// The nodes with a link in both directions, which a subscription needs.
    pub(crate) fn linked_nodes(&self) -> Vec<NodeId> {
        self.nodes_where(Ledger::is_linked)
    }

    pub(crate) fn nodes_where(&self, filter: impl Fn(&Ledger) -> bool) -> Vec<NodeId> {
        self.ledgers.by_node.read().iter().filter(|(_, ledger)| filter(&ledger.lock())).map(|(node, _)| *node).collect()
    }

    /// Must be called for each new outbound link.
    pub(crate) fn send_begin(&self, to: NodeId) {
        self.ledger(to, |ledger, now_ms| {
            if self.say(to, ledger.position(now_ms).into_begin()) {
                ledger.on_begin_sent();
            }
        });
    }

    /// Must be called for each one-way message other than `Begin`, once it has been handled.
    pub(crate) fn count_received(&self, from: NodeId, bytes: usize) {
        self.with_ledger(from, |ledger| ledger.count_received(bytes));
    }

    /// Must be called once a second.
    pub(crate) fn acknowledge(&self) {
        for node in self.linked_nodes() {
            self.with_ledger(node, Ledger::take_acknowledgement).inspect(|message| _ = self.send_extra(node, message));
        }
    }

    /// Sends a message, ordered after earlier ones to the same node. `false`: it was not sent and will never arrive.
    pub(crate) fn send(&self, to: NodeId, message: &PeerMessage) -> bool {
        let bytes = to_msgpack(message);
        let is_for_connections = matches!(message, PeerMessage::Send { .. } | PeerMessage::Enter { .. } | PeerMessage::Exit { .. });
        self.with_ledger(to, |ledger| {
            if is_for_connections && ledger.is_keeping() {
                changes_of(message, &mut |(TopicChange::Request(topic) | TopicChange::Update(topic))| ledger.invalidate(topic));
                return false;
            }
            ledger.count_sent();
            changes_of(message, &mut |change| ledger.log(change));
            self.say(to, bytes)
        })
    }

    /// Like [`Self::send`].
    pub(crate) fn send_extra(&self, to: NodeId, message: &ExtraMessage) -> bool {
        self.send_logged(to, to_msgpack(message), |log| match message {
            ExtraMessage::Batch { messages } => messages.iter().for_each(|message| changes_of(message, log)),
            ExtraMessage::MuteCounts { rooms } => rooms.iter().for_each(|room| log(TopicChange::Request(Topic::Room(*room)))),
            ExtraMessage::UnmuteCounts { room } => log(TopicChange::Request(Topic::Room(*room))),
            ExtraMessage::Renew { topics } => topics.iter().for_each(|topic| log(TopicChange::Update(*topic))),
            ExtraMessage::Received { .. } => {}
        })
    }

    /// Like [`Self::send`], for an encoded message with the change that `changes_of` finds in it.
    pub(crate) fn send_change(&self, to: NodeId, change: TopicChange, message: Bytes) -> bool {
        self.send_logged(to, message, |log| log(change))
    }

    /// Like [`Self::send`], for an encoded message whose loss needs no renewal.
    pub(crate) fn send_bytes(&self, to: NodeId, message: Bytes) -> bool {
        self.send_logged(to, message, |_| {})
    }

    fn send_logged(&self, to: NodeId, message: Bytes, log_changes: impl FnOnce(&mut dyn FnMut(TopicChange))) -> bool {
        self.with_ledger(to, |ledger| {
            ledger.count_sent();
            log_changes(&mut |change| ledger.log(change));
            self.say(to, message)
        })
    }

    fn say(&self, to: NodeId, message: Bytes) -> bool {
        self.transport.get().is_some_and(|transport| transport.say(to, message))
    }
}
