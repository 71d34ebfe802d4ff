//! Tracks which I/O workers and remote nodes subscribe to each room, and the head up to which the room has been broadcast.
//!
//! A room's entry and the worker queues are updated under one lock, so a connection that joins at head h receives exactly the events after
//! h. For a remote room, this node subscribes at the owner (`remote.rs`) and rebroadcasts what it receives.
//!
//! A room has one entry, whatever its size. It lives while the room has local or remote subscribers, and a while longer (`idle.rs`).

mod audience;
mod deferred;
mod denials;
pub mod idle;
mod join;
mod loads;
mod muting;
mod prefetch;
mod pressure;
mod reaction_buffer;
mod reactions;
mod receipt_log;
mod receipts;
mod remote;
pub mod remote_state;
mod replay;
mod resubscribe;
mod retry;
mod snapshot;
mod subscribe;
mod summary;
mod totals;
mod window;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use cluster::NodeId;
use parking_lot::Mutex;
use schema::hash::FastMap;
use schema::peer::trace::Step;
use schema::peer::{Outcome, PeerMessage};
use schema::refusal::RequestError;
use schema::viewer::{ALL_VIEWERS, is_for_viewers};
use schema::{CloseCode, ConnectionId, Event, RoomId, ServerEvent};
use store::locks::NodeMutex;

pub use crate::compat::aliases::subscribers::*;
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand, WorkerQueue};
use crate::history::{View, access_after};
use crate::routing::{MessageBatches, Peers};
use crate::telemetry::metrics::metrics;
use crate::telemetry::trace::Tracer;
use audience::Audience;
pub(super) use audience::NodeInfo;
pub(crate) use deferred::{DeferredJoins, DeferredRoom, WaitingConnection};
use idle::IdleRooms;
pub(crate) use pressure::PRESSURE_NOTICE;
pub(crate) use pressure::Pressure;
use reaction_buffer::is_reaction;
use reactions::{BufferTotals, TrackedBuffer};
pub(super) use receipt_log::LARGE_MESSAGES_MAX;
use receipts::Receipts;
use remote::RemoteEntry;
pub use remote::SubscribeRequest;
pub(crate) use replay::ReplayBudget;
pub(crate) use resubscribe::Resubscription;
use retry::Retries;
pub use subscribe::ViewerRequest;

const SHARDS: usize = 64;

pub struct Subscribers {
    queues: Vec<WorkerQueue>,
    peers: Arc<Peers>,
    /// Numbers the subscription requests to room owners.
    last_request_id: AtomicU64,
    pub tracer: Arc<Tracer>,
    shards: Vec<Mutex<FastMap<RoomId, Entry>>>,
    buffered: Arc<BufferTotals>,
    idle: IdleRooms,
    retries: Retries,
    /// The remote rooms that have received an online count in the current second.
    counted_rooms: NodeMutex<Vec<RoomId>>,
    pub(crate) pressure: Pressure,
    pub(crate) deferred: NodeMutex<DeferredJoins>,
}

/// A response, addressed to a local connection or to the node that forwarded the request.
#[derive(Debug)]
pub enum AddressedResponse {
    Connection(ConnectionId, ServerEvent),
    Node(NodeId, u64, Outcome),
}

/// Output grouped by destination, so that each I/O worker and node gets one batch. Nodes are sent theirs first.
#[derive(Default)]
struct Outgoing {
    workers: Vec<(u16, Vec<WorkerCommand>)>,
    nodes: Vec<(NodeId, Vec<(u64, Outcome)>)>,
}

impl Outgoing {
    fn from_responses(responses: Vec<AddressedResponse>) -> Self {
        let mut outgoing = Self::default();
        for response in responses {
            match response {
                AddressedResponse::Connection(connection, event) => {
                    outgoing.add(connection.lot, WorkerCommand::Send { connection, event: EncodedEvent::new(event) })
                }
                AddressedResponse::Node(node, token, outcome) => match outgoing.nodes.iter_mut().find(|(other, _)| *other == node) {
                    Some((_, outcomes)) => outcomes.push((token, outcome)),
                    None => outgoing.nodes.push((node, vec![(token, outcome)])),
                },
            }
        }
        outgoing
    }
    fn add(&mut self, worker: u16, command: WorkerCommand) {
        match self.workers.iter_mut().find(|(other, _)| *other == worker) {
            Some((_, commands)) => commands.push(command),
            None => self.workers.push((worker, vec![command])),
        }
    }
}

