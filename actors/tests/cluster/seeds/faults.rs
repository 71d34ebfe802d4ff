//! Faults of nodes, links and the slot table.

use cluster::NodeId;
use tokio::time::Instant;

use super::run::Run;
use crate::support::SLOTS;

impl Run {
    pub fn move_slots(&mut self, to: u64, uninformed: u64) {
        let bits = self.rng.next() & self.rng.next();
        self.record(format!("{:08b} move to {to}, without telling {uninformed}", bits & ((1 << SLOTS) - 1)));
        let orphaned = self.orphaned.map(NodeId);
        self.stale_table_since = (uninformed > 0).then(|| self.stale_table_since.unwrap_or_else(Instant::now));
        self.cluster.move_slots_without_telling(
            to,
            |slot, owner| bits >> slot.0 & 1 == 1 && owner != NodeId(to) && Some(owner) != orphaned,
            uninformed,
        );
    }

    pub fn break_link(&mut self, nodes: &[u64]) {
        let [a, b] = [(); 2].map(|()| NodeId(self.rng.pick(nodes).expect("a node is left")));
        if self.rng.chance(500) {
            self.record(format!("the link from {} to {} is cut", a.0, b.0));
            self.cluster.net.cut(a, b);
        } else {
            self.record(format!("{} and {} lose their connections", a.0, b.0));
            self.cluster.net.break_between(a, b);
        }
    }

    pub fn heal(&mut self) {
        self.record("all links heal and all nodes get the table".into());
        let ids: Vec<NodeId> = self.cluster.nodes.iter().map(|node| node.id).collect();
        ids.iter().for_each(|from| ids.iter().for_each(|to| self.cluster.net.heal(*from, *to)));
        self.distribute_table();
    }

    pub fn distribute_table(&mut self) {
        self.stale_table_since = None;
        self.cluster.move_slots(0, |_, _| false);
    }

    pub fn crash(&mut self, node: u64) {
        if self.orphaned.is_none() && self.cluster.nodes.len() > 2 {
            self.record(format!("{node} is killed"));
            self.cluster.crash(node);
            self.edges.remove(&NodeId(node));
            self.connects.retain(|(at, ..)| at.0 != node);
            self.users.iter_mut().for_each(|sim_user| sim_user.devices.retain(|(at, _)| at.0 != node));
            self.requeue_pending(|(at, _)| at.0 == node);
            self.orphaned = Some(node);
        }
    }

    pub fn reassign_slots(&mut self, successor: u64) {
        if let Some(lost) = self.orphaned.take() {
            self.record(format!("{successor} takes over the slots of {lost}"));
            self.cluster.reassign_slots(successor, lost);
        }
    }
}
