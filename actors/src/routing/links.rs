//! Sends one-way messages, at once or in batches, and keeps each peer's ledger in step with its links.
//!
//! Invariant: nothing overtakes a batch. Any other message or request to its node sends it first, in the same frame where it can.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use cluster::NodeId;
use parking_lot::{Mutex, RwLock};
use schema::peer::{PeerMessage, Topic, TopicChange};
use schema::wire::to_msgpack;
use schema::{ConnectionId, RoomId, ServerEvent};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::Peers;
use super::batch::Batch;
use super::reconciler::{Ledger, changes_of};

/// The longest that a batch waits. The relay sends all batches on its own tick, which is twice as long.
const BATCH_INTERVAL: Duration = Duration::from_millis(125);
/// How long the task that sends batches may outlive its node.
const SLEEP_MAX: Duration = Duration::from_secs(60);

pub(super) struct Links {
    process: u64,
    /// A link stays locked while its message is queued, so that both sides count in the same order.
    by_node: RwLock<BTreeMap<NodeId, Mutex<Link>>>,
    batch_started: Arc<Notify>,
    all_sent_at: Arc<Mutex<Option<Instant>>>,
}

struct Link {
    ledger: Ledger,
    /// Unless it is empty, the ledger has counted it as the latest message.
    batch: Batch,
    /// The recipient of the last response in the batch.
    last_answered: Option<ConnectionId>,
}

impl Link {
    /// Whether a message for the peer's connections must be dropped. The peer then renews its topics.
    fn withholds(&mut self, message: &PeerMessage) -> bool {
        if self.ledger.is_keeping() {
            changes_of(message, &mut |(TopicChange::Request(topic) | TopicChange::Update(topic))| self.ledger.invalidate(topic));
        }
        self.ledger.is_keeping()
    }
}

impl Default for Links {
    fn default() -> Self {
        Self { process: rand::random(), by_node: RwLock::default(), batch_started: Arc::default(), all_sent_at: Arc::default() }
    }
}

/// Sends the batches that no other message has taken along, until the node is dropped.
pub(crate) async fn send_batches(peers: Weak<Peers>) {
    let signals = |peers: Arc<Peers>| (peers.links.batch_started.clone(), peers.links.all_sent_at.clone());
    while let Some((started, all_sent_at)) = peers.upgrade().map(signals) {
        if tokio::time::timeout_at(crate::tick::next(SLEEP_MAX), started.notified()).await.is_err() {
            continue;
        }
        let mut waiting_since = Some(Instant::now());
        while let Some(since) = waiting_since {
            tokio::time::sleep_until(since + BATCH_INTERVAL).await;
            // No batch is older than that, and sending again so soon would only make the frames smaller.
            waiting_since = all_sent_at.lock().filter(|sent_at| *sent_at > since);
        }
        peers.upgrade().inspect(|peers| peers.send_all_batches());
    }
}

impl Peers {
    /// `change` also gets the current time. It must not use another ledger.
    pub(crate) fn ledger<T>(&self, node: NodeId, change: impl FnOnce(&mut Ledger, u64) -> T) -> T {
        let now_ms = self.uptime.elapsed_ms();
        self.with_link(node, |link| change(&mut link.ledger, now_ms))
    }

    fn with_link<T>(&self, node: NodeId, change: impl FnOnce(&mut Link) -> T) -> T {
        if let Some(link) = self.links.by_node.read().get(&node) {
            return change(&mut link.lock());
        }
        let link = Link { ledger: Ledger::new(self.links.process), batch: Batch::default(), last_answered: None };
        change(self.links.by_node.write().entry(node).or_insert(Mutex::new(link)).get_mut())
    }

    /// The nodes with a link in both directions, which a subscription needs.
    pub(crate) fn linked_nodes(&self) -> Vec<NodeId> {
        self.nodes_where(Ledger::is_linked)
    }

    pub(crate) fn nodes_where(&self, filter: impl Fn(&Ledger) -> bool) -> Vec<NodeId> {
        self.links.by_node.read().iter().filter(|(_, link)| filter(&link.lock().ledger)).map(|(node, _)| *node).collect()
    }

    /// Must be called for each new outbound link.
    pub(crate) fn send_begin(&self, to: NodeId) {
        let now_ms = self.uptime.elapsed_ms();
        self.with_link(to, |link| {
            // The position reports a waiting batch as lost, so it must not arrive.
            link.batch = Batch::default();
            if self.transmit(to, link.ledger.position(now_ms).into_begin()) {
                link.ledger.on_begin_sent();
            }
        });
    }

    /// Must be called for each one-way message other than `Begin`, once it has been handled.
    pub(crate) fn count_received(&self, from: NodeId, bytes: usize) {
        self.with_link(from, |link| link.ledger.count_received(bytes));
    }

    /// Must be called once a second.
    pub(crate) fn acknowledge(&self) {
        for node in self.linked_nodes() {
            self.with_link(node, |link| link.ledger.take_acknowledgement()).inspect(|message| _ = self.send(node, message));
        }
    }

