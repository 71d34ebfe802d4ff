//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::sync::Arc;
use std::time::Duration;
use cluster::{NodeId, Table};
use schema::{ClientEvent, Cmid, ConnectionId, Event, RoomId, ServerEvent, SlotId, UserId};
use schema::client::{RequestHeader, RoomCommand};
use schema::peer::{Forwarded, PeerMessage, PeerResponse, RoomSnapshot, SessionRoom, SessionSnapshot};
use schema::peer::trace::{Parent, Step, Trace, TraceStep, TraceTarget, TracedMessage};
use schema::wire::Format;
use store::{Journal, Records};
use store::ephemeral::Cache;
use tokio::sync::MutexGuard;
use tokio::time::Instant;
use crate::{ClusterContext, Config, Error, Node, NodeMetrics, PageQuery, View};
use crate::history::{EncodedPage, Reader};
use crate::history::project::Projector;
use crate::peer::{Forwards, PeerTransport, Peers, Pending};
use crate::room::{Core, Members, Request, RoomMessage, State};
use crate::room::reply::Responder;
use crate::room::service::Rooms;
use crate::session::{BackgroundSaves, CacheGeneration, SessionCache};
use crate::session::core::Input;
use crate::session::pending_response::PendingResponse;
use crate::slot::{MembershipChange, Memberships, SlotSet, Tail, TailBudget};
use crate::subscribers::{AddressedResponse, SubscribeRequest, Subscribers};
use crate::subscribers::remote_state::{EventsAction, RemoteSubscriptions, ViewAction};
use crate::trace::{Subject, Tracer, Traces, WriteTrace};
use crate::worker_queue::{Drain, EncodedEvent, WorkerQueue};

pub mod root {
    #[deprecated(note = "use `history`")] pub use crate::history as read;
    #[deprecated(note = "use `worker_queue`")] pub use crate::worker_queue as outlet;
    #[deprecated(note = "use `ClusterContext`")] pub type Among = crate::ClusterContext;
    #[deprecated(note = "use `ConnectRequest`")] pub type Attach = crate::ConnectRequest;
    #[deprecated(note = "use `NodeMetrics`")] pub type Figures = crate::NodeMetrics;
}

pub mod history {
    #[deprecated(note = "use `Confirmation`")] pub use crate::history::Confirmation as Sure;
}

pub mod node {
    #[deprecated(note = "use `ClusterContext`")] pub type Among = crate::node::ClusterContext;
    #[deprecated(note = "use `ConnectRequest`")] pub type Attach = crate::node::ConnectRequest;
    #[deprecated(note = "use `NodeMetrics`")] pub type Figures = crate::node::NodeMetrics;
}

pub mod peer {
    use std::time::Duration;
    use schema::{RoomId, SlotId};
    use schema::peer::PeerResponse;
    use crate::history::{Confirmation, Reader};
    #[deprecated(note = "use `FORWARD_TIMEOUT_MS`")] pub const GIVE_UP_MS: u64 = crate::peer::FORWARD_TIMEOUT_MS;
    #[deprecated(note = "use `HANDOVER_TTL`")] pub const HANDED_FOR: Duration = crate::peer::HANDOVER_TTL;
    #[deprecated(note = "use `serve_handover`")]
    pub fn hand_over(reader: &Reader, slot: SlotId) -> PeerResponse { crate::peer::serve_handover(reader, slot) }
    #[deprecated(note = "use `serve_tail`")]
    pub async fn tail(reader: &Reader, argument_1: (RoomId, u64), table: u64, confirmation: Confirmation) -> PeerResponse {
        crate::peer::serve_tail(reader, argument_1, table, confirmation).await
    }
    #[deprecated(note = "use `TableDiff`")] pub type Turns = crate::peer::TableDiff;
    #[deprecated(note = "use `PeerTransport`")] pub use crate::peer::PeerTransport as Reach;
    #[deprecated(note = "use `RecentMemberships`")] pub type Recent = crate::peer::RecentMemberships;
}

