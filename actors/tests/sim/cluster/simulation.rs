//! The cluster simulation of one seed: processes, links, the control plane, one store, clients and subscribers. Each step is one randomly
//! chosen event. Production timers run on a clock that only the simulation advances.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster::{NodeId, Status};
use schema::{Cmid, RoomId};
use store::sim::Fault;
use tokio::runtime::Runtime;

use super::Summary;
use super::clients::{ClientMessage, SUBSCRIBERS};
use super::control_plane::{ControlPlane, Replica};
use super::link;
use super::node::Node;
use crate::sim::bugs::Bug;
use crate::sim::client::{CLIENTS, Client, rooms};
use crate::sim::invariants::{self, Violation};
use crate::sim::messages::{Requester, StepOutput};
use crate::sim::rng::Rng;
use crate::sim::store_net::{SharedNet, StoreNet, draw_fault};
use crate::sim::subscriber::Subscriber;
use crate::sim::tasks::{Task, TaskResult, Tasks};

pub const NODES: u64 = 3;
/// Each round has a phase with faults, then one without in which everything must converge.
const STEPS_WITH_FAULTS: usize = 9_000;
const ROUNDS: usize = 3;
/// One node, across its restarts.
pub struct Process {
    pub replica: Replica,
    /// The running process's incarnation, or 0 until the control plane has activated it.
    pub incarnation: u64,
    /// `None` until the process has a table that includes its activation.
    pub node: Option<Node>,
    pub is_started: bool,
    /// Suspended. It later continues without noticing the pause.
    pub is_paused: bool,
    pub skew_ms: i64,
    /// Moves that are ready but not yet committed to the control plane.
    pub finished_moves: Vec<(schema::SlotId, NodeId)>,
    /// The node was told to drain.
    pub is_leaving: bool,
}

impl Process {
    pub fn new(replica: Replica) -> Self {
        let finished_moves = Vec::new();
        Self { replica, incarnation: 0, node: None, is_started: true, is_paused: false, skew_ms: 0, finished_moves, is_leaving: false }
    }
    pub fn is_running(&self) -> bool {
        self.is_started && !self.is_paused
    }
}

pub struct ClusterSimulation {
    pub rng: Rng,
    pub net: SharedNet,
    pub links: link::SharedLinks,
    pub bug: Option<Bug>,
    pub tasks: Tasks,
    pub control_plane: ControlPlane,
    pub processes: BTreeMap<NodeId, Process>,
    pub clients: Vec<Client>,
    /// The node that each client is connected to.
    pub client_nodes: Vec<NodeId>,
    pub subscribers: Vec<Subscriber>,
    pub in_transit: Vec<ClientMessage>,
    /// When each request was last sent.
    pub sent_ms: BTreeMap<Cmid, u64>,
    clock: Runtime,
    pub now_ms: u64,
    pub faults_per_mille: u64,
    /// Failures of nodes and links are rare.
    pub rare_failures: bool,
    pub long_texts: bool,
    pub healing: bool,
    pub summary: Summary,
}

pub fn run(seed: u64, bug: Option<Bug>) -> Result<Summary, Violation> {
    let clock = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().expect("a clock");
    let handle = clock.handle().clone();
    let _runtime = handle.enter();
    let mut sim = ClusterSimulation::new(seed, bug, clock);
    for _ in 0..ROUNDS {
        sim.healing = false;
        for _ in 0..STEPS_WITH_FAULTS {
            sim.step()?;
        }
        sim.heal()?;
    }
    sim.check_final_state()?;
    Ok(sim.summary)
}

impl ClusterSimulation {
    fn new(seed: u64, bug: Option<Bug>, clock: Runtime) -> Self {
        let mut rng = Rng::new(seed ^ 0xc1a5);
        let mut net = StoreNet::new(bug);
        let (control_plane, ids) = ControlPlane::new(NODES, &mut net.oracle);
        let processes = ids.iter().map(|id| (*id, Process::new(Replica::default()))).collect();
        let subscribers = (0..SUBSCRIBERS).map(|index| Subscriber::new(index, rooms()[index % rooms().len()])).collect();
        Self {
            faults_per_mille: [0, 10, 40, 100][rng.below(4)],
            long_texts: rng.chance(300),
            rare_failures: rng.chance(400),
            client_nodes: (0..CLIENTS).map(|_| ids[rng.below(ids.len())]).collect(),
            rng,
            net: std::sync::Arc::new(parking_lot::Mutex::new(net)),
            links: link::SharedLinks::default(),
            bug,
            tasks: Tasks::default(),
            control_plane,
            processes,
            clients: (0..CLIENTS).map(Client::new).collect(),
            subscribers,
            in_transit: Vec::new(),
            sent_ms: BTreeMap::new(),
            clock,
            now_ms: 1_000_000,
            healing: false,
            summary: Summary::default(),
        }
    }