#[derive(Default)]
struct Entry {
    view: Option<Box<View>>,
    /// Counts broadcasts, and online counts from the owner. A view that was loaded while this changed must be reloaded.
    broadcasts: u64,
    /// Counts member removals. A membership check that was made while this changed must be repeated.
    removals: u64,
    /// Connections per I/O worker: the `Join`s pushed, minus the departures that the worker has reported.
    workers: Vec<(u16, u32)>,
    pending_joins: u32,
    /// Whether the last typing event sent to local connections listed any typists.
    is_typing: bool,
    /// Whether the entry is queued in `Subscribers::idle`.
    is_retained: bool,
    /// Reactions that are applied to the view but not sent to local connections yet.
    reactions: Option<Box<TrackedBuffer>>,
    remote: Option<Box<RemoteEntry>>,
    /// Set in a room that viewers subscribe to on this node.
    audience: Option<Box<Audience>>,
    /// The number of viewers that was last broadcast.
    viewers: u32,
    /// Set only on the room's owner.
    receipts: Option<Box<Receipts>>,
}

impl Entry {
    /// Closes the room's connections so that they reconnect and resume. Used when the missed events are unknown or too many.
    fn disconnect_all(&mut self, room: RoomId, outgoing: &mut Outgoing) {
        metrics().subscriptions_lost.increment(1);
        self.flush_reactions(room, outgoing);
        for (worker, _) in &self.workers {
            outgoing.add(*worker, WorkerCommand::Lose { room, code: CloseCode::Drain });
        }
        self.removals += 1;
        (self.view, self.receipts) = (None, None);
        self.audience.iter_mut().for_each(|audience| audience.reset());
    }
    fn is_idle(&self) -> bool {
        self.workers.is_empty()
            && self.pending_joins == 0
            && self.remote.as_ref().is_none_or(|remote| remote.subscriptions.followers.is_empty())
    }
}

impl Subscribers {
    pub fn new(queues: Vec<WorkerQueue>, peers: Arc<Peers>) -> Self {
        Self {
            queues,
            peers,
            last_request_id: AtomicU64::new(0),
            tracer: Arc::default(),
            shards: (0..SHARDS).map(|_| Mutex::default()).collect(),
            buffered: Arc::default(),
            idle: IdleRooms::default(),
            retries: Retries::default(),
            counted_rooms: NodeMutex::default(),
            pressure: Pressure::default(),
            deferred: NodeMutex::default(),
        }
    }
    pub fn with_tracer(self, tracer: Tracer) -> Self {
        Self { tracer: Arc::new(tracer), ..self }
    }

    fn shard(&self, room: RoomId) -> &Mutex<FastMap<RoomId, Entry>> {
        let id = room.as_bytes();
        &self.shards[(usize::from(id[15]) ^ usize::from(id[7])) % SHARDS]
    }

    pub fn worker_queue(&self, connection: ConnectionId) -> &WorkerQueue {
        &self.queues[usize::from(connection.lot)]
    }
    /// Sends an event to a local or remote connection.
    pub fn send(&self, connection: ConnectionId, event: ServerEvent) {
        match self.peers.remote_connection(connection) {
            None => self.worker_queue(connection).push(WorkerCommand::Send { connection, event: EncodedEvent::new(event) }),
            Some((node, connection)) => _ = self.peers.send(node, &PeerMessage::Send { connection, event }),
        }
    }
    /// Answers a request of a local connection.
    pub(crate) fn send_error(&self, connection: ConnectionId, id: u32, error: RequestError) {
        self.worker_queue(connection).push(WorkerCommand::Send { connection, event: EncodedEvent::error(id, error) });
    }
    /// Answers a request that `node` forwarded.
    pub(crate) fn send_error_to_node(&self, node: NodeId, token: u64, error: &RequestError) {
        self.peers.send_bytes(node, error.encode_for_peer(token));
    }
    pub fn close(&self, connection: ConnectionId, code: CloseCode) {
        self.worker_queue(connection).push(WorkerCommand::Close { connection, code });
    }
    pub fn send_to_node(&self, node: NodeId, message: &PeerMessage) -> bool {
        self.peers.send(node, message)
    }
    pub fn worker_queues(&self) -> &[WorkerQueue] {
        &self.queues
    }