pub mod room {
    #[deprecated(note = "use `facts`")] pub use crate::room::facts as learn;
    #[deprecated(note = "use `load`")] pub use crate::room::load as wake;
    #[deprecated(note = "use `RoomRequest`")] pub type Ask = crate::room::RoomRequest;
}

pub mod room_core {
    #[deprecated(note = "use `RoomRequest`")] pub type Ask = crate::room::core::RoomRequest;
}

pub mod room_facts {
    use schema::RoomId;
    use store::Error;
    use crate::history::Reader;
    use crate::room::{Fact, Need};
    #[deprecated(note = "use `fetch_fact`")]
    pub async fn learn(reader: &Reader, room: RoomId, need: Need) -> Result<Fact, Error> {
        crate::room::facts::fetch_fact(reader, room, need).await
    }
}

pub mod room_load {
    use schema::RoomId;
    use store::Error;
    use crate::history::Reader;
    use crate::room::State;
    #[deprecated(note = "use `load_room`")]
    pub async fn wake(reader: &Reader, room: RoomId) -> Result<Option<State>, Error> { crate::room::load::load_room(reader, room).await }
}

pub mod session {
    #[deprecated(note = "use `pending_response`")] pub use crate::session::pending_response as owed;
    #[deprecated(note = "use `SessionCache`")] pub type Asleep = crate::session::SessionCache;
    #[deprecated(note = "use `BackgroundSaves`")] pub type Ended = crate::session::BackgroundSaves;
    #[deprecated(note = "use `CacheGeneration`")] pub type Heard = crate::session::CacheGeneration;
}

pub mod session_core {
    use crate::error::Refused;
    #[deprecated(note = "use `BEYOND_HEAD`")] pub const BEYOND: Refused = crate::session::core::BEYOND_HEAD;
    #[deprecated(note = "use `DraftState`")] pub type Left = crate::session::core::DraftState;
    #[deprecated(note = "use `SessionRoom`")] pub type OwnRoom = crate::session::core::SessionRoom;
    #[deprecated(note = "use `UserState`")] pub type Personal = crate::session::core::UserState;
}

pub mod session_pending_response {
    #[deprecated(note = "use `PendingResponse`")] pub type Owed = crate::session::pending_response::PendingResponse;
}

pub mod slot {
    #[deprecated(note = "use `LISTED_USERS_MAX`")] pub const NAMED_MAX: usize = crate::slot::LISTED_USERS_MAX;
    #[deprecated(note = "use `TailBudget`")] pub type Above = crate::slot::TailBudget;
    #[deprecated(note = "use `SlotSet`")] pub use crate::slot::SlotSet as Slots;
    #[deprecated(note = "use `MembershipChange`")] pub type Change = crate::slot::MembershipChange;
}

pub mod slot_core {
    #[deprecated(note = "use `TailLimits`")] pub type Bounds = crate::slot::core::TailLimits;
}

pub mod subscribers {
    #[deprecated(note = "use `AddressedResponse`")] pub use crate::subscribers::AddressedResponse as Answered;
    #[deprecated(note = "use `remote_state`")] pub use crate::subscribers::remote_state as far;
    #[deprecated(note = "use `idle`")] pub use crate::subscribers::idle as left;
    #[deprecated(note = "use `SubscribeRequest`")] pub type Follower = crate::subscribers::SubscribeRequest;
}

pub mod subscribers_idle {
    use std::time::Duration;
    #[deprecated(note = "use `IDLE_RETENTION`")] pub const KEPT_FOR: Duration = crate::subscribers::idle::IDLE_RETENTION;
}

pub mod subscribers_remote_state {
    #[deprecated(note = "use `ViewAction`")] pub use crate::subscribers::remote_state::ViewAction as Begun;
    #[deprecated(note = "use `EventsAction`")] pub use crate::subscribers::remote_state::EventsAction as Shown;
    #[deprecated(note = "use `RemoteSubscriptions`")] pub type Far = crate::subscribers::remote_state::RemoteSubscriptions;
}

