//! A simulated slot actor around the production core. It holds its rooms and performs effects in the same order as the real actor. Actor
//! messages wait in inboxes, and the simulation chooses which is handled next.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use actors::history::Reader;
use actors::journal::Tails;
use actors::journal::core::{Core, Effect, Input, READ_BLOCKS, Stop, TailLimits};
use actors::room::{State, load};
use actors::subscribers::Subscribers;
use actors::worker_queue::{WorkerCommand, WorkerQueue};
use cluster::{NodeId, Ring};
use schema::block::Block;
use schema::record::Watermark;
use schema::{ErrorCode, Event, RoomId, SlotId};
use store::{Append, Error, Journal, RecordsExt, StoredBlock};

use crate::sim::bugs::Bug;
use crate::sim::messages::{Request, Response, SlotMail, StepOutput};
use crate::sim::node::GRANT;
use crate::sim::room::Room;
use crate::sim::store_net::StoreClient;
use crate::sim::tasks::{Task, TaskResult, run_to_completion};

/// Small, so that the limits are reached.
const LIMITS: TailLimits = TailLimits { tail_events_max: 48, tail_bytes_max: 1 << 20 };

/// The handles that a node's parts share.
#[derive(Clone)]
pub struct Env {
    pub bug: Option<Bug>,
    pub store: StoreClient,
    pub reader: Reader,
    pub tails: Arc<Tails>,
    /// Set in the cluster simulation. `None`: the simulation grants each slot directly.
    pub ring: Option<Arc<Ring>>,
}

impl Env {
    pub fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }
}

pub struct Slot {
    pub id: SlotId,
    pub env: Env,
    core: Core,
    activation: u16,
    pub grant: u64,
    /// Set until the previous owner has been asked for its handover state.
    pub previous_owner: Option<NodeId>,
    in_flight: Option<Append>,
    /// The number of events in the append in flight, which are the first of `unapplied`.
    in_flight_events: usize,
    /// Submitted and not applied, in order.
    pub unapplied: VecDeque<Arc<Event>>,
    pub inbox: VecDeque<SlotMail>,
    pub rooms: BTreeMap<RoomId, Room>,
    pub awaiting_activation: BTreeMap<RoomId, Vec<Request>>,
    incarnations: u64,
    /// The stopped activation whose restart delay is running.
    pub restart_due: Option<u16>,
    pub subscribers: Arc<Subscribers>,
    worker_queue: WorkerQueue,
    /// Rises when the subscribers must resume elsewhere.
    pub generation: u64,
    /// The slot is reading and broadcasting missed events, and handles no message meanwhile.
    pub is_catching_up: bool,
}

impl Slot {
    pub fn new(id: SlotId, env: Env) -> Self {
        let worker_queue = WorkerQueue::new(0, 64 << 20, || {});
        let subscribers = Arc::new(Subscribers::new(vec![worker_queue.clone()], Arc::default()));
        Self::with_subscribers(id, env, worker_queue, subscribers)
    }
    /// Creates a slot that shares its node's subscribers.
    pub fn with_subscribers(id: SlotId, env: Env, worker_queue: WorkerQueue, subscribers: Arc<Subscribers>) -> Self {
        Self {
            id,
            env,
            core: Core::new(id, LIMITS),
            activation: 0,
            grant: 0,
            previous_owner: None,
            in_flight: None,
            in_flight_events: 0,
            unapplied: VecDeque::new(),
            inbox: VecDeque::new(),
            rooms: BTreeMap::new(),
            awaiting_activation: BTreeMap::new(),
            incarnations: 0,
            restart_due: None,
            subscribers,
            worker_queue,
            generation: 0,
            is_catching_up: false,
        }
    }