    pub fn step(&mut self) -> Result<(), Violation> {
        match self.rng.below(200) {
            0..40 => self.complete_store_call(),
            40..66 => self.resume_woken_task(),
            66..104 => self.step_actor(),
            104..134 => self.link_step(),
            134..152 => self.deliver(),
            152..164 => self.send(),
            164..172 if !self.healing => self.generate_request(),
            164..172 => self.link_step(),
            172..181 => self.step_subscriber()?,
            181 => self.read_page(),
            182..186 => self.pass_time(),
            186..189 => self.run_maintenance(),
            189..196 => self.control_plane_step()?,
            196..199 => self.project(),
            _ => self.inject_event()?,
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

    /// The nodes that have started and are not paused.
    pub fn running_nodes(&self) -> Vec<NodeId> {
        self.processes.iter().filter(|(_, process)| process.is_running() && process.node.is_some()).map(|(id, _)| *id).collect()
    }
    pub fn pick_running(&mut self) -> Option<NodeId> {
        let running = self.running_nodes();
        self.rng.pick(&running)
    }
    pub fn is_running(&self, node: usize) -> bool {
        self.processes.get(&NodeId(node as u64)).is_some_and(Process::is_running)
    }
    /// The node's wall clock, which may be skewed.
    fn wall_clock_ms(&self, id: NodeId) -> u64 {
        self.now_ms.saturating_add_signed(self.processes.get(&id).map_or(0, |process| process.skew_ms))
    }

    /// Runs `action` on a node and performs the effects.
    pub fn with_node<T>(&mut self, id: NodeId, action: impl FnOnce(&mut Node, u64, &mut StepOutput) -> T) -> Option<T> {
        let now_ms = self.now_ms;
        let mut out = StepOutput::default();
        let node = self.processes.get_mut(&id)?.node.as_mut()?;
        let done = action(node, now_ms, &mut out);
        self.perform(id, out);
        Some(done)
    }

    pub fn perform(&mut self, id: NodeId, mut out: StepOutput) {
        let now_ms = self.now_ms;
        let Some(node) = self.processes.get_mut(&id).and_then(|process| process.node.as_mut()) else { return };
        for request in std::mem::take(&mut out.rerouted) {
            node.route_request(request, now_ms, &mut out);
        }
        assert!(out.rerouted.is_empty(), "a rerouted request must not be rerouted again in the same step");
        let commands = node.take_worker_commands();
        for response in out.responses {
            if let actors::room::Outcome::Committed { seq, .. } = response.outcome {
                self.net.lock().oracle.on_acked(response.room, response.cmid, seq);
            }
            match response.requester {
                Requester::Client(_) => self.push(ClientMessage::Response(response)),
                Requester::Node(by, token) => self.processes[&id].node.as_ref().expect("a live node").respond_to_peer(by, token, response),
            }
        }
        self.deliver_worker_commands(id, &commands);
        for task in out.tasks {
            self.start_task(id, task);
        }
    }

    pub fn start_task(&mut self, id: NodeId, task: Task) {
        let result = self.tasks.start(&self.net, id.0 as usize, task);
        self.on_task_finished(result);
    }
    fn on_task_finished(&mut self, finished: Option<(usize, TaskResult)>) {
        let Some((node, result)) = finished else { return };
        let id = NodeId(node as u64);
        match result {
            TaskResult::Page(Ok(page)) => {
                let mut net = self.net.lock();
                let check = invariants::pages::check_concurrent(&net.oracle, &page);
                net.oracle.record(check);
            }
            TaskResult::Joined { subscriber, connection, missed } => {
                let subscriber = &mut self.subscribers[subscriber];
                if subscriber.connection() == connection {
                    let was_joined = subscriber.attachment.as_ref().is_some_and(|attachment| attachment.joined);
                    subscriber.on_joined(missed);
                    if was_joined && subscriber.attachment.is_none() {
                        let room = subscriber.room;
                        self.with_node(id, |node, _, _| node.subscribers.unsubscribe(room, 0, 1));
                    }
                }
            }
            result => {
                if let (TaskResult::HandoverReady { slot, to }, Some(process)) = (&result, self.processes.get_mut(&id)) {
                    process.finished_moves.push((*slot, *to));
                }
                self.with_node(id, |node, _, out| node.on_task_finished(result, out));
            }
        }
        // Delivers whatever the task broadcast.
        self.perform(id, StepOutput::default());
    }

    fn fault(&mut self, write: bool) -> Fault {
        if self.healing || !self.rng.chance(self.faults_per_mille) {
            return Fault::None;
        }
        self.summary.unknown += 1;
        draw_fault(&mut self.rng, write, 1)
    }

    fn complete_store_call(&mut self) {
        let waiting = self.net.lock().waiting();
        let Some((call, task, write)) = self.rng.pick(&waiting) else { return };
        let fault = self.fault(write);
        self.hash_step(call << 3 | fault as u64);
        {
            let mut net = self.net.lock();
            net.core.set_now(self.now_ms);
            net.perform(call, fault);
        }
        match task.map(|task| (task, self.tasks.node_of(task))) {
            Some((task, Some(node))) if self.is_running(node) => self.resume(task),
            // A paused node gets the response later.
            Some((task, _)) => self.tasks.wake(task),
            None => {}
        }
    }
    fn resume(&mut self, task: u64) {
        let result = self.tasks.resume(&self.net, task);
        self.on_task_finished(result);
        for process in self.processes.values_mut() {
            process.node.iter_mut().for_each(Node::deliver_projector_progress);
        }
    }

    /// Resumes a task that waited for something other than the store.
    fn resume_woken_task(&mut self) {
        let woken: Vec<u64> = self.tasks.woken().into_iter().filter(|(_, node)| self.is_running(*node)).map(|(task, _)| task).collect();
        if let Some(task) = self.rng.pick(&woken) {
            self.hash_step(task << 1);
            self.resume(task);
        }
    }

    fn step_actor(&mut self) {
        let mut ready: Vec<(NodeId, usize, Option<RoomId>)> = Vec::new();
        for (id, process) in self.processes.iter().filter(|(_, process)| process.is_running()) {
            for (s, slot) in process.node.iter().flat_map(|node| &node.slots).enumerate() {
                ready.extend((!slot.inbox.is_empty() && !slot.is_catching_up).then_some((*id, s, None)));
                ready.extend(slot.rooms.iter().filter(|(_, room)| room.is_ready()).map(|(room, _)| (*id, s, Some(*room))));
            }
        }
        let Some((id, s, room)) = self.rng.pick(&ready) else { return };
        let wall_ms = self.wall_clock_ms(id);
        self.with_node(id, |node, _, out| match room {
            Some(room) => node.slots[s].step_room(room, wall_ms, out),
            None => node.slots[s].handle_next_message(out),
        });
    }

    fn pass_time(&mut self) {
        let ms = match self.rng.below(40) {
            0 => 2_000,
            1..4 => 500,
            4..15 => 60,
            _ => 12,
        };
        self.now_ms += ms;
        self.hash_step(ms);
        self.clock.block_on(tokio::time::advance(Duration::from_millis(ms)));
    }

    fn project(&mut self) {
        let Some(id) = self.pick_running() else { return };
        if let Some(Some(task)) = self.with_node(id, |node, _, _| node.start_projection()) {
            self.start_task(id, task);
        }
    }

    /// Runs one periodic job of the I/O layer: a resend, an expiry, a subscribe retry, a resubscription, a slot restart or a passivation.
    fn run_maintenance(&mut self) {
        let Some(id) = self.pick_running() else { return };
        let (job, slot) = (self.rng.below(5), self.rng.below(usize::from(super::control_plane::SLOTS)));
        let room_choice = self.rng.next();
        self.with_node(id, |node, now_ms, out| match job {
            0 => node.send_due(now_ms, out),
            1 => node.expire_forwards(now_ms, out),
            2 => node.retry_subscribes(),
            3 => node.resubscribe(),
            _ => {
                let slot = &mut node.slots[slot];
                if let Some(activation) = slot.restart_due.take() {
                    slot.inbox.push_back(crate::sim::messages::SlotMail::Restart { activation });
                } else if !slot.is_catching_up && !slot.rooms.is_empty() {
                    let room = *slot.rooms.keys().nth(room_choice as usize % slot.rooms.len()).expect("an index within the rooms");
                    slot.passivate(room);
                }
            }
        });
    }

    /// Whether the control plane considers the node up and eligible for slots.
    pub fn is_active(&self, id: NodeId) -> bool {
        self.control_plane.state.has_status(id, Status::Active)
    }
}
