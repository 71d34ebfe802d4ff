//! The link to other nodes: sends peer messages and RPCs, and passes what arrives to a handler.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::{ConnectionObserver, LinkHandler, Mesh, ReceivedMessage, ReceivedRequest, SenderInfo};
use cluster::recovery::Recovery;
use schema::client::RoomCommand;
use schema::peer::{FallbackRequest, PeerMessage, PeerRequest, PeerResponse, ReadMarker, RoomSnapshot};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ConnectionId, RoomId, ServerEvent, SlotId, UserId};
use store::locks::{NodeMutex, Sharded};
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::Instant;

use super::forwarded_changes::{ForwardedChanges, affected_users};
use super::forwarded_markers::ForwardedMarkers;
use super::handovers::{HandoverBudget, RoomHandovers};
use super::links::Links;
use super::lookup_batches::LookupBatches;
use super::notifications::NotificationTracker;
use super::outages::UnreachableOwners;
use super::owners::OwnerCache;
use super::reconciler::{Details, Job, Jobs, Ledger};
use super::remote_connections::RemoteConnections;
use super::session_requests::PendingSessionRequests;
use super::tail_users::TailUsers;
use super::transport::PeerTransport;
use super::unconfirmed::ReceivedChanges;
use crate::clock::Uptime;
use crate::journal;
use crate::telemetry::metrics::metrics;

/// How long a forwarded request waits for its response. About the same as a client's timeout.
pub const FORWARD_TIMEOUT_MS: u64 = 5_000;
/// The target size of one frame's payload. The link accepts frames of up to twice this size.
pub const FRAME_BYTES: usize = 512 << 10;
/// Shorter than a client's timeout for a connect or a page.
const RPC_TIMEOUT: Duration = Duration::from_secs(2);
/// For requests that would be repeated after a timeout. A link delivers or closes, so an earlier repetition could only add work.
pub(crate) const REQUEST_DEADLINE: Duration = Duration::from_secs(10);
/// Readers give up on a tail after this long.
const TAIL_DEADLINE: Duration = Duration::from_secs(4);

/// One per node. Buffers what the link receives until the node has started.
#[derive(Default)]
pub struct Peers {
    pub(super) transport: OnceLock<Arc<dyn PeerTransport>>,
    /// Set once `buffered` has been handled.
    receiver: OnceLock<Weak<dyn PeerReceiver>>,
    /// Events that arrived before start-up. The link's flow control limits their size.
    buffered: NodeMutex<Vec<LinkEvent>>,
    pub recovery: Arc<Recovery>,
    /// The owners that the latest failover replaced.
    pub(crate) failed_owners: watch::Sender<Vec<NodeId>>,
    pub(crate) owners: OwnerCache,
    remote_connections: RemoteConnections,
    pub(crate) uptime: Uptime,
    pub(crate) session_requests: NodeMutex<PendingSessionRequests>,
    /// By user.
    pub(crate) forwarded_markers: Sharded<ForwardedMarkers>,
    pub(super) links: Links,
    pub(crate) jobs: NodeMutex<Jobs>,
    /// Notified when a job may have become ready.
    pub(crate) jobs_changed: Arc<Notify>,
    /// Notified when a link has come up or a table has been applied.
    pub(crate) routes_changed: Notify,
    pub(crate) unreachable_owners: NodeMutex<UnreachableOwners>,
    pub(crate) notifications: NodeMutex<NotificationTracker>,
    pub(crate) received_changes: NodeMutex<ReceivedChanges>,
    pub(crate) tail_users: NodeMutex<TailUsers>,
    forwarded_changes: NodeMutex<ForwardedChanges>,
    pub(crate) handovers: NodeMutex<RoomHandovers>,
    handover_budget: NodeMutex<Option<HandoverBudget>>,
    /// Membership lookups that wait for an RPC to a peer.
    pub(crate) lookup_batches: NodeMutex<LookupBatches<oneshot::Sender<RecentMemberships>>>,
}

/// A user's membership changes in one node's tails, and the slots that were consulted. `None`: all of that node's slots.
pub type RecentMemberships = (Vec<journal::MembershipChange>, Option<journal::SlotSet>);

