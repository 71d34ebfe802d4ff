//! The simulated control plane: Raft modelled as one log that only nodes in the majority can extend, and that partitioned nodes receive
//! late or never. The state machine and the planner are production code (`cluster::state`, `cluster::plan`).

use cluster::plan::{MOVES_IN_FLIGHT_MAX, plan};
use cluster::{Command, NodeId, Outcome, Spec, State};
use schema::SlotId;

use crate::sim::oracle::Oracle;

pub const SLOTS: u16 = 4;

pub struct ControlPlane {
    pub log: Vec<Command>,
    /// The state after the whole log.
    pub state: State,
}

/// One node's copy of the state, which survives its restarts.
#[derive(Clone, Default)]
pub struct Replica {
    pub applied: usize,
    pub state: State,
}

pub fn spec(number: u64) -> Spec {
    Spec { address: format!("node-{number}:7000"), zone: String::new(), weight: 1, fingerprint: [number as u8; 32], ..Spec::default() }
}

impl ControlPlane {
    /// The first node founds the cluster and the others join it. No node is active yet.
    pub fn new(nodes: u64, oracle: &mut Oracle) -> (Self, Vec<NodeId>) {
        let mut control_plane = Self { log: Vec::new(), state: State::default() };
        let first = NodeId(1);
        control_plane.commit(Command::Bootstrap { cluster: 7, node: first, spec: spec(1), slots: SLOTS, highest_grant: 0 }, oracle);
        let mut ids = vec![first];
        for number in 2..=nodes {
            ids.extend(control_plane.join(number, oracle));
        }
        (control_plane, ids)
    }

    pub fn join(&mut self, number: u64, oracle: &mut Oracle) -> Option<NodeId> {
        match self.commit(Command::Join { spec: spec(number) }, oracle) {
            Outcome::Joined { node, .. } => Some(node),
            _ => None,
        }
    }

    pub fn commit(&mut self, command: Command, oracle: &mut Oracle) -> Outcome {
        let outcome = self.state.apply(self.log.len() as u64 + 1, &command);
        self.log.push(command);
        for (slot, placement) in (0..).map(SlotId).zip(&self.state.slots) {
            oracle.grants.insert((slot, placement.grant), placement.owner);
        }
        outcome
    }

    /// Applies the first `upto` entries to the replica.
    pub fn replicate(&self, replica: &mut Replica, upto: usize) {
        for (index, command) in self.log.iter().enumerate().take(upto).skip(replica.applied) {
            replica.state.apply(index as u64 + 1, command);
        }
        replica.applied = replica.applied.max(upto);
    }

    /// The plan as the log entries that the leader would propose.
    pub fn planned_commands(&self) -> Vec<Command> {
        let plan = plan(&self.state, MOVES_IN_FLIGHT_MAX);
        let mut commands: Vec<Command> = Vec::new();
        for step in &plan.assign {
            match commands.iter_mut().find(|entry| matches!(entry, Command::Assign { from, .. } if *from == step.from)) {
                Some(Command::Assign { slots, .. }) => slots.push((step.slot, step.to)),
                _ => commands.push(Command::Assign { from: step.from, slots: vec![(step.slot, step.to)] }),
            }
        }
        commands.extend(plan.begin.iter().map(|step| Command::BeginMove { slot: step.slot, to: step.to }));
        commands
    }
}
