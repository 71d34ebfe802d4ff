//! The simulation of one seed: nodes, one store, clients and subscribers. Each step is one randomly chosen event. A phase with faults is
//! followed by one without, in which everything must converge.

use std::sync::Arc;

use parking_lot::Mutex;
use schema::RoomId;
use store::sim::Fault;

use crate::sim::bugs::Bug;
use crate::sim::client::{CLIENTS, Client, rooms};
use crate::sim::invariants::{self, Violation};
use crate::sim::messages::{Request, Requester, Response, StepOutput};
use crate::sim::node::{Node, SLOTS};
use crate::sim::rng::Rng;
use crate::sim::store_net::{SharedNet, StoreNet, draw_fault};
use crate::sim::subscriber::Subscriber;
use crate::sim::tasks::{Task, TaskResult, Tasks};

pub const NODES: usize = 3;
const SUBSCRIBERS: usize = 4;
const STEPS_WITH_FAULTS: usize = 16_000;
/// The longest time that a client is offline.
const OFFLINE_STEPS_MAX: u64 = 12_000;
pub const DAY_MS: u64 = 24 * 3600 * 1_000;
/// Above this many client messages in transit, the oldest is lost.
const IN_TRANSIT_MAX: usize = 64;

enum ClientMessage {
    Request { node: usize, request: Request },
    Response(Response),
}

/// A run's statistics, which show that it was not trivial and is repeatable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    pub trace: u64,
    pub events: u64,
    pub acks: usize,
    pub crashes: u64,
    pub power_cuts: u64,
    pub takeovers: u64,
    pub unknown: u64,
}

pub struct Simulation {
    pub rng: Rng,
    pub net: SharedNet,
    pub bug: Option<Bug>,
    pub tasks: Tasks,
    pub nodes: Vec<Node>,
    pub clients: Vec<Client>,
    pub subscribers: Vec<Subscriber>,
    in_transit: Vec<ClientMessage>,
    pub now_ms: u64,
    pub grants: u64,
    pub faults_per_mille: u64,
    /// Slot moves, failures and crashes are rare, so rooms live long.
    pub rare_failures: bool,
    /// Long texts fill the recent events quickly, so more lookups reach history.
    pub long_texts: bool,
    pub healing: bool,
    /// Each slot's owner according to the ring.
    pub owners: [usize; SLOTS as usize],
    pub summary: Summary,
}

pub fn run(seed: u64, bug: Option<Bug>) -> Result<Summary, Violation> {
    let mut sim = Simulation::new(seed, bug);
    for _ in 0..STEPS_WITH_FAULTS {
        sim.step()?;
    }
    sim.heal()?;
    Ok(sim.summary)
}

impl Simulation {
    fn new(seed: u64, bug: Option<Bug>) -> Self {
        let mut rng = Rng::new(seed);
        let net: SharedNet = Arc::new(Mutex::new(StoreNet::new(bug)));
        let nodes = (0..NODES).map(|_| Node::new(&net, bug)).collect();
        let subscribers = (0..SUBSCRIBERS).map(|index| Subscriber::new(index, rooms()[index % rooms().len()])).collect();
        Self {
            faults_per_mille: [0, 20, 60, 150, 250][rng.below(5)],
            long_texts: rng.chance(500),
            rare_failures: rng.chance(600),
            rng,
            net,
            bug,
            tasks: Tasks::default(),
            nodes,
            clients: (0..CLIENTS).map(Client::new).collect(),
            subscribers,
            in_transit: Vec::new(),
            now_ms: 1_000_000,
            grants: 0,
            healing: false,
            owners: [0; SLOTS as usize],
            summary: Summary::default(),
        }
    }

    pub fn step(&mut self) -> Result<(), Violation> {
        self.now_ms += 1;
        match self.rng.below(100) {
            0..30 => self.complete_store_call(),
            30..56 => self.step_actor(),
            56..70 => self.deliver(),
            70..82 => self.send(),
            82..83 => self.project(),
            83..88 => self.step_subscriber()?,
            88..97 if !self.healing => self.generate_request(),
            97 => self.restart_or_passivate(),
            98 => self.project(),
            99 if self.rng.chance(60) => self.take_client_offline(),
            99 => self.inject_event()?,
            _ => {}
        }
        // A task can wait for another one, as when two requests share the lookup of a workspace.
        for (task, _) in self.tasks.woken() {
            let result = self.tasks.resume(&self.net, task);
            self.on_task_finished(result);
        }
        match self.net.lock().oracle.violation.take() {
            Some(violation) => Err(violation),
            None => Ok(()),
        }
    }