/// Receives what arrives over the link. `remote::Inbound` implements it, in `remote/dispatch.rs`.
pub(crate) trait PeerReceiver: Send + Sync {
    /// Called in link order. Must not block.
    fn handle(self: Arc<Self>, event: LinkEvent);
    /// The outbound link to `node` is down: messages sent to it may be lost.
    fn unreachable(&self, node: NodeId);
}

pub(crate) enum LinkEvent {
    Message(ReceivedMessage),
    Request(ReceivedRequest),
    OutboundUp(NodeId),
    InboundEnded(NodeId),
}

impl Peers {
    /// Must be called at most once. A node without a transport is standalone.
    pub fn set_transport(&self, transport: Arc<dyn PeerTransport>) {
        assert!(self.transport.set(transport).is_ok(), "the peer transport is already set");
    }

    pub(crate) fn start(&self, handler: &Arc<dyn PeerReceiver>) {
        // The lock is held so that new events stay behind these.
        let mut buffered = self.buffered.lock();
        std::mem::take(&mut *buffered).into_iter().for_each(|event| handler.clone().handle(event));
        assert!(self.receiver.set(Arc::downgrade(handler)).is_ok(), "node was started twice");
    }

    /// Sends a room's snapshot to its new owner, unless the handover budget is used up.
    pub(crate) fn send_room_snapshot(&self, to: NodeId, room: RoomId, state: RoomSnapshot) {
        let message = to_msgpack(&PeerMessage::RoomHandover { room, state });
        let now = Instant::now();
        if self.handover_budget.lock().get_or_insert_with(|| HandoverBudget::new(now)).try_spend(message.len(), now) {
            self.send_bytes(to, message);
        }
    }

    /// Sends an RPC. Returns `None` if no valid response arrives in time.
    pub(crate) async fn rpc(&self, to: NodeId, request: &PeerRequest) -> Option<PeerResponse> {
        let timeout = match request {
            PeerRequest::Fallback { request: FallbackRequest::Wait { .. }, .. } => Mesh::WAITING_TIMEOUT,
            PeerRequest::Attach { .. }
            | PeerRequest::RoomsAfter { .. }
            | PeerRequest::Join { .. }
            | PeerRequest::ConfirmChanges { .. }
            | PeerRequest::Fallback { .. } => REQUEST_DEADLINE,
            PeerRequest::TailExcerpt { .. } => TAIL_DEADLINE,
            _ => return self.rpc_with_timeout(to, request, RPC_TIMEOUT).await,
        };
        self.unless_replaced(to, self.call(to, to_msgpack(request), timeout)).await
    }
    pub(crate) async fn rpc_with_timeout(&self, to: NodeId, request: &PeerRequest, timeout: Duration) -> Option<PeerResponse> {
        self.call(to, to_msgpack(request), timeout).await
    }
    /// Gives up on `response` when the owner `to` is replaced, which may be long before its link closes.
    pub(crate) async fn unless_replaced<T>(&self, to: NodeId, response: impl Future<Output = Option<T>>) -> Option<T> {
        let mut failed = self.failed_owners.subscribe();
        let replaced = async { while failed.changed().await.is_ok() && !failed.borrow_and_update().contains(&to) {} };
        tokio::select! {
            biased;
            response = response => response,
            () = replaced => None,
        }
    }
    async fn call(&self, to: NodeId, request: Bytes, timeout: Duration) -> Option<PeerResponse> {
        self.send_batch(to);
        let response = self.transport.get()?.send_request(to, request, timeout).await?;
        from_msgpack(&response).inspect_err(|error| tracing::warn!(node = to.0, %error, "failed to decode peer RPC response")).ok()
    }

    /// Has the user's local connections compared with the session, which is in `slot`.
    pub(crate) fn schedule_repair(&self, user: UserId, slot: SlotId) {
        self.jobs.lock().add(slot, Job::Reattach(user), Details::default());
        self.jobs_changed.notify_one();
    }