    /// Sends a message, ordered after earlier ones to the same node. `false`: it was not sent and will never arrive.
    pub(crate) fn send(&self, to: NodeId, message: &PeerMessage) -> bool {
        let bytes = to_msgpack(message);
        let is_for_connections = matches!(
            message,
            PeerMessage::Send { .. } | PeerMessage::SubscribeConnections { .. } | PeerMessage::UnsubscribeConnections { .. }
        );
        self.with_link(to, |link| match message {
            _ if is_for_connections && link.withholds(message) => false,
            PeerMessage::Outcomes { .. } | PeerMessage::Send { .. } | PeerMessage::Ephemeral { .. } | PeerMessage::Detached { .. } => {
                self.send_with_batch(to, link, bytes, |log| changes_of(message, log))
            }
            _ => self.send_on(to, link, bytes, |log| changes_of(message, log)),
        })
    }

    /// Like [`Self::send`], for an encoded `Events` of the room.
    pub(crate) fn send_events(&self, to: NodeId, room: RoomId, message: Bytes) {
        self.with_link(to, |link| self.send_with_batch(to, link, message, |log| log(TopicChange::Update(Topic::Room(room)))));
    }

    /// Sends a connection of that node a response that can wait for `BATCH_INTERVAL`.
    pub(crate) fn respond_soon(&self, to: NodeId, connection: ConnectionId, event: ServerEvent) {
        let message = PeerMessage::Send { connection, event };
        let bytes = to_msgpack(&message);
        self.with_link(to, |link| {
            let is_added = !link.withholds(&message) && self.add_to_batch(to, link, &message, bytes);
            // A connection has few requests in flight, so a series of them must not wait at every step.
            if is_added && link.last_answered.replace(connection) == Some(connection) {
                self.transmit_batch(to, link);
            }
        });
    }

    /// Like [`Self::send`], for a message that can wait for `BATCH_INTERVAL`. The recipient passes a batch straight to
    /// `remote::messages`, so this does not suit the kinds that `remote::dispatch` treats specially, nor those for connections.
    pub(crate) fn send_soon(&self, to: NodeId, message: &PeerMessage) -> bool {
        let bytes = to_msgpack(message);
        self.with_link(to, |link| self.add_to_batch(to, link, message, bytes))
    }

    /// Like [`Self::send_soon`], to each of the nodes.
    pub(crate) fn broadcast_soon(&self, nodes: &[NodeId], message: &PeerMessage) {
        if !nodes.is_empty() {
            let bytes = to_msgpack(message);
            nodes.iter().for_each(|node| _ = self.with_link(*node, |link| self.add_to_batch(*node, link, message, bytes.clone())));
        }
    }

    /// Like [`Self::send_soon`], but starts no timer. The caller must follow it with [`Self::send_batch`].
    pub(crate) fn send_with_next(&self, to: NodeId, message: &PeerMessage) {
        let bytes = to_msgpack(message);
        self.with_link(to, |link| self.append_to_batch(to, link, message, bytes));
    }

    fn add_to_batch(&self, to: NodeId, link: &mut Link, message: &PeerMessage, bytes: Bytes) -> bool {
        if link.batch.is_empty() {
            self.links.batch_started.notify_one();
        }
        self.append_to_batch(to, link, message, bytes)
    }

    fn append_to_batch(&self, to: NodeId, link: &mut Link, message: &PeerMessage, bytes: Bytes) -> bool {
        if !link.ledger.is_sending() {
            return self.send_on(to, link, bytes, |log| changes_of(message, log));
        }
        if !link.batch.fits(&bytes) {
            self.transmit_batch(to, link);
        }
        if link.batch.is_empty() {
            link.ledger.count_sent();
        }
        changes_of(message, &mut |change| link.ledger.log(change));
        link.batch.push(bytes);
        true
    }

    /// Sends the node's batch without further delay.
    pub(crate) fn send_batch(&self, to: NodeId) {
        self.with_link(to, |link| self.transmit_batch(to, link));
    }

    pub(crate) fn send_all_batches(&self) {
        *self.links.all_sent_at.lock() = Some(Instant::now());
        self.links.by_node.read().iter().for_each(|(node, link)| _ = self.transmit_batch(*node, &mut link.lock()));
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
        self.with_link(to, |link| self.send_on(to, link, message, log_changes))
    }

    fn send_on(&self, to: NodeId, link: &mut Link, message: Bytes, log_changes: impl FnOnce(&mut dyn FnMut(TopicChange))) -> bool {
        self.transmit_batch(to, link);
        link.ledger.count_sent();
        log_changes(&mut |change| link.ledger.log(change));
        self.transmit(to, message)
    }

    /// Like `send_on`, for a message that may be part of a batch.
    fn send_with_batch(&self, to: NodeId, link: &mut Link, message: Bytes, log_changes: impl FnOnce(&mut dyn FnMut(TopicChange))) -> bool {
        if link.batch.is_empty() || !link.batch.fits(&message) {
            return self.send_on(to, link, message, log_changes);
        }
        log_changes(&mut |change| link.ledger.log(change));
        link.batch.push(message);
        self.transmit_batch(to, link)
    }

    fn transmit_batch(&self, to: NodeId, link: &mut Link) -> bool {
        link.last_answered = None;
        link.batch.take().is_some_and(|frame| self.transmit(to, frame))
    }

    fn transmit(&self, to: NodeId, message: Bytes) -> bool {
        self.transport.get().is_some_and(|transport| transport.send_message(to, message))
    }
}
