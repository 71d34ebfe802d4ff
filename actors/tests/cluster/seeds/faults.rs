//! Faults of nodes, links, the store and the slot table.

use std::time::Duration;

use cluster::NodeId;
use store::sim::Fault;
use tokio::time::Instant;

use super::run::Run;
use crate::support::SLOTS;

const PAUSE_TIME: Duration = Duration::from_secs(3);
const LINK_DELAYS: [Duration; 2] = [Duration::from_millis(200), Duration::from_millis(900)];
/// Twice the time in which a healthy store normally gets a marker.
const SAVE_TIME: Duration = Duration::from_secs(10);

impl Run {
    pub fn move_slots(&mut self, to: u64, uninformed: u64) {
        let bits = self.rng.next() & self.rng.next();
        self.record(format!("{:08b} move to {to}, without telling {uninformed}", bits & ((1 << SLOTS) - 1)));
        let orphaned = self.orphaned.map(NodeId);
        self.stale_table_since = (uninformed > 0).then(|| self.stale_table_since.unwrap_or_else(Instant::now));
        self.cluster.move_slots_without_notifying(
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

    pub fn delay_link(&mut self, from: u64, to: u64) {
        let time = self.rng.pick_from(&LINK_DELAYS).expect("there is a choice");
        self.record(format!("the link from {from} to {to} is late by {time:?}"));
        self.cluster.node(to).delay_link_from(from, time);
        self.paused_until = self.paused_until.max(Instant::now() + time);
    }

    /// Only the node's handling of its peers stands still. It resumes under its old table.
    pub fn pause(&mut self, node: u64, successor: u64) {
        self.record(format!("{node} is paused"));
        self.cluster.node(node).pause(PAUSE_TIME);
        self.paused_until = self.paused_until.max(Instant::now()) + PAUSE_TIME;
        self.maybe_fail_over(node, successor);
    }

    pub fn isolate(&mut self, node: u64, successor: u64) {
        self.record(format!("{node} is isolated"));
        for other in self.cluster.nodes.iter().map(|other| other.id).filter(|other| other.0 != node) {
            self.cluster.net.cut(NodeId(node), other);
            self.cluster.net.cut(other, NodeId(node));
        }
        self.maybe_fail_over(node, successor);
    }

    fn maybe_fail_over(&mut self, node: u64, successor: u64) {
        if node != successor && self.rng.chance(500) {
            self.record(format!("{successor} takes over the slots of {node}, which is not told"));
            self.stale_table_since.get_or_insert_with(Instant::now);
            self.cluster.reassign_slots(successor, node);
        }
    }

    pub fn drain(&mut self, node: u64, successor: u64) {
        if node == successor {
            return;
        }
        self.record(format!("{node} is drained to {successor}"));
        self.stale_table_since = None;
        self.cluster.move_slots(successor, |_, owner| owner == NodeId(node));
        let connections: Vec<u32> = self.edges[&NodeId(node)].connections.keys().copied().collect();
        connections.into_iter().for_each(|index| self.close(NodeId(node), index));
    }

    pub fn fail_store(&mut self) {
        self.record("the store fails".into());
        self.store_healthy_since = None;
        self.cluster.store.set_faults(|_| Fault::Dropped);
        self.cluster.store.fail_reads(usize::MAX);
    }

    pub fn heal(&mut self) {
        self.record("the store and all links heal, and all nodes get the table".into());
        self.cluster.store.set_faults(|_| Fault::None);
        self.cluster.store.fail_reads(0);
        self.store_healthy_since.get_or_insert_with(Instant::now);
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
            self.rest_calls.extract_if(.., |(at, ..)| at.0 == node).for_each(|(.., call)| call.abort());
            self.membership_changes.extract_if(.., |(at, _)| at.0 == node).for_each(|(_, task)| task.abort());
            let has_saved = self.store_healthy_since.is_some_and(|since| since.elapsed() > SAVE_TIME);
            let stored = self.crash_noticed_at..if has_saved { Instant::now() - SAVE_TIME } else { self.crash_noticed_at };
            self.crash_noticed_at = Instant::now() + Duration::from_secs(1);
            for sim_user in &mut self.users {
                sim_user.devices.retain(|(at, _)| at.0 != node);
                sim_user.expected.on_crash(NodeId(node), stored.clone());
            }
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