    pub fn hash_step(&mut self, value: u64) {
        let trace = self.summary.trace ^ value.wrapping_add(self.now_ms << 8);
        self.summary.trace = trace.wrapping_mul(0x0000_0100_0000_01b3);
    }

    fn fault(&mut self, write: bool) -> Fault {
        if self.healing || !self.rng.chance(self.faults_per_mille) {
            return Fault::None;
        }
        self.summary.unknown += 1;
        draw_fault(&mut self.rng, write, 2)
    }

    fn complete_store_call(&mut self) {
        let waiting = self.net.lock().waiting();
        let Some((call, task, write)) = self.rng.pick(&waiting) else { return };
        let fault = self.fault(write);
        self.hash_step(call << 3 | fault as u64);
        let raises = !self.healing && self.net.lock().is_watermark_raise(call);
        if raises && self.rng.chance(100) {
            self.now_ms += DAY_MS + 1;
        }
        let now_ms = self.now_ms;
        {
            let mut net = self.net.lock();
            net.core.set_now(now_ms);
            net.perform(call, fault);
        }
        if let Some(task) = task {
            let result = self.tasks.resume(&self.net, task);
            self.on_task_finished(result);
        }
        self.nodes.iter_mut().for_each(Node::deliver_projector_progress);
        // A power cut hurts most while a watermark is not synced.
        if raises && self.rng.chance(60) {
            self.power_cut();
        }
    }

    fn on_task_finished(&mut self, finished: Option<(usize, TaskResult)>) {
        let mut out = StepOutput::default();
        match finished {
            Some((_, TaskResult::Joined { subscriber, missed, .. })) => self.subscribers[subscriber].on_joined(missed),
            Some((node, result)) => {
                self.nodes[node].on_task_finished(result, &mut out);
                self.perform(node, out);
            }
            None => {}
        }
    }

    pub fn start_task(&mut self, node: usize, task: Task) {
        let result = self.tasks.start(&self.net, node, task);
        self.on_task_finished(result);
    }

    pub fn perform(&mut self, node: usize, out: StepOutput) {
        for response in out.responses {
            if let actors::room::Outcome::Committed { seq, .. } = response.outcome {
                self.net.lock().oracle.on_acked(response.room, response.cmid, seq);
            }
            self.push(ClientMessage::Response(response));
        }
        for slot in &self.nodes[node].slots {
            for command in slot.take_worker_commands() {
                for subscriber in &mut self.subscribers {
                    if subscriber.attachment.as_ref().is_some_and(|a| a.node == node && a.generation == slot.generation) {
                        subscriber.handle_command(&command);
                    }
                }
            }
        }
        for task in out.tasks {
            self.start_task(node, task);
        }
    }

    fn step_actor(&mut self) {
        let mut ready: Vec<(usize, usize, Option<RoomId>)> = Vec::new();
        for (n, node) in self.nodes.iter().enumerate() {
            for (s, slot) in node.slots.iter().enumerate() {
                ready.extend((!slot.inbox.is_empty()).then_some((n, s, None)));
                ready.extend(slot.rooms.iter().filter(|(_, room)| room.is_ready()).map(|(room, _)| (n, s, Some(*room))));
            }
        }
        let Some((n, s, room)) = self.rng.pick(&ready) else { return };
        let (mut out, now_ms) = (StepOutput::default(), self.now_ms + self.nodes[n].skew_ms);
        let slot = &mut self.nodes[n].slots[s];
        match room {
            Some(room) => slot.step_room(room, now_ms, &mut out),
            None => slot.handle_next_message(&mut out),
        }
        self.perform(n, out);
        // A room's failure is most revealing just after it has submitted an event.
        if let Some(room) = room
            && !self.healing
            && self.nodes[n].slots[s].has_submission_from(room)
            && self.rng.chance(30)
        {
            self.fail_room(n, s, room);
        }
    }

    fn push(&mut self, message: ClientMessage) {
        self.in_transit.push(message);
        if self.in_transit.len() > IN_TRANSIT_MAX {
            self.in_transit.remove(0);
        }
    }

