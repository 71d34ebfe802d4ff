//! Tracks which I/O workers and remote nodes subscribe to each room, and the head up to which the room has been broadcast.
//!
//! A room's entry and the worker queues are updated under one lock, so a connection that joins at head h receives exactly the events after
//! h. For a remote room, this node subscribes at the owner (`remote.rs`) and rebroadcasts what it receives.
//!
//! A room has one entry, whatever its size. It lives while the room has local or remote subscribers, and a while longer (`idle.rs`).

mod audience;
mod broadcast;
mod deferred;
mod denials;
pub mod idle;
mod join;
mod loads;
mod member_runs;
mod muting;
mod own_state;
mod prefetch;
mod pressure;
mod reaction_buffer;
mod reactions;
mod receipt_log;
mod receipt_positions;
mod receipts;
mod remote;
pub(crate) mod remote_state;
mod renewal;
mod replay;
mod resubscribe;
mod revalidation;
mod sent_state;
mod shared_joins;
mod snapshot;
mod subscribe;
mod summary;
mod totals;
mod window;

use std::num::Wrapping;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize};

use cluster::{Kind, NodeId, slot_of};
use parking_lot::Mutex;
use schema::hash::FastMap;
use schema::peer::{Outcome, PeerMessage, UserFilter};
use schema::viewer::{ALL_VIEWERS, is_for_viewers};
use schema::{CloseCode, ConnectionId, RoomId, ServerEvent, SlotId};
use smallvec::SmallVec;
use store::locks::{NodeMutex, Sharded, shard_of};

use crate::delivery::member_run::Change;
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand, WorkerQueue};
use crate::history::View;
use crate::routing::reconciler::Deadline;
use crate::routing::{MessageBatches, Peers};
use crate::telemetry::metrics::metrics;
use crate::telemetry::trace::Tracer;
use audience::Audience;
pub(super) use audience::NodeInfo;
use broadcast::Outgoing;
pub(crate) use deferred::{DeferredJoins, DeferredRoom, WaitingConnection};
use idle::IdleRooms;
pub(crate) use own_state::{Fetch, Scope};
pub(crate) use prefetch::{JoinAttempt, Omission, PreparedJoins};
pub(crate) use pressure::{PRESSURE_NOTICE, Pressure};
use reactions::{BufferTotals, Held};
pub(super) use receipt_log::LARGE_MESSAGES_MAX;
use receipts::Receipts;
use remote::RemoteEntry;
pub use remote::SubscribeRequest;
pub(crate) use replay::ReplayBudget;
pub(crate) use resubscribe::Resubscription;
use sent_state::SentState;
use shared_joins::SharedJoins;
pub use subscribe::ViewerRequest;

/// Until `with_slots` sets the ring's count.
const DEFAULT_SLOTS: u16 = 64;
/// A node of a large cluster owns only a few slots, whose rooms would otherwise share as few locks.
const SHARDS_PER_SLOT: usize = 8;

/// Entries are boxed, because the many small tables have many empty buckets.
type Shard = FastMap<RoomId, Box<Entry>>;
/// Only compared for equality, across the duration of a join.
type Counter = Wrapping<u32>;

pub struct Subscribers {
    queues: Vec<WorkerQueue>,
    peers: Arc<Peers>,
    shared_joins: Arc<SharedJoins>,
    /// Numbers the subscription requests to room owners.
    last_request_id: AtomicU64,
    pub tracer: Arc<Tracer>,
    /// By slot and then by room, so that a move or a takeover visits only its own rooms.
    shards: Vec<Mutex<Shard>>,
    /// By shard. Locked after the shard.
    deadlines: Vec<Mutex<Deadline>>,
    buffered: Arc<BufferTotals>,
    idle: IdleRooms,
    /// Counts the calls of `drop_quiet_receipt_logs`.
    receipt_sweeps: AtomicUsize,
    /// The rooms whose requests did not fit in a burst.
    postponed: NodeMutex<Vec<RoomId>>,
    /// The remote rooms that have got a probe in the current second (`muting.rs`).
    probed_rooms: NodeMutex<Vec<RoomId>>,
    pub(crate) pressure: Pressure,
    pub(crate) deferred: NodeMutex<DeferredJoins>,
    /// By connection.
    sent_states: Sharded<SentState>,
}