    pub fn is_serving(&self) -> bool {
        self.core.is_serving()
    }
    pub fn epoch(&self) -> u64 {
        self.core.epoch()
    }
    pub fn is_granted(&self) -> bool {
        self.grant > 0
    }
    /// Whether the inbox holds an event that the room submitted.
    pub fn has_submission_from(&self, room: RoomId) -> bool {
        self.inbox.iter().any(|mail| matches!(mail, SlotMail::Submit { event, .. } if event.room == room))
    }
    pub fn take_worker_commands(&self) -> Vec<WorkerCommand> {
        let mut commands = Vec::new();
        self.worker_queue.take(&mut commands);
        commands
    }

    /// Gives the slot to this node, dropping its previous rooms and subscribers.
    pub fn grant(&mut self, grant: u64, out: &mut StepOutput) {
        self.grant = grant;
        self.drop_rooms(ErrorCode::Unavailable, out);
        self.drop_subscribers();
        self.restart(out);
    }

    /// A node that has lost a slot can no longer guarantee its subscribers every event.
    fn drop_subscribers(&mut self) {
        self.generation += 1;
        self.worker_queue = WorkerQueue::new(0, 64 << 20, || {});
        self.subscribers = Arc::new(Subscribers::new(vec![self.worker_queue.clone()], Arc::default()));
    }

    pub fn restart(&mut self, out: &mut StepOutput) {
        self.activation += 1;
        self.core = Core::new(self.id, LIMITS);
        (self.in_flight, self.in_flight_events) = (None, 0);
        self.unapplied.clear();
        if let Some(ring) = &self.env.ring {
            let placement = ring.placement(self.id);
            self.grant = if placement.owner == ring.node() { placement.grant } else { 0 };
            if self.grant == 0 {
                return;
            }
        }
        let epoch = if self.env.has(Bug::SameEpoch) { 1 } else { self.grant << 16 | u64::from(self.activation) };
        self.step(Input::Start { epoch }, out);
    }

    pub fn handle_next_message(&mut self, out: &mut StepOutput) {
        match self.inbox.pop_front() {
            Some(SlotMail::Step { activation, input }) if activation == self.activation => self.handle_input(input, out),
            Some(SlotMail::Submit { activation, incarnation, event }) if activation == self.activation => {
                let current = self.rooms.get(&event.room).map(|room| room.incarnation);
                if current == Some(incarnation) || self.env.has(Bug::SubmitAfterFailure) {
                    self.unapplied.push_back(event.clone());
                    self.step(Input::Submit(vec![event]), out);
                }
            }
            Some(SlotMail::Projected(block)) => self.step(Input::Projected { block }, out),
            Some(SlotMail::GapEnded(batch)) => {
                let mut effects = Vec::new();
                self.core.end_gap(batch, &mut effects);
                effects.into_iter().for_each(|effect| self.perform(effect, out));
            }
            Some(SlotMail::Restart { activation }) if activation == self.activation || self.env.has(Bug::StaleRestart) => self.restart(out),
            Some(SlotMail::Activate(room)) if self.grant == 0 => {
                self.awaiting_activation.remove(&room).into_iter().flatten().for_each(|request| out.reroute(&request));
            }
            Some(SlotMail::Activate(_)) => self.activate_waiting_rooms(out),
            Some(SlotMail::TableChanged { previous_owner }) => self.on_table_changed(previous_owner, out),
            Some(SlotMail::RoomFailed { room, incarnation }) => self.on_room_failed(room, incarnation, out),
            Some(SlotMail::Step { .. } | SlotMail::Submit { .. } | SlotMail::Restart { .. }) | None => {}
        }
    }

    fn handle_input(&mut self, input: Input, out: &mut StepOutput) {
        match input {
            Input::Appended(Err(Error::Unknown(_))) if self.env.has(Bug::AckUnknown) => {
                self.step(Input::Appended(Ok(store::Appended::Applied)), out);
            }
            Input::Appended(Err(Error::Unknown(_))) if self.env.has(Bug::RebuildBatch) => self.rebuild(out),
            input => self.step(input, out),
        }
    }

