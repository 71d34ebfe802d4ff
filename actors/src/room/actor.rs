//! The I/O layer of a room: loads the core, feeds it requests and facts, and performs its effects.

use std::sync::{Arc, Weak};
use std::time::Duration;

use ractor::{Actor, ActorCell, ActorId, ActorProcessingErr, ActorRef, SpawnErr};
use schema::access::ViewerBudget;
use schema::client::{RequestHeader, RoomCommand};
use schema::hash::FastMap;
use schema::peer::trace::Step;
use schema::{ErrorCode, Event, RoomId, UserId};
use smallvec::SmallVec;
use store::code_of;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::core::{Core, Effect, Fact, Input, Need, RoomRequest};
use super::handle::{Envelope, RoomHandle};
use super::memory::{IDLE_MIN, RoomUsage};
use super::policy::ReviewContext;
use super::{facts, load};
use crate::history::Reader;
use crate::journal::Submitter;
use crate::limits::RETRY_MS;
use crate::restrictions::Load;
use crate::room::Rooms;
use crate::room::reply::Responder;
use crate::routing::HANDOVER_TTL;
use crate::routing::directory::Mailbox;
use crate::telemetry::metrics::metrics;

pub enum RoomMessage {
    /// New requests, in arrival order.
    Requests(Vec<Request>),
    /// From the slot actor: the room's oldest admitted events are now in the journal.
    Applied(Vec<Arc<Event>>),
    /// The result of a fact lookup for the request with this token.
    Fetched { token: u64, fact: Result<Fact, ErrorCode> },
    /// The slot stopped: the room rejects its pending requests with this code and stops. In a cluster the slot sends `Moved` instead,
    /// unless the store is read-only.
    Dropped(ErrorCode),
    /// The room moved to another node or activation, which takes over the uncommitted requests.
    Moved,
    /// Stops the actor. The last message after `Moved`.
    End,
    /// Periodic. Applies the memory budget, and starts passivation if the room has been idle for `room_idle`.
    Tick,
    /// Passivates the actor if it is still idle.
    Passivate,
}

impl RoomMessage {
    /// Rejects the requests in a message that no room will handle.
    pub fn refuse(self, code: ErrorCode) {
        if let Self::Requests(requests) = self {
            requests.into_iter().for_each(|request| request.responder.refuse(code, code.is_temporary().then_some(RETRY_MS)));
        }
    }

    /// For a room that has moved: returns the requests of local users for rerouting, and responds `Moved` to forwarded ones.
    pub(crate) fn into_local_requests(self) -> Vec<Request> {
        let Self::Requests(requests) = self else { return Vec::new() };
        let keep_local = |Request { user, header, command, responder }| {
            responder.keep_if_local().map(|responder| Request { user, header, command, responder })
        };
        requests.into_iter().filter_map(keep_local).collect()
    }
}

/// A user's room request, with its responder.
pub struct Request {
    pub user: UserId,
    /// The request's header: its ID, its room and its deduplication fields.
    pub header: RequestHeader,
    /// The action to perform.
    pub command: RoomCommand,
    /// Sends the response, and holds the admission permit until then.
    pub responder: Responder,
}

struct PendingRequest {
    responder: Responder,
    /// A copy to resend to the room's next owner. `None` on a standalone node, and for a forwarded request, whose entry node has one.
    resend: Option<Box<(UserId, RequestHeader, RoomCommand)>>,
}

impl PendingRequest {
    fn into_resend(self) -> Option<Request> {
        let responder = self.responder.keep_if_local()?;
        let (user, header, command) = *self.resend?;
        Some(Request { user, header, command, responder })
    }
}

pub(crate) struct RoomActor;

pub struct State {
    ctx: Arc<Rooms>,
    id: ActorId,
    room: RoomId,
    activation: u16,
    slot: Weak<dyn Submitter>,
    /// `None` until the room has loaded.
    core: Option<Core>,
    pending: FastMap<u64, PendingRequest>,
    /// The slot's tenure before the room was loaded.
    tenure: Option<u64>,
    has_moved: bool,
    has_passivated: bool,
    /// The actor was told to stop, and handles no further message.
    is_stopping: bool,
    /// A message has panicked on another thread.
    pub(super) is_broken: bool,
    next_token: u64,
    activated_at: Instant,
    last_used: Instant,
    usage: RoomUsage,
}

/// What the actor's task owns. However that ends, the state is dropped with it, which responds to the pending requests.
pub struct Running {
    handle: RoomHandle,
    /// The state, until the room has loaded.
    loading: Option<Box<State>>,
}