pub mod trace {
    use schema::peer::trace::Trace;
    use crate::trace::MergedTrace;
    #[deprecated(note = "use `TRACED_USERS_MAX`")] pub const USERS_NAMED: usize = crate::trace::TRACED_USERS_MAX;
    #[deprecated(note = "use `merge`")] pub fn join(traces: &[(u64, Trace)]) -> Option<MergedTrace> { crate::trace::merge(traces) }
    #[deprecated(note = "use `MergedTrace`")] pub type Journey = crate::trace::MergedTrace;
    #[deprecated(note = "use `MergedStep`")] pub type Leg = crate::trace::MergedStep;
    #[deprecated(note = "use `WriteTrace`")] pub type Writing = crate::trace::WriteTrace;
}

pub mod worker_queue {
    #[deprecated(note = "use `WorkerCommand`")] pub use crate::worker_queue::WorkerCommand as Down;
    #[deprecated(note = "use `EncodedEvent`")] pub type Encoded = crate::worker_queue::EncodedEvent;
    #[deprecated(note = "use `WorkerQueue`")] pub type Outlet = crate::worker_queue::WorkerQueue;
}

impl Node {
    #[deprecated(note = "use `spawn_in_cluster`")]
    pub async fn begin_among(
        argument_0: ClusterContext,
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        worker_queues: Vec<WorkerQueue>,
    ) -> Result<Self, Error> {
        Self::spawn_in_cluster(argument_0, config, journal, records, worker_queues).await
    }
    #[deprecated(note = "use `set_trace_parent`")]
    pub fn belongs(&self, user: UserId, order: &RequestHeader, parent: Parent) { self.set_trace_parent(user, order, parent) }
    #[deprecated(note = "peers need no announcement; it does nothing")] pub fn announce_shutdown(&self) {}
    #[deprecated(note = "peers need no announcement; it does nothing")] pub fn end(&self) {}
    #[deprecated(note = "use `node_metrics`")]
    pub async fn figures(&self, names: &[&str]) -> Vec<NodeMetrics> { self.node_metrics(names).await }
    #[deprecated(note = "use `start_tracing`")]
    pub async fn follow(&self, target: TraceTarget, for_s: u32) -> usize { self.start_tracing(target, for_s).await }
    #[deprecated(note = "use `unsubscribe`")]
    pub fn left(&self, room: RoomId, worker: u16, count: u32) { self.unsubscribe(room, worker, count) }
    #[deprecated(note = "use `on_metrics`")]
    pub fn on_figures(&self, read: impl Fn(&[String]) -> Vec<(String, f64)> + Send + Sync + 'static) { self.on_metrics(read) }
    #[deprecated(note = "use `cached_page`")]
    pub fn page_at_hand(&self, user: UserId, query: PageQuery, format: Format) -> Option<EncodedPage> {
        self.cached_page(user, query, format)
    }
    #[deprecated(note = "use `apply_table`")] pub fn placed(&self, previous: &Table) { self.apply_table(previous) }
    #[deprecated(note = "use `handle_client_event`")]
    pub fn say(&self, user: UserId, connection: ConnectionId, event: ClientEvent) { self.handle_client_event(user, connection, event) }
    #[deprecated(note = "use `drain_connections`")] pub fn send_away(&self, drain: Drain) { self.drain_connections(drain) }
    #[deprecated(note = "use `prepare_handover`")]
    pub async fn settle(&self, slot: SlotId) -> Result<(), Error> { self.prepare_handover(slot).await }
    #[deprecated(note = "use `start_in_cluster`")]
    pub async fn start_among(
        cluster: ClusterContext,
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        worker_queues: Vec<WorkerQueue>,
    ) -> Result<Self, Error> {
        Self::start_in_cluster(cluster, config, journal, records, worker_queues).await
    }
    #[deprecated(note = "use `wait_until_serving`")]
    pub async fn until_serving(&self) -> Result<(), Error> { self.wait_until_serving().await }
}

impl View {
    #[deprecated(note = "use `is_still_member`")] pub fn still_has(&self, since: u64) -> bool { self.is_still_member(since) }
}

impl Reader {
    #[deprecated(note = "use `tail_budget`")] pub fn above(&self) -> &Arc<TailBudget> { self.tail_budget() }
    #[deprecated(note = "use `with_peers`")] pub fn among(self, peers: Arc<Peers>) -> Self { self.with_peers(peers) }
    #[deprecated(note = "use `take_handover`")]
    pub fn handed_over(&self, room: RoomId) -> Option<(RoomSnapshot, u64)> { self.take_handover(room) }
    #[deprecated(note = "use `is_room_caught_up`")] pub fn is_shown(&self, room: RoomId) -> bool { self.is_room_caught_up(room) }
    #[deprecated(note = "use `with_page_cache`")]
    pub fn keeping(self, pages_bytes_max: usize, shared: Option<Arc<Cache>>) -> Self { self.with_page_cache(pages_bytes_max, shared) }
    #[deprecated(note = "use `cached_bytes`")] pub fn kept_bytes(&self) -> u64 { self.cached_bytes() }
    #[deprecated(note = "use `cached_page`")]
    pub fn page_at_hand(&self, view: &View, user: UserId, query: PageQuery, format: Format) -> Option<EncodedPage> {
        self.cached_page(view, user, query, format)
    }
    #[deprecated(note = "use `wait_until_served`")]
    pub async fn serves(&self, slot: SlotId, table: u64, timeout: Duration) -> bool { self.wait_until_served(slot, table, timeout).await }
    #[deprecated(note = "use `largest_tail_bytes`")] pub fn tail_bytes_most(&self) -> usize { self.largest_tail_bytes() }
    #[deprecated(note = "use `local_tail`")] pub fn tail_here(&self, room: RoomId) -> Option<Vec<Arc<Event>>> { self.local_tail(room) }
    #[deprecated(note = "use `store_handover`")]
    pub fn take_awake(&self, room: RoomId, state: RoomSnapshot) { self.store_handover(room, state) }
}

impl Projector {
    #[deprecated(note = "use `flush`")] pub async fn carry(&self) -> Result<(), store::Error> { self.flush().await }
    #[deprecated(note = "use `flush_slot`")]
    pub async fn carry_slot(&self, slot: SlotId) -> Result<(), store::Error> { self.flush_slot(slot).await }
}

impl Forwards {
    #[deprecated(note = "use `complete`")] pub fn answered(&self, token: u64) -> Option<Responder> { self.complete(token) }
    #[deprecated(note = "use `handle_moved`")] pub fn moved(&self, token: u64, from: NodeId) { self.handle_moved(token, from) }
    #[deprecated(note = "use `forward`")]
    pub fn take(&self, ctx: &Rooms, room: RoomId, requests: Vec<Request>) { self.forward(ctx, room, requests) }
    #[deprecated(note = "use `mark_for_resend`")]
    pub fn unsaid(&self, filter: impl Fn(NodeId, SlotId) -> bool) { self.mark_for_resend(filter) }
}

impl Peers {
    #[deprecated(note = "use `set_transport`")] pub fn reach_by(&self, transport: Arc<dyn PeerTransport>) { self.set_transport(transport) }
}

impl<A> Pending<A> {
    #[deprecated(note = "use `mark_for_resend`")]
    pub fn again(&mut self, filter: impl Fn(NodeId, SlotId) -> bool) { self.mark_for_resend(filter) }
    #[deprecated(note = "use `complete`")] pub fn answered(&mut self, token: u64) -> Option<A> { self.complete(token) }
    #[deprecated(note = "use `has_unsent`")] pub fn is_any_unsaid(&self) -> bool { self.has_unsent() }
    #[deprecated(note = "use `handle_moved`")] pub fn moved(&mut self, token: u64, from: NodeId) { self.handle_moved(token, from) }
    #[deprecated(note = "use `add`")]
    pub fn take(&mut self, slot: SlotId, argument_2: (UserId, RequestHeader, RoomCommand), responder: A, deadline_ms: u64) {
        self.add(slot, argument_2, responder, deadline_ms)
    }
    #[deprecated(note = "use `mark_unsent`")] pub fn unheard(&mut self, requests: &[Forwarded]) { self.mark_unsent(requests) }
}

impl Core {
    #[deprecated(note = "use `clustered`")] pub fn among_others(self) -> Self { self.clustered() }
    #[deprecated(note = "use `snapshot`")] pub fn going(&self) -> Option<RoomSnapshot> { self.snapshot() }
}

impl Members {
    #[deprecated(note = "use `prune_former_members`")] pub fn forget_gone(&mut self) { self.prune_former_members() }
}

impl RoomMessage {
    #[deprecated(note = "use `into_local_requests`")] pub fn moved(self) -> Vec<Request> { self.into_local_requests() }
}

impl State {
    #[deprecated(note = "use `from_snapshot`")]
    pub fn after(snapshot: RoomSnapshot, tail: &[Arc<Event>], head: u64) -> Option<Self> { Self::from_snapshot(snapshot, tail, head) }
    #[deprecated(note = "use `snapshot_at`")] pub fn at(&self, applied: u64) -> Option<RoomSnapshot> { self.snapshot_at(applied) }
    #[deprecated(note = "use `push_event`")] pub fn take(&mut self, event: Arc<Event>, applied: u64) { self.push_event(event, applied) }
}

impl BackgroundSaves {
    #[deprecated(note = "use `is_empty`")] pub fn are_saved(&self) -> bool { self.is_empty() }
}

impl SessionCache {
    #[deprecated(note = "use `put_handed_over`")]
    pub fn come(&self, sessions: Vec<(UserId, SessionSnapshot)>, grant: u64, generation: CacheGeneration, now: Instant) {
        self.put_handed_over(sessions, grant, generation, now)
    }
    #[deprecated(note = "use `expire`")] pub fn forget(&self, now: Instant) { self.expire(now) }
    #[deprecated(note = "use `set_coverage`")] pub fn hears(&self, is_complete: bool, now: Instant) { self.set_coverage(is_complete, now) }
    #[deprecated(note = "use `drop_stale_updates`")]
    pub fn if_heard(&self, snapshot: SessionSnapshot, generation: CacheGeneration) -> SessionSnapshot {
        self.drop_stale_updates(snapshot, generation)
    }
    #[deprecated(note = "use `take_for_handover`")]
    pub fn leave(&self, filter: impl Fn(UserId) -> bool, grant: u64, bytes_max: usize) -> Vec<(UserId, SessionSnapshot)> {
        self.take_for_handover(filter, grant, bytes_max)
    }
    #[deprecated(note = "use `invalidate_updates`")] pub fn missed(&self) { self.invalidate_updates() }
    #[deprecated(note = "use `generation`")] pub fn now(&self) -> CacheGeneration { self.generation() }
    #[deprecated(note = "use `generation_for`")] pub fn now_of(&self, user: UserId) -> Option<CacheGeneration> { self.generation_for(user) }
    #[deprecated(note = "use `record_notification`")]
    pub fn said(&self, user: UserId, is_mention: bool, now: Instant) { self.record_notification(user, is_mention, now) }
    #[deprecated(note = "use `get`")] pub fn see(&self, user: UserId, grant: u64) -> Option<SessionSnapshot> { self.get(user, grant) }
    #[deprecated(note = "use `finish_retry`")] pub fn wakes(&self, user: UserId) { self.finish_retry(user) }
    #[deprecated(note = "use `start_retry`")] pub fn wakes_soon(&self, user: UserId) -> bool { self.start_retry(user) }
}

impl crate::session::core::Core {
    #[deprecated(note = "use `snapshot`")] pub fn known(&self) -> SessionSnapshot { self.snapshot() }
    #[deprecated(note = "use `missed_joins`")] pub fn untold(&self) -> Vec<Input> { self.missed_joins() }
}

impl Input {
    #[deprecated(note = "use `requester`")] pub fn asked_by(&self) -> Option<(ConnectionId, u32)> { self.requester() }
}

impl PendingResponse {
    #[deprecated(note = "use `complete`")] pub fn paid(self) { self.complete() }
}

impl Memberships {
    #[deprecated(note = "use `matching`")]
    pub fn all(&self, filter: impl Fn(UserId) -> bool) -> Vec<(UserId, MembershipChange)> { self.matching(filter) }
    #[deprecated(note = "use `for_users`")]
    pub fn of(&self, users: impl IntoIterator<Item = UserId>) -> (Vec<Vec<MembershipChange>>, SlotSet) { self.for_users(users) }
    #[deprecated(note = "use `for_users_with_listing`")]
    pub fn of_and_named(&self, users: impl IntoIterator<Item = UserId>) -> (Vec<Vec<MembershipChange>>, SlotSet, Option<Vec<UserId>>) {
        self.for_users_with_listing(users)
    }
}

impl SlotSet {
    #[deprecated(note = "use `contains`")] pub fn has(&self, slot: SlotId) -> bool { self.contains(slot) }
}

impl Tail {
    #[deprecated(note = "use `mark_caught_up`")] pub fn catch_up(&self, grant: u64) { self.mark_caught_up(grant) }
    #[deprecated(note = "use `lock_confirmation`")] pub async fn confirming(&self) -> MutexGuard<'_, ()> { self.lock_confirmation().await }
    #[deprecated(note = "use `record_fence`")]
    pub fn fence(&self, grant: u64, requested_at: Instant) { self.record_fence(grant, requested_at) }
    #[deprecated(note = "use `handover_state`")] pub fn hand_over(&self) -> PeerResponse { self.handover_state() }
    #[deprecated(note = "use `is_superseded`")] pub fn is_outgrown(&self, grant: u64) -> bool { self.is_superseded(grant) }
    #[deprecated(note = "use `cache_head`")]
    pub fn learn(&self, grant: u64, generation: u64, argument_3: (RoomId, u64)) { self.cache_head(grant, generation, argument_3) }
    #[deprecated(note = "use `room_events`")]
    pub fn look(&self, room: RoomId, grant: u64) -> Option<Vec<Arc<Event>>> { self.room_events(room, grant) }
    #[deprecated(note = "use `wait_until_open`")] pub async fn opened(&self, grant: u64) { self.wait_until_open(grant).await }
    #[deprecated(note = "use `mark_superseded`")] pub fn outgrow(&self, grant: u64) { self.mark_superseded(grant) }
    #[deprecated(note = "use `store_handover`")]
    pub fn take_over(&self, block: u64, heads: Vec<(RoomId, u64)>) { self.store_handover(block, heads) }
}

impl TailBudget {
    #[deprecated(note = "use `release`")] pub fn take_off(&self, bytes: usize) { self.release(bytes) }
}

impl Subscribers {
    #[deprecated(note = "use `respond`")] pub fn answer(&self, responses: Vec<AddressedResponse>) { self.respond(responses) }
    #[deprecated(note = "use `retry_subscriptions`")] pub fn ask_again(&self) { self.retry_subscriptions() }
    #[deprecated(note = "use `resubscribe`")]
    pub fn follow_again(&self, reader: &Reader, has_moved: &impl Fn(RoomId) -> bool) { self.resubscribe(reader, has_moved) }
    #[deprecated(note = "use `add_remote_subscriber`")]
    pub async fn followed(&self, reader: &Reader, room: RoomId, subscriber: NodeId, request: SubscribeRequest) -> Result<(), store::Error> {
        self.add_remote_subscriber(reader, room, subscriber, request).await
    }
    #[deprecated(note = "use `handle_subscribed`")]
    pub fn following(&self, reader: &Reader, room: RoomId, owner: NodeId, view: View, request_id: u64) {
        self.handle_subscribed(reader, room, owner, view, request_id)
    }
    #[deprecated(note = "use `remove_node`")] pub fn forget_follower(&self, node: NodeId) { self.remove_node(node) }
    #[deprecated(note = "use `evict_idle`")] pub fn forget_left(&self, now: Instant) { self.evict_idle(now) }
    #[deprecated(note = "use `unsubscribe`")]
    pub fn left(&self, room: RoomId, worker: u16, count: u32) { self.unsubscribe(room, worker, count) }
    #[deprecated(note = "use `missed_events`")]
    pub async fn missed(&self, reader: &Reader, room: RoomId) -> Vec<Arc<Event>> { self.missed_events(reader, room).await }
    #[deprecated(note = "use `handle_no_room`")] pub fn no_room(&self, room: RoomId, owner: NodeId) { self.handle_no_room(room, owner) }
    #[deprecated(note = "use `worker_queue`")]
    pub fn outlet(&self, connection: ConnectionId) -> &WorkerQueue { self.worker_queue(connection) }
    #[deprecated(note = "use `worker_queues`")] pub fn outlets(&self) -> &[WorkerQueue] { self.worker_queues() }
    #[deprecated(note = "use `send_to_node`")]
    pub fn say(&self, node: NodeId, message: &PeerMessage) -> bool { self.send_to_node(node, message) }
    #[deprecated(note = "use `broadcast`")] pub fn show(&self, room: RoomId, events: &[Arc<Event>]) { self.broadcast(room, events) }
    #[deprecated(note = "use `broadcast_with_responses`")]
    pub fn show_answered(&self, room: RoomId, events: &[Arc<Event>], responses: Vec<AddressedResponse>) {
        self.broadcast_with_responses(room, events, responses)
    }
    #[deprecated(note = "use `handle_remote_events`")]
    pub fn shown(&self, room: RoomId, owner: NodeId, events: Vec<Arc<Event>>) { self.handle_remote_events(room, owner, events) }
    #[deprecated(note = "use `broadcast_ephemeral`")]
    pub fn tell(&self, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) { self.broadcast_ephemeral(room, event, except) }
    #[deprecated(note = "use `broadcast_ephemeral_locally`")]
    pub fn tell_here(&self, room: RoomId, event: ServerEvent, except: Option<ConnectionId>) {
        self.broadcast_ephemeral_locally(room, event, except)
    }
    #[deprecated(note = "use `send_room_state`")]
    pub fn tell_state(&self, user: UserId, session_room: &SessionRoom, connection: ConnectionId, removed: Option<u64>) {
        self.send_room_state(user, session_room, connection, removed)
    }
    #[deprecated(note = "use `with_tracer`")] pub fn traced(self, tracer: Tracer) -> Self { self.with_tracer(tracer) }
    #[deprecated(note = "use `tick`")] pub fn turn(&self) { self.tick() }
    #[deprecated(note = "use `remove_remote_subscriber`")]
    pub fn unfollowed(&self, room: RoomId, subscriber: NodeId) { self.remove_remote_subscriber(room, subscriber) }
    #[deprecated(note = "use `subscribed_rooms`")]
    pub fn watched(&self, filter: impl Fn(RoomId) -> bool) -> Vec<RoomId> { self.subscribed_rooms(filter) }
}

impl RemoteSubscriptions {
    #[deprecated(note = "use `pending_subscription`")] pub fn ask_again(&self) -> Option<(NodeId, u64)> { self.pending_subscription() }
    #[deprecated(note = "use `reset`")]
    pub fn begin(&mut self, owner: Option<NodeId>, request_id: u64) -> Option<NodeId> { self.reset(owner, request_id) }
    #[deprecated(note = "use `on_subscribed`")]
    pub fn begun(&mut self, sender: NodeId, local_head: Option<u64>, owner_head: u64, request_id: u64) -> ViewAction {
        self.on_subscribed(sender, local_head, owner_head, request_id)
    }
    #[deprecated(note = "use `subscribe`")]
    pub fn follow(&mut self, owner: NodeId, request_id: u64) -> Option<u64> { self.subscribe(owner, request_id) }
    #[deprecated(note = "use `owner`")] pub fn following(&self) -> Option<NodeId> { self.owner() }
    #[deprecated(note = "use `is_subscribed_to`")] pub fn is_followed_from(&self, owner: NodeId) -> bool { self.is_subscribed_to(owner) }
    #[deprecated(note = "use `on_no_room`")] pub fn no_room(&mut self, sender: NodeId) -> bool { self.on_no_room(sender) }
    #[deprecated(note = "use `on_events`")]
    pub fn shown(&mut self, sender: NodeId, local_head: Option<u64>, first: Option<u64>, request_id: u64) -> EventsAction {
        self.on_events(sender, local_head, first, request_id)
    }
}

impl Tracer {
    #[deprecated(note = "use `set_parent`")]
    pub fn belongs(&self, user: UserId, header: &RequestHeader, parent: Parent) { self.set_parent(user, header, parent) }
    #[deprecated(note = "use `record_event`")]
    pub fn event(&self, event: &Event, step: impl FnOnce() -> Step) { self.record_event(event, step) }
    #[deprecated(note = "use `start_tracing`")]
    pub fn follow(&self, target: TraceTarget, duration_s: u32) { self.start_tracing(target, duration_s) }
    #[deprecated(note = "use `record_step`")] pub fn note(&self, cmid: Cmid, step: Step) { self.record_step(cmid, step) }
    #[deprecated(note = "use `record_read`")]
    pub fn read(&self, room: RoomId, user: UserId, upto: u64) { self.record_read(room, user, upto) }
    #[deprecated(note = "use `record_received`")]
    pub fn received(&self, user: UserId, header: &RequestHeader) { self.record_received(user, header) }
    #[deprecated(note = "use `on_remote_events`")]
    pub fn shown(&self, events: &[Event], traced: &[TracedMessage]) { self.on_remote_events(events, traced) }
    #[deprecated(note = "use `take_for_export`")]
    pub fn take(&self, before_us: u64, max: usize) -> Vec<Trace> { self.take_for_export(before_us, max) }
    #[deprecated(note = "use `record_forwarded`")]
    pub fn taken(&self, from: u64, user: UserId, header: &RequestHeader, traced: &[TracedMessage]) {
        self.record_forwarded(from, user, header, traced)
    }
    #[deprecated(note = "use `flags_for`")]
    pub fn tell(&self, cmids: impl Iterator<Item = Cmid>) -> Vec<TracedMessage> { self.flags_for(cmids) }
    #[deprecated(note = "use `write_trace`")]
    pub fn writing<'a>(self: &Arc<Self>, events: impl Iterator<Item = &'a Arc<Event>>) -> Option<WriteTrace> { self.write_trace(events) }
}