    /// For `Bug::RebuildBatch`: rebuilds the batch from all waiting events, under the ID of the one in flight.
    fn rebuild(&mut self, out: &mut StepOutput) {
        let head = self.in_flight.as_ref().expect("an append is in flight").head;
        let epoch = self.core.epoch();
        self.core = Core::new(self.id, LIMITS);
        let inputs = [Input::Start { epoch }, Input::WatermarkRead(Ok(head)), Input::Fenced(Ok(store::Fenced::Ok { head }))];
        inputs.into_iter().for_each(|input| self.core.handle(input, &mut Vec::new()));
        self.step(Input::Submit(self.unapplied.iter().cloned().collect()), out);
    }

    pub fn step(&mut self, input: Input, out: &mut StepOutput) {
        let mut effects = Vec::new();
        // An injected bug may acknowledge a block that the journal lacks, which the oracle has to find by itself.
        let is_correct = self.env.bug.is_none();
        if is_correct && matches!(input, Input::WatermarkRead(_)) {
            self.core.expect_block(self.env.tails.slot(self.id).acknowledged());
        }
        self.core.handle(input, &mut effects);
        assert!(!(is_correct && self.core.has_regressed()), "a slot halted although the store lost nothing: {effects:?}");
        for effect in effects {
            self.perform(effect, out);
        }
    }

    fn perform(&mut self, effect: Effect, out: &mut StepOutput) {
        match effect {
            Effect::ReadWatermark | Effect::Fence { .. } | Effect::ReadTail { .. } => out.tasks.push(self.takeover_step(effect)),
            Effect::Retry(step) => out.tasks.push(self.takeover_step(*step)),
            Effect::Append { append, is_retry } => {
                if !is_retry && has_gap(&append) {
                    self.core.start_gap();
                }
                self.in_flight_events = Block::decode(&append.block).expect("a block").events.len();
                self.in_flight = Some(append.clone());
                let (store, slot, activation) = (self.env.store.clone(), self.id, self.activation);
                out.tasks.push(Box::pin(async move {
                    let result = store.append(append).await;
                    TaskResult::Slot { slot, activation, input: Input::Appended(result) }
                }));
            }
            Effect::Serving { watermark, tail } => {
                let tail = if self.env.has(Bug::ServeBeforeReplay) { Vec::new() } else { tail };
                if self.env.ring.is_some() {
                    return self.catch_up(watermark, tail, out);
                }
                self.env.tails.slot(self.id).open(GRANT, watermark, tail.clone());
                tail.iter().for_each(|(_, events)| self.broadcast(events));
                self.suppress_broadcast();
                self.env.tails.slot(self.id).mark_caught_up(GRANT);
                self.activate_waiting_rooms(out);
            }
            Effect::Applied { block, events } => {
                // The gap outlasts its append, so that submissions and faults fall into it.
                if let Some(append) = self.in_flight.as_ref().filter(|append| has_gap(append)) {
                    self.inbox.push_back(SlotMail::GapEnded(append.batch));
                }
                self.on_applied(block, events, out);
                self.activate_waiting_rooms(out);
            }
            Effect::Stopped(stop) => self.on_stopped(stop, out),
        }
    }

    fn takeover_step(&mut self, step: Effect) -> Task {
        let (env, slot, activation) = (self.env.clone(), self.id, self.activation);
        let previous_owner = if step == Effect::ReadWatermark { self.previous_owner.take() } else { None };
        Box::pin(async move {
            let input = match step {
                Effect::ReadWatermark => Input::WatermarkRead(env.reader.watermark(slot, previous_owner).await),
                Effect::Fence { epoch } => Input::Fenced(env.store.fence(slot, epoch).await),
                Effect::ReadTail { from } => Input::TailRead(env.store.read(slot, from, READ_BLOCKS).await.map(decode)),
                other => unreachable!("{other:?} is not a takeover step"),
            };
            TaskResult::Slot { slot, activation, input }
        })
    }

