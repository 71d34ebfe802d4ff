//! Tests of the replicated state, the planner and their stored formats.

mod absence;
mod golden;
mod invites;
mod plan;
mod state;
mod voters;

use cluster::{Command, NodeId, Outcome, Spec, State};

pub fn spec(address: &str) -> Spec {
    Spec { address: address.into(), zone: String::new(), weight: 100, ..Spec::default() }
}

/// Stands in for the Raft log: it applies each command at the next index.
pub struct TestLog {
    pub index: u64,
    pub state: State,
}

impl TestLog {
    pub fn empty() -> Self {
        Self { index: 1, state: State::default() }
    }
    /// A cluster in which node 1 owns every slot.
    pub fn founded(slots: u16) -> Self {
        let mut log = Self::empty();
        let founded = log.apply(Command::Bootstrap { cluster: 9, node: NodeId(1), spec: spec("n1:1"), slots, highest_grant: 0 });
        assert_eq!(founded, Outcome::Active { incarnation: 2 });
        log
    }
    pub fn apply(&mut self, command: Command) -> Outcome {
        self.index += 1;
        self.state.apply(self.index, &command)
    }
    pub fn apply_ok(&mut self, command: Command) {
        assert_eq!(self.apply(command), Outcome::Done);
    }
    pub fn join(&mut self, spec: Spec) -> NodeId {
        match self.apply(Command::Join { spec }) {
            Outcome::Joined { node, .. } => node,
            other => panic!("{other:?}"),
        }
    }
    pub fn activate(&mut self, node: NodeId) -> u64 {
        let spec = self.state.nodes[&node].spec.clone();
        match self.apply(Command::Activate { node, spec, above: 0 }) {
            Outcome::Active { incarnation } => incarnation,
            other => panic!("{other:?}"),
        }
    }
    pub fn add_node(&mut self, spec: Spec) -> NodeId {
        let node = self.join(spec);
        self.activate(node);
        node
    }
    pub fn crash(&mut self, node: NodeId) {
        let incarnation = self.state.nodes[&node].incarnation;
        self.apply_ok(Command::Down { node, incarnation });
    }
    /// Executes the plan to completion and returns the number of moved slots. Asserts that at most `in_flight` move at once.
    pub fn settle(&mut self, in_flight: usize) -> usize {
        let mut moved = 0;
        loop {
            let plan = cluster::plan::plan(&self.state, in_flight);
            for step in &plan.assign {
                self.apply_ok(Command::Assign { from: step.from, slots: vec![(step.slot, step.to)] });
            }
            for step in &plan.begin {
                self.apply_ok(Command::BeginMove { slot: step.slot, to: step.to });
            }
            let moving: Vec<_> = cluster::plan::in_flight(&self.state).collect();
            assert!(moving.len() <= in_flight, "{} moves in flight, {in_flight} allowed", moving.len());
            if plan.assign.is_empty() && moving.is_empty() {
                return moved;
            }
            moved += plan.assign.len() + moving.len();
            for step in moving {
                self.apply_ok(Command::EndMove { slot: step.slot, to: step.to });
            }
        }
    }
    pub fn slot_counts(&self) -> Vec<usize> {
        self.state.nodes.keys().map(|node| self.state.slot_count_of(*node)).collect()
    }
}