/// A response, addressed to a local connection or to the node that forwarded the request.
#[derive(Debug)]
pub enum AddressedResponse {
    Connection(ConnectionId, ServerEvent),
    Node(NodeId, u64, Outcome),
}

/// Every node with a connected member holds one, so whatever few rooms or only their owners need is boxed.
#[derive(Default)]
struct Entry {
    view: Option<View>,
    /// Counts broadcasts, and online counts from the owner. A view that was loaded while this changed must be reloaded.
    broadcasts: Counter,
    /// Counts member removals. A membership check that was made while this changed must be repeated.
    removals: Counter,
    /// Connections per I/O worker: the `Join`s pushed, minus the departures that the worker has reported.
    workers: SmallVec<(u16, u32), 2>,
    /// The users who have joined since `workers` was last empty.
    members: UserFilter,
    pending_joins: u32,
    /// Whether the last typing event sent to local connections listed any typists.
    is_typing: bool,
    /// Whether the entry is queued in `Subscribers::idle`.
    is_retained: bool,
    /// Counts the latest `member` events, as long as they follow each other closely.
    member_streak: u8,
    /// Set in a large room whose deletion was broadcast. The removal of all its members follows.
    is_deleted: bool,
    /// Events that are applied to the view but not sent to local connections yet.
    held: Option<Box<Held>>,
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
        self.flush_held(room, outgoing);
        for (worker, _) in &self.workers {
            outgoing.add(*worker, WorkerCommand::CloseSubscribers { room, code: CloseCode::Drain });
        }
        self.removals += 1;
        (self.view, self.receipts) = (None, None);
        self.audience.iter_mut().for_each(|audience| audience.reset());
        self.wake_joins();
    }
    fn is_idle(&self) -> bool {
        self.workers.is_empty()
            && self.pending_joins == 0
            && self.remote.as_ref().is_none_or(|remote| remote.subscriptions.followers().is_empty())
    }
}

/// The indexes of a slot's shards.
fn shards_of(slot: SlotId) -> Range<usize> {
    let first = usize::from(slot.0) * SHARDS_PER_SLOT;
    first..first + SHARDS_PER_SLOT
}

impl Subscribers {
    pub fn new(queues: Vec<WorkerQueue>, peers: Arc<Peers>) -> Self {
        Self {
            queues,
            shared_joins: Arc::new(SharedJoins::new(peers.clone())),
            peers,
            last_request_id: AtomicU64::new(0),
            tracer: Arc::default(),
            shards: Vec::new(),
            deadlines: Vec::new(),
            buffered: Arc::default(),
            idle: IdleRooms::default(),
            receipt_sweeps: AtomicUsize::new(0),
            postponed: NodeMutex::default(),
            probed_rooms: NodeMutex::default(),
            pressure: Pressure::default(),
            deferred: NodeMutex::default(),
            sent_states: Sharded::default(),
        }
        .with_slots(DEFAULT_SLOTS)
    }
    pub(crate) fn with_slots(mut self, slots: u16) -> Self {
        self.shards.resize_with(usize::from(slots) * SHARDS_PER_SLOT, Mutex::default);
        self.deadlines.resize_with(self.shards.len(), Mutex::default);
        self
    }
    pub(crate) fn with_tracer(self, tracer: Tracer) -> Self {
        Self { tracer: Arc::new(tracer), ..self }
    }

    fn shard_index(&self, room: RoomId) -> usize {
        let slot = slot_of(Kind::Room, room.as_bytes(), (self.shards.len() / SHARDS_PER_SLOT) as u16);
        shards_of(slot).start + shard_of(room.as_bytes()) % SHARDS_PER_SLOT
    }
    fn shard(&self, room: RoomId) -> &Mutex<Shard> {
        &self.shards[self.shard_index(room)]
    }