    /// Returns the room as of its broadcast head, or `None` if it is not cached. A remote room's view may lag slightly.
    pub fn view(&self, room: RoomId) -> Option<View> {
        self.shard(room).lock().get(&room).and_then(|entry| entry.view.as_deref().cloned())
    }

    /// Returns the number of local connections that subscribe to the room.
    pub fn audience(&self, room: RoomId) -> u32 {
        self.shard(room).lock().get(&room).map_or(0, |entry| entry.workers.iter().map(|(_, n)| n).sum())
    }

    /// Unsubscribes a connection that stays open, at once. A removed member needs no such call: the removal event ends its subscriptions.
    pub fn part(&self, room: RoomId, connection: ConnectionId) {
        let mut shard = self.shard(room).lock();
        shard.get_mut(&room).into_iter().for_each(|entry| self.flush_reactions(room, entry));
        self.worker_queue(connection).push(WorkerCommand::Part { connection, room });
    }

    /// Records that `count` of an I/O worker's connections have left the room.
    pub fn unsubscribe(&self, room: RoomId, worker: u16, count: u32) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        if let Some((_, joined)) = entry.workers.iter_mut().find(|(other, _)| *other == worker) {
            *joined = joined.saturating_sub(count);
        }
        entry.workers.retain(|(_, joined)| *joined > 0);
        self.release_if_idle(&mut shard, room);
    }

    /// Broadcasts a room's applied events, in order, to every subscribed I/O worker and node. Events up to the broadcast head are skipped,
    /// so repeating them is harmless. After a gap, the room's local connections are closed, so that they reconnect and resume.
    pub fn broadcast(&self, room: RoomId, events: &[Arc<Event>]) {
        self.broadcast_with_responses(room, events, Vec::new());
    }

    /// Like `broadcast`, but queues the responses first. A worker is woken only when it has both, so the requester gets one write.
    pub fn broadcast_with_responses(&self, room: RoomId, events: &[Arc<Event>], responses: Vec<AddressedResponse>) {
        let mut outgoing = Outgoing::from_responses(responses);
        self.respond_to_nodes(&mut outgoing);
        let mut shard = self.shard(room).lock();
        if let Some(entry) = shard.get_mut(&room) {
            entry.broadcasts += 1;
            entry.removals += events.iter().filter(|event| event.body.removed().is_some()).count() as u64;
            let head = entry.view.as_deref().map_or(0, |view| view.head);
            let fresh: Vec<&Arc<Event>> = events.iter().filter(|event| event.seq > head).collect();
            if let Some(remote) = &entry.remote {
                // A remote subscriber that detects a gap requests the missing events itself.
                remote::send_events((&self.peers, &self.tracer), room, &remote.subscriptions.followers, &fresh);
            }
            entry.log_for_receipts(&fresh);
            if let Some(view) = entry.view.as_deref_mut() {
                let is_contiguous = fresh.first().is_none_or(|event| event.seq == head + 1);
                fresh.iter().for_each(|event| view.apply(event));
                if is_contiguous {
                    // A viewer must not receive any event after the one that closes the room, and gets totals where reactions end.
                    let has_audience = entry.audience.is_some();
                    let ends_reactions = |event: &Event, next: &Event| has_audience && is_reaction(event) && !is_reaction(next);
                    for events in fresh.chunk_by(|event, next| access_after(event).is_none() && !ends_reactions(event, next)) {
                        entry.announce_totals_before(room, events, &mut outgoing);
                        // Defined in `reactions.rs`, but used for all events. It calls `add_batches`.
                        entry.broadcast(room, events, &self.buffered, &mut outgoing);
                        entry.update_audience(room, events, &mut outgoing);
                    }
                    self.schedule_totals(room, entry);
                    self.trace(room, entry, &fresh, &mut outgoing);
                } else {
                    entry.disconnect_all(room, &mut outgoing);
                }
            }
        }
        // Pushed under the lock, so that a concurrent join is queued after these events.
        self.push(outgoing);
    }

    /// Records the broadcast of traced events, and asks the I/O workers to record their writes.
    fn trace(&self, room: RoomId, entry: &Entry, fresh: &[&Arc<Event>], outgoing: &mut Outgoing) {
        let Some(write_trace) = self.tracer.write_trace(fresh.iter().copied()) else { return };
        let nodes: Vec<u64> = entry.remote.iter().flat_map(|remote| &remote.subscriptions.followers).map(|node| node.0).collect();
        fresh.iter().for_each(|event| self.tracer.record_event(event, || Step::Shown { nodes: nodes.clone() }));
        for (worker, _) in &entry.workers {
            outgoing.add(*worker, WorkerCommand::Traced { room, writing: write_trace.clone() });
        }
    }

    pub fn respond(&self, responses: Vec<AddressedResponse>) {
        let mut outgoing = Outgoing::from_responses(responses);
        self.respond_to_nodes(&mut outgoing);
        self.push(outgoing);
    }
    fn respond_to_nodes(&self, outgoing: &mut Outgoing) {
        for (node, outcomes) in std::mem::take(&mut outgoing.nodes) {
            self.peers.send(node, &PeerMessage::Answered { outcomes });
        }
    }
    fn push(&self, outgoing: Outgoing) {
        outgoing.workers.into_iter().for_each(|(worker, commands)| self.queues[usize::from(worker)].push_all(commands));
    }

    /// Sends an ephemeral event to the room's local and remote subscribers.
    pub fn broadcast_ephemeral(&self, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        if let Some(remote) = &entry.remote {
            remote::send_ephemeral(&self.peers, room, &remote.subscriptions.followers, &event, except);
        }
        self.push_ephemeral(entry, room, event, except);
    }
    /// Like `broadcast_ephemeral` for a count of online members or viewers, but adds the peer messages to `batches`.
    pub(crate) fn broadcast_count(&self, room: RoomId, event: ServerEvent, batches: &mut MessageBatches) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        if let Some(remote) = &entry.remote {
            let is_online = matches!(event, ServerEvent::Online(_));
            for node in remote.subscriptions.followers.iter().filter(|node| !is_online || !remote.subscriptions.has_muted(**node)) {
                batches.add(*node, PeerMessage::Told { room, event: event.clone(), except: None });
            }
        }
        self.push_ephemeral(entry, room, event, None);
    }
    pub fn broadcast_ephemeral_locally(&self, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        let mut shard = self.shard(room).lock();
        if let Some(entry) = shard.get_mut(&room) {
            self.push_ephemeral(entry, room, event, except);
        }
    }
    fn push_ephemeral(&self, entry: &mut Entry, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        if let ServerEvent::Read(read) = event {
            return self.push_receipts(entry, room, receipts::for_everyone(read.marks));
        }
        let except = match &event {
            ServerEvent::Signal(signal) if is_for_viewers(signal) && !entry.viewers_get_signals() => Some(ALL_VIEWERS),
            _ => except,
        };
        entry.on_ephemeral();
        entry.audience.iter_mut().for_each(|audience| audience.on_ephemeral(room, &event));
        match (&event, &mut entry.view) {
            // Stored for later subscribers.
            (ServerEvent::Online(online), Some(view)) => view.online = online.count,
            (ServerEvent::Typing(typing), _) => entry.is_typing = typing.count > 0,
            (ServerEvent::Viewers(viewers), _) => {
                entry.viewers = viewers.count;
                entry.audience.iter_mut().for_each(|audience| audience.clear_frames());
            }
            _ => {}
        }
        self.push_to_workers(entry, room, event, except);
    }
    fn push_to_workers(&self, entry: &Entry, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        let event = EncodedEvent::new(event);
        for (worker, _) in &entry.workers {
            self.queues[usize::from(*worker)].push(WorkerCommand::Ephemeral { room, event: event.clone(), except });
        }
    }
}

/// Adds the events to `outgoing` as `WorkerCommand::Batch` for each subscribed I/O worker, which writes them to its sockets.
fn add_batches(room: RoomId, workers: &[(u16, u32)], fresh: &[&Arc<Event>], outgoing: &mut Outgoing) {
    for batch in cut_at_removals(fresh) {
        let encoded: Vec<EncodedEvent> = reaction_buffer::frames(room, batch).into_iter().map(EncodedEvent::new).collect();
        let removed = batch.last().and_then(|event| event.body.removed());
        metrics().broadcast.increment(batch.len() as u64);
        for ((worker, _), events) in workers.iter().zip(std::iter::repeat_n(encoded, workers.len())) {
            outgoing.add(*worker, WorkerCommand::Batch { room, events, removed });
        }
    }
}

/// Splits after each removal, because a user who is removed at seq k must not receive k + 1.
fn cut_at_removals<'a, 'b>(events: &'b [&'a Arc<Event>]) -> impl Iterator<Item = &'b [&'a Arc<Event>]> {
    events.split_inclusive(|event: &&Arc<Event>| event.body.removed().is_some())
}