    fn on_applied(&mut self, block: u64, events: Vec<Arc<Event>>, out: &mut StepOutput) {
        self.unapplied.drain(..events.len());
        self.in_flight_events = 0;
        self.env.tails.slot(self.id).push(block, events.clone());
        let rooms: BTreeSet<RoomId> = events.iter().map(|event| event.room).collect();
        for room in rooms {
            let of_room: Vec<Arc<Event>> = events.iter().filter(|event| event.room == room).cloned().collect();
            match self.rooms.get_mut(&room) {
                Some(room) => room.enqueue_applied(of_room),
                None => self.broadcast(&of_room),
            }
        }
        let (store, slot) = (self.env.store.clone(), self.id);
        if self.env.has(Bug::WatermarkEarly) {
            out.tasks.push(Box::pin(async move {
                let _ = store.raise(&Watermark { slot, block }, block).await;
                TaskResult::Nothing
            }));
        } else if self.env.has(Bug::TrimEarly) {
            out.tasks.push(Box::pin(async move {
                let _ = store.trim(slot, block).await;
                TaskResult::Nothing
            }));
        }
    }

    pub fn broadcast(&self, events: &[Arc<Event>]) {
        for event in events {
            self.subscribers.broadcast(event.room, std::slice::from_ref(event));
        }
    }

    pub fn handle_request(&mut self, request: Request, out: &mut StepOutput) {
        if self.env.ring.is_some() {
            return self.enqueue_request(request);
        }
        if !self.is_granted() {
            return out.responses.push(Response::refusal(&request, ErrorCode::Unavailable));
        }
        match self.rooms.get_mut(&request.header.room) {
            Some(room) => room.enqueue_request(request),
            None => {
                self.awaiting_activation.entry(request.header.room).or_default().push(request);
                self.activate_waiting_rooms(out);
            }
        }
    }

    pub fn activate_waiting_rooms(&mut self, out: &mut StepOutput) {
        if !self.core.is_serving() {
            return;
        }
        let ready: Vec<RoomId> = self.awaiting_activation.keys().copied().filter(|room| !self.core.is_in_flight(*room)).collect();
        for id in ready {
            let requests = self.awaiting_activation.remove(&id).expect("a key");
            self.incarnations += 1;
            let mut room = Room::new(id, self.id, self.incarnations, self.activation, self.env.clone());
            requests.into_iter().for_each(|request| room.enqueue_request(request));
            self.rooms.insert(id, room);
            out.tasks.push(self.load_room(id));
        }
    }

    pub fn load_room(&self, room: RoomId) -> Task {
        let store = self.env.store.clone();
        let (reader, slot, incarnation) = (self.env.reader.clone(), self.id, self.rooms[&room].incarnation);
        let history_first = self.env.has(Bug::LoadHistoryFirst);
        let truncates_recent = self.env.has(Bug::RecentEventsOnly) || self.env.has(Bug::ResendNewAfter);
        Box::pin(async move {
            let state = if history_first {
                crate::sim::room::load_history_first(&reader, &store, room).await
            } else {
                match load::load_room(&reader, &store, room).await.transpose() {
                    Some(state) => state,
                    // The slot is about to drop the room, which makes no decisions until then.
                    None => return TaskResult::Nothing,
                }
            };
            let state = if truncates_recent { state.map(crate::sim::room::truncate_recent) } else { state };
            TaskResult::Loaded { slot, room, incarnation, state: Box::new(state) }
        })
    }

    pub fn on_room_loaded(&mut self, id: RoomId, incarnation: u64, state: Result<State, Error>, out: &mut StepOutput) {
        let Some(room) = self.rooms.get_mut(&id).filter(|room| room.incarnation == incarnation) else { return };
        match room.on_loaded(state) {
            Ok(false) => {}
            Ok(true) => out.tasks.push(self.load_room(id)),
            Err(()) if self.env.ring.is_some() => self.inbox.push_back(SlotMail::RoomFailed { room: id, incarnation }),
            Err(()) => self.fail_room(id, out),
        }
    }

