//! One node of a test cluster, which also records its outgoing peer traffic.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use actors::routing::{PeerTransport, Peers};
use actors::{ClusterContext, Config};
use bytes::Bytes;
use cluster::link::{Lane, Limits, Listener, Mesh, SimNet};
use cluster::{NodeId, Ring, Table};
use parking_lot::Mutex;
use schema::peer::{PeerMessage, PeerRequest, PeerResponse};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{RoomId, UserId};
use store::sim::SimStore;
use tokio::sync::watch;

use super::TestNode;
use super::limited_cpu::LimitedCpu;

pub struct ClusterNode {
    pub id: NodeId,
    pub ring: Arc<Ring>,
    pub mesh: Arc<Mesh>,
    inner: TestNode,
    traffic: Arc<Traffic>,
    cpu: Arc<LimitedCpu>,
    _listener: Listener,
}

impl Deref for ClusterNode {
    type Target = TestNode;

    fn deref(&self) -> &TestNode {
        &self.inner
    }
}

/// Wraps the mesh and records all outgoing messages and RPCs.
struct RecordingTransport {
    mesh: Arc<Mesh>,
    traffic: Arc<Traffic>,
}

#[derive(Default)]
struct Traffic {
    /// Includes the content of batches, but not acknowledgements, renewals or muting.
    messages: Mutex<Vec<(NodeId, PeerMessage)>>,
    requests: watch::Sender<Vec<(NodeId, PeerRequest)>>,
    /// A batch counts once. Acknowledgements are counted separately.
    message_frames: AtomicUsize,
    acknowledgements: AtomicUsize,
    do_rpcs_time_out: AtomicBool,
    join_response_delay: Mutex<Option<Duration>>,
    swallowed: OnceLock<fn(&PeerMessage) -> bool>,
}

impl PeerTransport for RecordingTransport {
    fn send_message(&self, to: NodeId, message: Bytes) -> bool {
        if self.traffic.swallowed.get().is_some_and(|is_swallowed| from_msgpack(&message).is_ok_and(|message| is_swallowed(&message))) {
            return true;
        }
        let decoded: PeerMessage = from_msgpack(&message).expect("a valid peer message");
        let is_acknowledgement = matches!(decoded, PeerMessage::Received { .. });
        let counter = if is_acknowledgement { &self.traffic.acknowledgements } else { &self.traffic.message_frames };
        counter.fetch_add(1, Ordering::Relaxed);
        match decoded {
            PeerMessage::Batch { messages } => self.traffic.messages.lock().extend(messages.into_iter().map(|message| (to, message))),
            PeerMessage::Received { .. }
            | PeerMessage::Renew { .. }
            | PeerMessage::MuteCounts { .. }
            | PeerMessage::UnmuteCounts { .. } => {}
            other => self.traffic.messages.lock().push((to, other)),
        }
        self.mesh.send(to, message).is_ok()
    }
    fn send_request(&self, to: NodeId, request: Bytes, timeout: Duration) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        let decoded: PeerRequest = from_msgpack(&request).expect("a valid peer request");
        self.traffic.requests.send_modify(|requests| requests.push((to, decoded.clone())));
        if self.traffic.do_rpcs_time_out.load(Ordering::Relaxed) {
            return Box::pin(async move {
                tokio::time::sleep(timeout).await; // poll: paused time
                None
            });
        }
        if self.traffic.swallowed.get().is_some() && matches!(decoded, PeerRequest::ConfirmChanges { .. }) {
            return Box::pin(async { Some(to_msgpack(&PeerResponse::ConfirmChanges {})) });
        }
        let is_join = matches!(decoded, PeerRequest::Join { .. });
        let response = PeerTransport::send_request(&*self.mesh, to, request, timeout);
        let Some(delay) = self.traffic.join_response_delay.lock().filter(|_| is_join) else { return response };
        Box::pin(async move {
            let response = response.await;
            tokio::time::sleep(delay).await; // poll: paused time
            response
        })
    }
    fn reachable_nodes(&self) -> Vec<NodeId> {
        self.mesh.connected_nodes()
    }
    fn set_table_version(&self, version: u64) {
        self.mesh.set_table_version(version);
    }
}

fn is_membership_lookup_for(user: UserId, request: &PeerRequest) -> bool {
    matches!(request, PeerRequest::Memberships { user: id, others } if *id == user || others.contains(&user))
}

impl ClusterNode {
    pub async fn start(
        (net, store): (&SimNet, &SimStore),
        id: NodeId,
        table: &Table,
        addresses: &BTreeMap<NodeId, String>,
        config: Config,
    ) -> Self {
        let transport = Arc::new(net.join(id, &addresses[&id]));
        let peers = Arc::<Peers>::default();
        let mesh = Arc::new(Mesh::new(transport.clone(), id, Lane::Chat, Limits::default(), peers.clone()));
        let cpu = Arc::new(LimitedCpu::new(peers.clone()));
        let listener = Listener::listen(transport, id, Limits::default(), cpu.clone());
        let traffic = Arc::<Traffic>::default();
        peers.set_transport(Arc::new(RecordingTransport { mesh: mesh.clone(), traffic: traffic.clone() }));
        mesh.set_peers(addresses);
        let ring = Arc::new(Ring::new(id, table.clone()));
        let inner = TestNode::start(ClusterContext { ring: ring.clone(), peers }, config, store.clone()).await;
        Self { id, ring, mesh, inner, traffic, cpu, _listener: listener }
    }