    /// Retains a marker that was passed to a session, until the session has had time to save it.
    pub(crate) fn record_marker(&self, user: UserId, room: RoomId, marker: ReadMarker) {
        if !self.forwarded_markers.lock(user.as_bytes()).record(user, room, marker) {
            metrics().markers_evicted.increment(1);
        }
    }
    /// Completes the session request that `event` responds to. Returns false if that request already has a response.
    pub(crate) fn should_deliver(&self, connection: ConnectionId, event: &ServerEvent) -> bool {
        let id = match event {
            ServerEvent::Ok(done) => done.id,
            // The ID 0 refuses a signal, which is no request.
            ServerEvent::Error(refusal) if refusal.id != 0 => refusal.id,
            _ => return true,
        };
        self.session_requests.lock().complete(connection, id)
    }

    /// Must be called before a request is forwarded to the owner of `slot`.
    pub(crate) fn record_forward(&self, slot: SlotId, sender: UserId, command: &RoomCommand) {
        for user in affected_users(sender, command) {
            self.forwarded_changes.lock().record(user, slot, self.uptime.elapsed_ms());
        }
    }
    /// The slots to which this node recently forwarded a change of the user's memberships.
    pub(crate) fn forwarded_slots(&self, user: UserId) -> Vec<SlotId> {
        self.forwarded_changes.lock().slots_of(user)
    }
    pub(crate) fn expire_forwards(&self) {
        self.forwarded_changes.lock().expire(self.uptime.elapsed_ms());
    }

    pub(crate) fn is_clustered(&self) -> bool {
        self.transport.get().is_some()
    }
    pub(crate) fn reachable_nodes(&self) -> Vec<NodeId> {
        self.transport.get().map(|transport| transport.reachable_nodes()).unwrap_or_default()
    }
    /// For how long a node that owns slots has been unreachable, or 0.
    pub(crate) fn unreachable_seconds(&self, owner: NodeId) -> u32 {
        self.unreachable_owners.lock().seconds(owner)
    }
    pub(crate) fn set_table_version(&self, version: u64) {
        self.transport.get().inspect(|transport| transport.set_table_version(version));
    }

    /// Returns the ID under which this node refers to another node's connection.
    pub(crate) fn local_connection_id(&self, node: NodeId, connection: ConnectionId) -> ConnectionId {
        self.remote_connections.local_id(node, connection)
    }
    /// Returns a remote connection's node and its ID there. `None` for a local connection.
    pub(crate) fn remote_connection(&self, connection: ConnectionId) -> Option<(NodeId, ConnectionId)> {
        self.remote_connections.resolve(connection)
    }

    /// Handles the event, or buffers it until the node has started.
    fn dispatch(&self, event: LinkEvent) {
        if self.receiver.get().is_none() {
            let mut buffered = self.buffered.lock();
            if self.receiver.get().is_none() {
                return buffered.push(event);
            }
        }
        if let Some(handler) = self.receiver.get().and_then(Weak::upgrade) {
            handler.handle(event);
        }
    }
}

impl LinkHandler for Peers {
    /// The peer is evidently up, so it is dialled at once. Resynchronisation waits for its `Begin` message.
    fn on_connected(&self, from: SenderInfo) {
        self.transport.get().inspect(|transport| transport.call(from.node));
    }
    fn on_message(&self, message: ReceivedMessage) {
        self.dispatch(LinkEvent::Message(message));
    }
    fn on_request(&self, request: ReceivedRequest) {
        self.dispatch(LinkEvent::Request(request));
    }
    fn on_disconnected(&self, from: SenderInfo) {
        self.dispatch(LinkEvent::InboundEnded(from.node));
    }
}

impl ConnectionObserver for Peers {
    fn up(&self, node: NodeId, _: u64) {
        self.unreachable_owners.lock().forget(node);
        self.dispatch(LinkEvent::OutboundUp(node));
    }
    fn on_unreachable(&self, node: NodeId) {
        // Waits for a start that is in progress.
        drop(self.buffered.lock());
        self.ledger(node, Ledger::on_outbound_ended);
        if let Some(handler) = self.receiver.get().and_then(Weak::upgrade) {
            handler.unreachable(node);
        }
    }
}