impl Drop for Running {
    fn drop(&mut self) {
        let state = self.handle.lock().take();
        drop(state);
    }
}

/// A room without members and events: its task, mailbox, timer and state.
const ACTOR_BYTES: usize = 5 << 10;
const LOAD_RETRIES_MAX: usize = 5;
const LOAD_RETRY_DELAY: Duration = Duration::from_millis(100);

impl RoomActor {
    pub(crate) async fn start(
        ctx: Arc<Rooms>,
        room: RoomId,
        activation: u16,
        slot: Weak<dyn Submitter>,
        supervisor: ActorCell,
    ) -> Result<RoomHandle, SpawnErr> {
        let (sender, mut handle) = oneshot::channel();
        Actor::spawn_linked(None, Self, (ctx, room, activation, slot, sender), supervisor).await?;
        Ok(handle.try_recv().expect("`pre_start` has sent the handle"))
    }
}

impl Actor for RoomActor {
    type Msg = Envelope;
    type State = Running;
    type Arguments = (Arc<Rooms>, RoomId, u16, Weak<dyn Submitter>, oneshot::Sender<RoomHandle>);

    async fn pre_start(
        &self,
        myself: ActorRef<Envelope>,
        (ctx, room, activation, slot, started): Self::Arguments,
    ) -> Result<Running, ActorProcessingErr> {
        let handle = RoomHandle::new(myself.clone());
        let _ = started.send(handle.clone());
        let tick_interval = (ctx.env.config.room_idle / 4).max(Duration::from_millis(50));
        crate::tick::send_to(myself, tick_interval, || Envelope::Unordered(RoomMessage::Tick));
        let pending = FastMap::default();
        let last_used = Instant::now();
        let usage = ctx.memory.usage();
        let state = State {
            ctx,
            id: handle.id(),
            room,
            activation,
            slot,
            core: None,
            pending,
            tenure: None,
            has_moved: false,
            has_passivated: false,
            is_stopping: false,
            is_broken: false,
            next_token: 1,
            activated_at: last_used,
            last_used,
            usage,
        };
        Ok(Running { handle, loading: Some(Box::new(state)) })
    }

    async fn post_start(&self, _: ActorRef<Envelope>, running: &mut Running) -> Result<(), ActorProcessingErr> {
        let mut state = running.loading.take().expect("an actor starts once");
        state.load().await?;
        *running.handle.lock() = Some(*state);
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<Envelope>, running: &mut Running) -> Result<(), ActorProcessingErr> {
        let mut state = running.handle.lock();
        let Some(state) = state.as_mut() else { return Ok(()) };
        state.is_stopping = true;
        let Some(core) = state.core.take() else { return Ok(()) };
        // The slot starts the room's next actor only after this has returned.
        if let Some(tenure) = state.tenure.filter(|_| state.has_passivated) {
            state.ctx.memory.dormant.put(state.room, tenure, core.into_state());
        }
        metrics().rooms_active.decrement(1.0);
        Ok(())
    }

    async fn handle(&self, myself: ActorRef<Envelope>, envelope: Envelope, running: &mut Running) -> Result<(), ActorProcessingErr> {
        let (mut state, message) = running.handle.open(envelope);
        let state = state.as_mut().filter(|state| !state.is_broken).ok_or("the room panicked while it handled a message")?;
        // Stays set after a panic, so that no caller uses the state before the actor has ended.
        state.is_broken = true;
        state.handle(&myself, message);
        state.is_broken = false;
        Ok(())
    }
}

impl State {
    /// Whether a message may be handled outside the actor's task.
    pub(super) fn is_serving(&self) -> bool {
        !self.has_moved && !self.is_stopping && !self.is_broken
    }

    async fn load(&mut self) -> Result<(), ActorProcessingErr> {
        let ticket = self.ctx.reader.ticket(self.room);
        self.tenure = ticket.map(|ticket| ticket.tenure);
        let mut tries = 0;
        let loaded = loop {
            if let Some(dormant) = self.ctx.memory.dormant.take(self.room, ticket) {
                break Some(dormant);
            }
            match load::load_room(&self.ctx.reader, &*self.ctx.env.records, self.room).await {
                Ok(loaded) => break loaded,
                Err(error) if tries >= LOAD_RETRIES_MAX => {
                    self.ctx.reader.report_damage(self.room, &error);
                    return Err(format!("failed to load room {}: {error}", self.room).into());
                }
                Err(_) => tries += 1,
            }
            tokio::time::sleep(LOAD_RETRY_DELAY).await;
        };
        let Some(loaded) = loaded else {
            // The slot is about to send `Moved`. Until then the room makes no decisions.
            self.has_moved = true;
            return Ok(());
        };
        if loaded.head > 0 {
            self.ctx.reader.remember_members(self.room, ticket, loaded.members.iter());
        }
        let core = Core::new(self.room, loaded);
        self.core = Some(if self.ctx.env.peers.is_clustered() { core.clustered() } else { core });
        self.usage.set(self.memory_bytes());
        metrics().rooms_active.increment(1.0);
        Ok(())
    }

