//! Metrics for this node's view of the cluster.

use std::sync::OnceLock;

use metrics::{Gauge, gauge};

use crate::fitness::Fault;
use crate::plan;
use crate::ring::NodeId;
use crate::state::{State, Status};

pub struct Metrics {
    nodes: Gauge,
    down: Gauge,
    moving: Gauge,
    has_leader: Gauge,
    slots: Gauge,
    misplaced: Gauge,
    leader: Gauge,
    term: Gauge,
    applied: Gauge,
    unfit: [(Fault, Gauge); 4],
}

pub fn metrics() -> &'static Metrics {
    static METRICS: OnceLock<Metrics> = OnceLock::new();
    METRICS.get_or_init(|| Metrics {
        nodes: gauge!(description: "Cluster members known to this node.", "hubbub_cluster_group_nodes"),
        down: gauge!(description: "Cluster nodes that are down.", "hubbub_cluster_group_down"),
        moving: gauge!(description: "Slots moving between nodes.", "hubbub_cluster_group_moving"),
        has_leader: gauge!(
            description: "1 while the cluster has a leader and a quorum. At 0, slots and membership cannot change.",
            "hubbub_cluster_group_led"
        ),
        slots: gauge!(description: "Slots owned by this node.", "hubbub_cluster_group_slots"),
        misplaced: gauge!(description: "Slots not yet on their target node.", "hubbub_cluster_group_misplaced"),
        leader: gauge!(description: "1 on the cluster leader.", "hubbub_cluster_group_leader"),
        term: gauge!(description: "Raft term. Rises with every election.", "hubbub_cluster_group_term"),
        applied: gauge!(
            description: "Last applied Raft index. A node far below the others is not receiving updates.",
            "hubbub_cluster_group_applied_entries"
        ),
        unfit: Fault::ALL.map(|fault| {
            let gauge = gauge!(
                description: "1 while this node is unfit. Other nodes serve its rooms and clients until the fault ends.",
                "hubbub_cluster_unfit", "reason" => fault.label()
            );
            (fault, gauge)
        }),
    })
}

impl Metrics {
    pub fn record_state(&self, local_node: NodeId, state: &State, has_leader: bool) {
        let down = state.nodes.values().filter(|node| node.status == Status::Down).count();
        self.nodes.set(state.nodes.len() as f64);
        self.down.set(down as f64);
        self.moving.set(state.slots.iter().filter(|slot| slot.moving.is_some()).count() as f64);
        self.has_leader.set(f64::from(has_leader));
        self.slots.set(state.slots.iter().filter(|slot| slot.owner == local_node).count() as f64);
        let plan = plan::plan(state, usize::MAX);
        self.misplaced.set((plan.assign.len() + plan.begin.len() + plan::in_flight(state).count()) as f64);
    }

    pub fn record_fitness(&self, unfit: Option<Fault>) {
        self.unfit.iter().for_each(|(fault, gauge)| gauge.set(f64::from(unfit == Some(*fault))));
    }

    pub fn record_raft(&self, is_leader: bool, term: u64, applied: u64) {
        self.leader.set(f64::from(is_leader));
        self.term.set(term as f64);
        self.applied.set(applied as f64);
    }
}