    pub fn worker_queue(&self, connection: ConnectionId) -> &WorkerQueue {
        &self.queues[usize::from(connection.worker)]
    }
    /// Sends an event to a local or remote connection.
    pub fn send(&self, connection: ConnectionId, event: ServerEvent) {
        match self.peers.remote_connection(connection) {
            None => self.send_locally(connection, event),
            Some((node, connection)) => _ = self.peers.send(node, &PeerMessage::Send { connection, event }),
        }
    }
    /// Like `send`, for a response that nobody waits for. To another node it travels with the next batch.
    pub(crate) fn respond_soon(&self, connection: ConnectionId, event: ServerEvent) {
        match self.peers.remote_connection(connection) {
            None => self.send_locally(connection, event),
            Some((node, connection)) => self.peers.respond_soon(node, connection, event),
        }
    }
    pub fn close(&self, connection: ConnectionId, code: CloseCode) {
        self.worker_queue(connection).push(WorkerCommand::Close { connection, code });
    }
    pub fn send_to_node(&self, node: NodeId, message: &PeerMessage) -> bool {
        self.peers.send(node, message)
    }
    pub(crate) fn worker_queues(&self) -> &[WorkerQueue] {
        &self.queues
    }

    /// Returns the room as of its broadcast head, or `None` if it is not cached. A remote room's view may lag slightly.
    pub fn view(&self, room: RoomId) -> Option<View> {
        self.shard(room).lock().get(&room).and_then(|entry| entry.view.clone())
    }

    /// The room's broadcast head, if the room is cached.
    pub(crate) fn head(&self, room: RoomId) -> Option<u64> {
        self.shard(room).lock().get(&room)?.head()
    }

    /// Returns the number of local connections that subscribe to the room.
    pub fn audience(&self, room: RoomId) -> u32 {
        self.shard(room).lock().get(&room).map_or(0, |entry| entry.workers.iter().map(|(_, n)| n).sum())
    }

    /// Unsubscribes a connection that stays open, at once. A removed member needs no such call: the removal event ends its subscriptions.
    pub fn part(&self, room: RoomId, connection: ConnectionId) {
        let mut shard = self.shard(room).lock();
        shard.get_mut(&room).into_iter().for_each(|entry| self.flush_held(room, entry));
        self.worker_queue(connection).push(WorkerCommand::Leave { connection, room });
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

    /// Sends an ephemeral event to the room's local and remote subscribers.
    pub(crate) fn broadcast_ephemeral(&self, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        if let Some(remote) = &entry.remote {
            remote::send_ephemeral(&self.peers, room, &remote.subscriptions, &event, except);
        }
        self.push_ephemeral(entry, room, event, except);
    }
    /// Like `broadcast_ephemeral` for a count of online members or viewers, but adds the peer messages to `batches`.
    pub(crate) fn broadcast_count(&self, room: RoomId, event: ServerEvent, batches: &mut MessageBatches) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        if let Some(remote) = &entry.remote {
            let is_online = matches!(event, ServerEvent::Online(_));
            for node in remote.subscriptions.followers().iter().filter(|node| !is_online || !remote.subscriptions.has_muted(**node)) {
                batches.add(*node, PeerMessage::Ephemeral { room, event: event.clone(), except: None });
            }
        }
        self.push_ephemeral(entry, room, event, None);
    }
    pub(crate) fn broadcast_ephemeral_locally(&self, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        let mut shard = self.shard(room).lock();
        if let Some(entry) = shard.get_mut(&room) {
            self.push_ephemeral(entry, room, event, except);
        }
    }
    fn push_ephemeral(&self, entry: &mut Entry, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        // Only counts may still reach a member whose removal is held.
        if entry.held_change() == Some(Change::Removal) && !matches!(event, ServerEvent::Online(_) | ServerEvent::Viewers(_)) {
            self.flush_held(room, entry);
        }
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
        let event = EncodedEvent::new(event);
        if matches!(event.event(), ServerEvent::Typing(_)) {
            self.record_signal(room, entry, &event);
        }
        self.push_to_workers(entry, room, &event, except);
    }
    fn push_to_workers(&self, entry: &Entry, room: RoomId, event: &EncodedEvent, except: Option<ConnectionId>) {
        for (worker, _) in &entry.workers {
            self.queues[usize::from(*worker)].push(WorkerCommand::Ephemeral { room, event: event.clone(), except });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Both limits are size classes of the allocator.
    #[test]
    fn subscription_to_a_remote_room_stays_small() {
        assert!(size_of::<Entry>() <= 192, "an entry takes {} bytes", size_of::<Entry>());
        assert!(size_of::<RemoteEntry>() <= 80, "a remote entry takes {} bytes", size_of::<RemoteEntry>());
    }
}