impl Traces {
    #[deprecated(note = "use `force`")] pub fn choose(&mut self, subject: Subject, parent: Option<Parent>) { self.force(subject, parent) }
    #[deprecated(note = "use `flag`")] pub fn followed(&self, cmid: Cmid) -> Option<TracedMessage> { self.flag(cmid) }
    #[deprecated(note = "use `has_forced`")] pub fn has_chosen(&self) -> bool { self.has_forced() }
    #[deprecated(note = "use `is_forced`")] pub fn is_chosen(&self, cmid: Cmid) -> bool { self.is_forced(cmid) }
    #[deprecated(note = "use `is_targeted`")]
    pub fn is_wanted(&mut self, subject: &Subject, now_us: u64) -> bool { self.is_targeted(subject, now_us) }
    #[deprecated(note = "use `count`")] pub fn kept(&self) -> usize { self.count() }
    #[deprecated(note = "use `record`")]
    pub fn note(&mut self, subject: Subject, seq: Option<u64>, recorded: TraceStep) { self.record(subject, seq, recorded) }
    #[deprecated(note = "use `record_if_present`")]
    pub fn note_known(&mut self, cmid: Cmid, recorded: TraceStep) { self.record_if_present(cmid, recorded) }
    #[deprecated(note = "use `record_read`")]
    pub fn read(&mut self, room: RoomId, user: UserId, upto: u64, at_us: u64) { self.record_read(room, user, upto, at_us) }
    #[deprecated(note = "use `take_for_export`")]
    pub fn take(&mut self, before_us: u64, max: usize) -> Vec<Trace> { self.take_for_export(before_us, max) }
    #[deprecated(note = "use `add_target`")]
    pub fn want(&mut self, target: TraceTarget, until_us: u64) { self.add_target(target, until_us) }
}

impl WriteTrace {
    #[deprecated(note = "use `record_write`")]
    pub fn written(&self, worker: u16, connections: u32, waiting: u32, users: Vec<UserId>) {
        self.record_write(worker, connections, waiting, users)
    }
}

impl EncodedEvent {
    #[deprecated(note = "use `split`")] pub fn apart(&self) -> &[EncodedEvent] { self.split() }
}