    /// Fails a room's actor. The slot handles the failure before the rest of its inbox.
    pub fn fail_room(&mut self, id: RoomId, out: &mut StepOutput) {
        let Some(room) = self.rooms.remove(&id) else { return };
        room.drop_requests(ErrorCode::Unavailable, out);
        self.broadcast_missed(id);
        self.discard_submissions(id, out);
    }
    pub fn discard_submissions(&mut self, id: RoomId, out: &mut StepOutput) {
        self.step(Input::RoomLost(id), out);
        let waiting = self.unapplied.split_off(self.in_flight_events);
        self.unapplied.extend(waiting.into_iter().filter(|event| event.room != id));
        self.activate_waiting_rooms(out);
    }

    fn broadcast_missed(&self, room: RoomId) {
        let (reader, broadcast_head) = (self.env.reader.clone(), self.subscribers.view(room).map_or(u64::MAX, |view| view.head));
        let missed = run_to_completion(&self.env.store.0, async move {
            match reader.view(room).await {
                Ok(Some(now)) if now.head > broadcast_head => reader.events(room, broadcast_head + 1, now.head).await,
                _ => Ok(Vec::new()),
            }
        });
        if let Ok(missed) = missed {
            self.subscribers.broadcast(room, &missed);
        }
        self.suppress_broadcast();
    }

    /// For `Bug::SilentRestart`: discards the events that were just broadcast.
    fn suppress_broadcast(&self) {
        if self.env.has(Bug::SilentRestart) {
            let remaining = self.take_worker_commands().into_iter().filter(|command| !matches!(command, WorkerCommand::Batch { .. }));
            self.worker_queue.push_all(remaining.collect::<Vec<_>>());
        }
    }

    /// Passivates the room if it is idle, even if it has only just loaded.
    pub fn passivate(&mut self, id: RoomId) {
        if self.rooms.get(&id).is_some_and(Room::is_idle) {
            self.rooms.remove(&id);
            self.step(Input::RoomLost(id), &mut StepOutput::default());
        }
    }

    fn drop_rooms(&mut self, code: ErrorCode, out: &mut StepOutput) {
        if self.env.ring.is_some() && code == ErrorCode::Unavailable {
            return self.hand_over_rooms(out);
        }
        for (id, mut room) in std::mem::take(&mut self.rooms) {
            // The room first handles the applied events that precede the stop in its inbox.
            room.drain_applied(out).into_iter().for_each(|events| self.subscribers.broadcast(id, &events));
            room.drop_requests(code, out);
        }
        for request in std::mem::take(&mut self.awaiting_activation).into_values().flatten() {
            out.responses.push(Response::refusal(&request, code));
        }
    }

    fn on_stopped(&mut self, stop: Stop, out: &mut StepOutput) {
        self.drop_rooms(if stop == Stop::ReadOnly { ErrorCode::ReadOnly } else { ErrorCode::Unavailable }, out);
        match stop {
            Stop::Moved => self.inbox.push_back(SlotMail::Restart { activation: self.activation }),
            Stop::ReadOnly | Stop::Internal(_) => self.restart_due = Some(self.activation),
            Stop::Superseded { .. } if self.env.ring.is_some() => {
                self.env.tails.slot(self.id).close();
                self.restart_due = Some(self.activation);
            }
            Stop::Superseded { .. } => {
                self.drop_subscribers();
                self.restart_due = Some(self.activation);
            }
        }
    }
}

/// Every run covers appends with a gap, as on a database, and without one.
fn has_gap(append: &Append) -> bool {
    append.head.is_multiple_of(2)
}

fn decode(blocks: Vec<StoredBlock>) -> Vec<(u64, Block)> {
    blocks.into_iter().map(|stored| (stored.number, Block::decode(&stored.block).expect("a block"))).collect()
}