    /// From now on, each byte from a peer takes this long to handle.
    pub fn limit_cpu(&self, per_byte: Duration) {
        self.cpu.limit(per_byte);
    }

    /// What peers send meanwhile is handled afterwards.
    pub fn pause(&self, time: Duration) {
        self.cpu.pause(time);
    }

    /// The messages and requests that node `from` sends in this time are handled at its end. Those of other nodes overtake them.
    pub fn delay_link_from(&self, from: u64, time: Duration) {
        let cpu = self.cpu.clone();
        cpu.hold(NodeId(from));
        tokio::spawn(async move {
            tokio::time::sleep(time).await; // poll: paused time
            cpu.release(NodeId(from));
        });
    }

    pub fn apply_table(&self, table: &Table) {
        if let Some(previous) = self.update_ring(table) {
            self.node.apply_table(&previous);
        }
    }
    /// Updates the ring without applying the table. Returns the previous table if it changed.
    pub fn update_ring(&self, table: &Table) -> Option<Arc<Table>> {
        let previous = self.ring.table();
        self.ring.update(table.clone()).then_some(previous)
    }

    /// Makes all outgoing frames claim this table version.
    pub fn fake_table_version(&self, version: u64) {
        self.mesh.set_table_version(version);
    }

    /// Sends a message as this node.
    pub fn send(&self, to: u64, message: &PeerMessage) {
        self.mesh.send(NodeId(to), to_msgpack(message)).unwrap();
    }

    /// Sends raw bytes, such as a message that this release does not know.
    pub fn send_bytes(&self, to: u64, message: Vec<u8>) {
        self.mesh.send(NodeId(to), message.into()).unwrap();
    }

    /// Takes the messages sent since the last call, with their destinations.
    pub fn take_sent(&self) -> Vec<(NodeId, PeerMessage)> {
        std::mem::take(&mut *self.traffic.messages.lock())
    }

    /// The number of RPCs that this node has sent.
    pub fn rpc_count(&self) -> usize {
        self.traffic.requests.borrow().len()
    }

    /// The messages and RPCs that this node has sent, apart from acknowledgements, and one response for each RPC.
    pub fn link_message_count(&self) -> usize {
        self.traffic.message_frames.load(Ordering::Relaxed) + 2 * self.rpc_count()
    }

    pub fn acknowledgement_count(&self) -> usize {
        self.traffic.acknowledgements.load(Ordering::Relaxed)
    }

    /// Makes the other nodes look too busy to answer this node's RPCs. The links stay up.
    pub fn time_out_rpcs(&self) {
        self.traffic.do_rpcs_time_out.store(true, Ordering::Relaxed);
    }

    /// Plants a bug: the matching messages vanish, and every change counts as confirmed.
    pub fn swallow(&self, filter: fn(&PeerMessage) -> bool) {
        self.traffic.swallowed.get_or_init(|| filter);
    }

    /// Lets the owners' peer messages overtake their responses to this node's `Join` requests.
    pub fn delay_join_responses(&self, delay: Duration) {
        *self.traffic.join_response_delay.lock() = Some(delay);
    }

    /// Waits until this node has asked `owner` to prepare a connection's joins.
    pub async fn wait_for_join_request(&self, owner: u64) {
        let is_match = |(to, request): &(NodeId, PeerRequest)| to.0 == owner && matches!(request, PeerRequest::Join { .. });
        self.traffic.requests.subscribe().wait_for(|requests| requests.iter().any(is_match)).await.expect("the recorder is alive");
    }

    /// Waits for a matching message among those that `take_sent` has not taken.
    pub async fn wait_for_sent(&self, filter: impl Fn(NodeId, &PeerMessage) -> bool) {
        while !self.traffic.messages.lock().iter().any(|(to, message)| filter(*to, message)) {
            tokio::time::sleep(Duration::from_millis(1)).await; // poll: a yield would keep paused time from advancing
        }
    }

    /// Waits until this node has requested the room's tail from a peer.
    pub async fn wait_for_tail_request(&self, room: RoomId) {
        let is_match = |(_, request): &(NodeId, PeerRequest)| match request {
            PeerRequest::Tail { room: id, .. } | PeerRequest::TailExcerpt { room: id, .. } => *id == room,
            _ => false,
        };
        self.traffic.requests.subscribe().wait_for(|requests| requests.iter().any(is_match)).await.expect("the recorder is alive");
    }

    /// Waits until this node has asked `session_owner` to attach one of the user's connections.
    pub async fn wait_for_attach_request(&self, user: UserId, owner: u64) {
        let is_match =
            |(to, request): &(NodeId, PeerRequest)| to.0 == owner && matches!(request, PeerRequest::Attach { user: id, .. } if *id == user);
        self.traffic.requests.subscribe().wait_for(|requests| requests.iter().any(is_match)).await.expect("the recorder is alive");
    }

    /// Whether this node has asked any peer for the user's membership changes.
    pub fn has_looked_up_memberships(&self, user: UserId) -> bool {
        self.traffic.requests.borrow().iter().any(|(_, request)| is_membership_lookup_for(user, request))
    }
    /// Waits until this node has asked node 1 for the user's membership changes `times` times.
    pub async fn wait_for_membership_lookups(&self, user: UserId, times: usize) {
        let is_match = |(to, request): &(NodeId, PeerRequest)| to.0 == 1 && is_membership_lookup_for(user, request);
        let is_enough = |requests: &Vec<_>| requests.iter().filter(|sent| is_match(sent)).count() >= times;
        self.traffic.requests.subscribe().wait_for(is_enough).await.expect("the recorder is alive");
    }
}