    pub(super) fn handle(&mut self, myself: &ActorRef<Envelope>, message: RoomMessage) {
        match message {
            RoomMessage::Requests(_) if self.has_moved => self.ctx.route_requests(self.room, message.into_local_requests()),
            RoomMessage::End => self.stop(myself),
            _ if self.has_moved => {}
            RoomMessage::Requests(requests) => {
                self.last_used = Instant::now();
                let inputs: SmallVec<RoomRequest, 1> = requests.into_iter().map(|request| self.register(request)).collect();
                self.step(myself, inputs.into_iter().map(Input::Request));
                self.usage.set_roughly(self.memory_bytes());
            }
            RoomMessage::Applied(events) => self.step(myself, [Input::Applied(events)]),
            RoomMessage::Fetched { token, fact: Ok(fact) } => self.step(myself, [Input::Fetched { token, fact }]),
            RoomMessage::Fetched { token, fact: Err(code) } => self.step(myself, [Input::FetchFailed { token, code }]),
            RoomMessage::Dropped(code) => {
                self.pending.drain().for_each(|(_, request)| request.responder.refuse(code, Some(RETRY_MS)));
                self.stop(myself);
            }
            RoomMessage::Moved => {
                self.hand_over();
                self.has_moved = true;
                // Tokens give the arrival order.
                let mut pending: Vec<(u64, PendingRequest)> = self.pending.drain().collect();
                pending.sort_unstable_by_key(|(token, _)| *token);
                let resends = pending.into_iter().filter_map(|(_, request)| request.into_resend()).collect();
                self.ctx.route_requests(self.room, resends);
            }
            RoomMessage::Tick => self.tick(),
            RoomMessage::Passivate => {
                let idle = self.core.as_ref().is_some_and(Core::is_idle);
                if self.ctx.directory.finish_passivation(self.room, idle) {
                    self.has_passivated = true;
                    self.stop(myself);
                }
            }
        }
    }

    fn stop(&mut self, myself: &ActorRef<Envelope>) {
        self.is_stopping = true;
        myself.stop(None);
    }

    fn tick(&mut self) {
        let Some(core) = &mut self.core else { return };
        let mut idle_max = self.ctx.env.config.room_idle;
        if let Some(age) = self.ctx.memory.age_limit() {
            core.evict_before(self.ctx.env.clock.wall_ms().saturating_sub(age.as_millis() as u64));
            idle_max = idle_max.min(age.max(IDLE_MIN));
        }
        if core.is_idle() && self.last_used.elapsed() >= idle_max {
            self.ctx.directory.start_passivation(self.room, RoomMessage::Passivate);
        }
        self.usage.set(self.memory_bytes());
    }

    fn memory_bytes(&self) -> u64 {
        (ACTOR_BYTES + self.core.as_ref().map_or(0, |core| core.state().memory_bytes())) as u64
    }

    fn register(&mut self, request: Request) -> RoomRequest {
        let Request { user, header, command, responder } = request;
        let token = self.next_token;
        self.next_token += 1;
        let resend = (self.ctx.env.peers.is_clustered() && responder.is_local()).then(|| Box::new((user, header, command.clone())));
        self.pending.insert(token, PendingRequest { responder, resend });
        RoomRequest { token, user, header, command }
    }

    /// Sends a snapshot of a recently used room to its new owner, ahead of the pending requests.
    fn hand_over(&self) {
        let ctx = &self.ctx;
        let room = self.room;
        let Some(owner) = ctx.reader.owner(room).filter(|_| self.last_used.elapsed() < HANDOVER_TTL) else { return };
        if let Some(state) = self.core.as_ref().and_then(Core::snapshot) {
            ctx.env.peers.send_room_snapshot(owner, room, state);
        }
    }