    fn deliver(&mut self) {
        if self.in_transit.is_empty() {
            return;
        }
        let index = self.rng.below(self.in_transit.len());
        let message = self.in_transit.swap_remove(index);
        if !self.healing && self.rng.chance(self.faults_per_mille) {
            return;
        }
        match message {
            ClientMessage::Request { node, request } => {
                if !self.healing && self.rng.chance(self.faults_per_mille / 2) {
                    self.push(ClientMessage::Request { node, request: request.clone() });
                }
                let mut out = StepOutput::default();
                let slot = self.nodes[node].storage.reader.slot(request.header.room);
                self.nodes[node].slot(slot).handle_request(request, &mut out);
                self.perform(node, out);
            }
            ClientMessage::Response(Response { requester: Requester::Client(client), cmid, outcome, .. }) if !self.is_offline(client) => {
                self.clients[client].handle_outcome(cmid, &outcome);
            }
            ClientMessage::Response(_) => {}
        }
    }

    fn is_offline(&self, client: usize) -> bool {
        !self.healing && self.clients[client].offline_until > self.now_ms
    }

    fn generate_request(&mut self) {
        let heads = self.net.lock().oracle.acked_heads.clone();
        let client = self.rng.below(CLIENTS);
        if self.is_offline(client) {
            return;
        }
        self.clients[client].generate_request(&heads, self.long_texts, &mut self.rng);
    }

    /// Takes a client offline for a long time while its requests have unknown outcomes.
    fn take_client_offline(&mut self) {
        let client = self.rng.below(CLIENTS);
        if !self.healing && !self.clients[client].outbox.is_empty() {
            self.clients[client].offline_until = self.now_ms + self.rng.next() % OFFLINE_STEPS_MAX;
        }
    }

    /// Sends or resends a request.
    fn send(&mut self) {
        let client = self.rng.below(CLIENTS);
        if self.clients[client].outbox.is_empty() || self.is_offline(client) {
            return;
        }
        let index = self.rng.below(self.clients[client].outbox.len());
        let mut request = self.clients[client].outbox[index].clone();
        if self.bug == Some(Bug::ResendNewAfter) {
            request.header.after = self.net.lock().oracle.acked_heads.get(&request.header.room).copied().unwrap_or(0);
            request.header.prev = None;
        }
        // Most requests go to the owner, and some to a random node.
        let owner = self.owners[self.slot_of(request.header.room)];
        let node = if self.healing || self.rng.chance(800) { owner } else { self.rng.below(NODES) };
        self.push(ClientMessage::Request { node, request });
    }

    pub fn slot_of(&self, room: RoomId) -> usize {
        usize::from(self.nodes[0].storage.reader.slot(room).0)
    }

    fn project(&mut self) {
        let node = self.rng.below(NODES);
        if let Some(task) = self.nodes[node].start_projection() {
            self.start_task(node, task);
        }
    }

    /// A subscriber receives its frames, resumes at some node or disconnects.
    fn step_subscriber(&mut self) -> Result<(), Violation> {
        let index = self.rng.below(SUBSCRIBERS);
        let room = self.subscribers[index].room;
        let slot = self.slot_of(room);
        let subscriber = &mut self.subscribers[index];
        let Some(attachment) = &mut subscriber.attachment else {
            let node = if self.healing { self.owners[slot] } else { self.rng.below(NODES) };
            if self.nodes[node].slots[slot].is_serving() {
                let task = {
                    let slot = &self.nodes[node].slots[slot];
                    subscriber.resume(node, slot.generation, slot.subscribers.clone(), slot.env.reader.clone())
                };
                self.start_task(node, task);
            }
            return Ok(());
        };
        // Eventually the ring tells every node the slots' owners.
        let is_on_wrong_node = self.healing && attachment.node != self.owners[slot];
        let must_resume = is_on_wrong_node || self.nodes[attachment.node].slots[slot].generation != attachment.generation;
        if must_resume || (!self.healing && self.rng.chance(30)) {
            subscriber.attachment = None;
            return Ok(());
        }
        while attachment.is_synced
            && let Some(event) = attachment.frames.pop_front()
        {
            if event.seq > subscriber.last {
                invariants::subscribers::check(&self.net.lock().oracle, subscriber.last, &event)?;
                subscriber.last = event.seq;
            }
        }
        Ok(())
    }
}
