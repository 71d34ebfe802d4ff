//! Combines the membership and the nodes' reports for the admin area.

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::Node;
use cluster::Member;
use cluster::plan::{in_flight, plan};
use schema::rest::{Backlog, ClusterNode, ClusterStatus, LoadSample};
use store::Records;

use super::node_report::{NodeReport, Reporter};
use crate::cluster::{NodeEntry, overview_of};

#[derive(Clone)]
pub struct ClusterView {
    node: Node,
    member: Arc<Member>,
    records: Arc<dyn Records>,
    reporter: Reporter,
}

impl ClusterView {
    /// Also serves this node's report to the other nodes.
    pub fn start(node: Node, member: Arc<Member>, records: Arc<dyn Records>, reporter: Reporter) -> Self {
        let served = reporter.clone();
        node.on_report(move || serde_json::to_string(&served.report()).unwrap_or_default());
        Self { node, member, records, reporter }
    }

    pub async fn status(&self) -> Result<ClusterStatus, store::Error> {
        let mut reports = self.reports().await;
        let backup = hubbub_backup::status::read(&*self.records).await?;
        let backlogs = merge_backlogs(reports.values().flat_map(|report| &report.backlogs));
        let history = merge_history(reports.values().flat_map(|report| &report.history));
        let status = self.member.membership().status();
        let overview = overview_of(&status);
        let slots = &status.state.slots;
        let describe = |NodeEntry { node, address, zone, status, votes, release, .. }| {
            let state = format!("{status:?}").to_lowercase();
            let health = reports.remove(&node).map(|report| report.health);
            ClusterNode { node, address, zone, release, state, voter: votes, health }
        };
        Ok(ClusterStatus {
            node: overview.node,
            leader: overview.leader,
            nodes: overview.nodes.into_iter().map(describe).collect(),
            owners: slots.iter().map(|slot| slot.owner.0).collect(),
            moving: in_flight(&status.state).chain(plan(&status.state, usize::MAX).begin).map(|moved| moved.slot.0).collect(),
            backlogs,
            backup_succeeded_at: backup.succeeded_at,
            backup_failed_at: backup.failed_at,
            history,
        })
    }

    pub async fn backlogs(&self) -> Vec<Backlog> {
        merge_backlogs(self.reports().await.values().flat_map(|report| &report.backlogs))
    }

    async fn reports(&self) -> BTreeMap<u64, NodeReport> {
        let peers = self.node.peer_reports().await.into_iter().filter_map(|(node, json)| Some((node, serde_json::from_str(&json).ok()?)));
        peers.chain([(self.member.ring().node().0, self.reporter.report())]).collect()
    }
}

fn merge_backlogs<'a>(all: impl Iterator<Item = &'a Backlog>) -> Vec<Backlog> {
    let mut merged = BTreeMap::new();
    for backlog in all {
        let total = merged.entry((backlog.kind, &backlog.name)).or_insert_with(|| Backlog { failing: 0, ..backlog.clone() });
        (total.lag_ms, total.failing) = (total.lag_ms.max(backlog.lag_ms), total.failing + backlog.failing);
    }
    merged.into_values().collect()
}

fn merge_history<'a>(all: impl Iterator<Item = &'a LoadSample>) -> Vec<LoadSample> {
    let mut merged = BTreeMap::new();
    for sample in all {
        let total = merged.entry(sample.at).or_insert(LoadSample { at: sample.at, ..LoadSample::default() });
        total.connections += sample.connections;
        total.messages += sample.messages;
        total.deliveries += sample.deliveries;
        total.delivery_us += sample.delivery_us;
        total.cpu_ms += sample.cpu_ms;
        total.memory_bytes += sample.memory_bytes;
    }
    merged.into_values().collect()
}

#[cfg(test)]
mod tests {
    use schema::rest::BacklogKind::{Feed, Job};

    use super::*;

    #[test]
    fn nodes_add_their_failures_and_load_and_the_longest_lag_counts() {
        let backlog = |kind, lag_ms, failing| Backlog { kind, name: "files".into(), lag_ms, failing };
        let merged = merge_backlogs([backlog(Feed, 5, 1), backlog(Job, 1, 0), backlog(Feed, 3, 2)].iter());
        assert_eq!(merged, [backlog(Job, 1, 0), backlog(Feed, 5, 3)]);
        let sample = |at, messages| LoadSample { at, messages, ..LoadSample::default() };
        assert_eq!(merge_history([sample(60, 1), sample(30, 2), sample(60, 4)].iter()), [sample(30, 2), sample(60, 5)]);
    }
}