    /// Runs the inputs through the core and batches the effects: admitted events to the slot, responses and events to the I/O workers.
    fn step(&mut self, myself: &ActorRef<Envelope>, inputs: impl IntoIterator<Item = Input>) {
        debug_assert!(!self.has_moved, "a room that was handed over makes no decisions");
        let mut effects = Vec::new();
        let mut admitted = Vec::new();
        let mut responses = Vec::new();
        let mut direct_responses = Vec::new();
        let core = self.core.as_mut().expect("a room handles no message before it has loaded");
        core.set_feature_level(self.ctx.env.ring.feature_level());
        let wall_ms = self.ctx.env.clock.wall_ms();
        let is_clock_behind = core.state().is_far_ahead(wall_ms) && !self.ctx.env.clock.may_rewind();
        let now_ms = if is_clock_behind { core.state().at } else { wall_ms };
        let policy = self.ctx.policy.get().and_then(Weak::upgrade);
        let source = self.ctx.reader.restrictions.get();
        let mut spawn = |load: Load, token: u64| spawn_load(load, token, myself);
        let budget = |seq: u64| budget_at(&self.ctx.reader, self.room, seq);
        let uptime_us = self.activated_at.elapsed().as_micros() as u64;
        let mut context =
            ReviewContext { source: source.as_deref(), policy: policy.as_deref(), budget: &budget, uptime_us, spawn_load: &mut spawn };
        inputs.into_iter().for_each(|input| core.handle_gated(input, now_ms, &mut context, &mut effects));
        let join_markers = core.take_join_markers();
        // Sent ahead of the join, so that the member's devices never see the history as unread.
        self.ctx.sessions.send_join_markers(self.room, &join_markers);
        for effect in effects {
            match effect {
                Effect::Fetch { token, need } => self.fetch_fact(myself, token, need),
                Effect::Submit(event) => {
                    self.ctx.subscribers.tracer.record_event(&event, || Step::Admitted {});
                    admitted.push(event);
                }
                Effect::Respond { token, outcome } => {
                    if matches!(outcome, super::Outcome::Refused(_)) {
                        metrics().refused.increment(1);
                    }
                    debug_assert!(self.pending.contains_key(&token), "a request gets a second response");
                    match self.pending.remove(&token).map(|request| request.responder) {
                        Some(responder) if responder.is_ordered_with_events() => responses.extend(responder.into_response(outcome)),
                        Some(responder) => direct_responses.push((responder, outcome)),
                        None => {}
                    }
                }
                Effect::Broadcast(events) => self.ctx.publish_with_responses(self.room, &events, std::mem::take(&mut responses)),
            }
        }
        // A session saves only the markers of rooms that it has.
        self.ctx.sessions.send_join_markers(self.room, &join_markers);
        debug_assert!(self.pending.is_empty() || !self.core.as_ref().is_some_and(Core::is_idle), "a request gets no response");
        self.ctx.subscribers.respond(responses);
        // These callers may read the room immediately, so they get their responses only after the broadcast.
        direct_responses.into_iter().for_each(|(responder, outcome)| drop(responder.into_response(outcome)));
        if !admitted.is_empty()
            && let Some(slot) = self.slot.upgrade()
        {
            metrics().admitted.increment(admitted.len() as u64);
            slot.submit(self.activation, self.id, self.room, admitted);
        }
    }

    fn fetch_fact(&self, myself: &ActorRef<Envelope>, token: u64, need: Need) {
        let ctx = self.ctx.clone();
        let room = self.room;
        let myself = myself.clone();
        tokio::spawn(async move {
            let fact = facts::fetch_fact(&ctx.reader, &*ctx.env.records, room, need).await.map_err(code_of);
            let _ = myself.cast(Envelope::Unordered(RoomMessage::Fetched { token, fact }));
        });
    }
}

fn budget_at(reader: &Reader, room: RoomId, seq: u64) -> Result<Option<ViewerBudget>, Load> {
    if let Some(settings) = reader.cached_viewer_settings(room, seq) {
        return Ok(settings.and_then(|settings| settings.budget));
    }
    let reader = reader.clone();
    Err(Box::pin(async move { reader.viewer_settings(room, seq).await.map(drop).map_err(code_of) }))
}

/// Runs the future that a request waits for, and tells the room when it has completed.
fn spawn_load(load: Load, token: u64, room: &ActorRef<Envelope>) {
    let room = room.clone();
    tokio::spawn(async move {
        let fact = load.await.map(|()| Fact::PolicyReady);
        let _ = room.cast(Envelope::Unordered(RoomMessage::Fetched { token, fact }));
    });
}
