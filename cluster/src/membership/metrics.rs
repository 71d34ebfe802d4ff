//! Metrics for this node's view of the cluster.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use metrics::{Gauge, gauge};
use parking_lot::Mutex;

use crate::fitness::Fault;
use crate::plan;
use crate::ring::NodeId;
use crate::state::{State, Status};

pub struct Metrics {
    node_id: Gauge,
    members: Mutex<BTreeMap<NodeId, Gauge>>,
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
        node_id: gauge!(description: "The ID by which commands, logs and dashboards name this node.", "hubbub_cluster_node_id"),
        members: Mutex::default(),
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
    pub(crate) fn record_state(&self, local_node: NodeId, state: &State, has_leader: bool) {
        let down = state.nodes.values().filter(|node| node.status == Status::Down).count();
        self.node_id.set(local_node.0 as f64);
        self.record_members(state);
        self.nodes.set(state.nodes.len() as f64);
        self.down.set(down as f64);
        self.moving.set(state.slots.iter().filter(|slot| slot.moving.is_some()).count() as f64);
        self.has_leader.set(f64::from(has_leader));
        self.slots.set(state.slots.iter().filter(|slot| slot.owner == local_node).count() as f64);
        let plan = plan::plan(state, usize::MAX);
        self.misplaced.set((plan.assign.len() + plan.begin.len() + plan::in_flight(state).count()) as f64);
    }

    /// A member that has vanished from service discovery is visible only in the other nodes' metrics.
    fn record_members(&self, state: &State) {
        let mut members = self.members.lock();
        for id in state.nodes.keys() {
            members.entry(*id).or_insert_with(|| {
                gauge!(
                    description: "Each member's status as this node knows it. 0 is removed, 1 joining, 2 active, 3 draining and 4 down.",
                    "hubbub_cluster_member_status", "member" => id.0.to_string()
                )
            });
        }
        for (id, gauge) in members.iter() {
            gauge.set(match state.nodes.get(id).map(|node| node.status) {
                None => 0.0,
                Some(Status::Joining) => 1.0,
                Some(Status::Active) => 2.0,
                Some(Status::Draining) => 3.0,
                Some(Status::Down) => 4.0,
            });
        }
    }

    pub(crate) fn record_fitness(&self, unfit: Option<Fault>) {
        self.unfit.iter().for_each(|(fault, gauge)| gauge.set(f64::from(unfit == Some(*fault))));
    }

    pub(crate) fn record_raft(&self, is_leader: bool, term: u64, applied: u64) {
        self.leader.set(f64::from(is_leader));
        self.term.set(term as f64);
        self.applied.set(applied as f64);
    }
}
