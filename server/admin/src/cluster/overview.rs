//! Pure. The cluster status for operators, as data and as text.

use std::fmt;

use cluster::membership::ClusterStatus;
use cluster::{NodeId, Status};
use serde::{Deserialize, Serialize};

use super::history::MembershipEvent;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overview {
    /// The reporting node.
    pub node: u64,
    /// `None` without a quorum.
    pub leader: Option<u64>,
    /// RFC 3339, in UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_quorum_since: Option<String>,
    /// Rises with every election.
    pub term: u64,
    /// The table's version, which is the same on all up-to-date nodes.
    pub version: u64,
    pub slots: usize,
    /// The number of slots that are moving between nodes.
    pub moving: usize,
    /// Maximum concurrent slot moves.
    #[serde(rename = "at_once")]
    pub concurrent_moves: usize,
    pub nodes: Vec<NodeEntry>,
    /// The latest membership events since the reporting node started, oldest first.
    #[serde(rename = "news", default)]
    pub events: Vec<MembershipEvent>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEntry {
    pub node: u64,
    pub address: String,
    pub zone: String,
    pub weight: u16,
    pub status: Status,
    pub votes: bool,
    pub slots: usize,
    /// The node's software version. Empty if unknown, as for a node that started while an older release was the leader.
    #[serde(default)]
    pub release: String,
}

pub fn of(status: &ClusterStatus) -> Overview {
    let state = &status.state;
    let entry = |(id, node): (&NodeId, &cluster::Node)| NodeEntry {
        node: id.0,
        address: node.spec.address.clone(),
        zone: node.spec.zone.clone(),
        weight: node.spec.weight,
        status: node.status,
        votes: status.voters.contains(id),
        slots: state.slot_count_of(*id),
        release: node.spec.release.clone(),
    };
    Overview {
        node: status.node.0,
        leader: status.leader.map(|leader| leader.0),
        no_quorum_since: status.no_quorum_since.map(super::format_time),
        term: status.term,
        version: state.version,
        slots: state.slots.len(),
        moving: state.slots.iter().filter(|slot| slot.moving.is_some()).count(),
        concurrent_moves: cluster::plan::moves_in_flight_max(state),
        nodes: state.nodes.iter().map(entry).collect(),
        events: Vec::new(),
    }
}

impl fmt::Display for Overview {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            out,
            "{:>8}  {:9}  {:6}  {:>5}  {:>6}  {:14}  {:12}  address",
            "node", "state", "voter", "slots", "weight", "release", "zone"
        )?;
        for entry in &self.nodes {
            let state = format!("{:?}", entry.status).to_lowercase();
            let votes = if self.leader == Some(entry.node) {
                "leader"
            } else if entry.votes {
                "yes"
            } else {
                "no"
            };
            let address = if entry.address.is_empty() { "not listening" } else { &entry.address };
            let node = entry.node;
            let slots = entry.slots;
            let weight = entry.weight;
            let zone = &entry.zone;
            let release = if entry.release.is_empty() { "?" } else { &entry.release };
            writeln!(out, "{node:>8}  {state:9}  {votes:6}  {slots:>5}  {weight:>6}  {release:14}  {zone:12}  {address}")?;
        }
        let version = self.version;
        let slots = self.slots;
        let moving = self.moving;
        let term = self.term;
        writeln!(out, "{slots} slots, {moving} moving; version {version}, term {term}, reported by node {}", self.node)?;
        if self.concurrent_moves == 0 {
            writeln!(out, "moves are paused; resume them with `hubbub cluster rebalance`")?;
        }
        for MembershipEvent { at, node, description } in &self.events {
            writeln!(out, "{at}  node {node} {description}")?;
        }
        match (&self.no_quorum_since, self.leader) {
            (Some(since), _) => writeln!(
                out,
                "no quorum since {since}: this is the last agreed state, which cannot change until a majority of voters is reachable"
            ),
            (None, Some(_)) => Ok(()),
            (None, None) => writeln!(out, "no leader: the cluster cannot change until one is elected"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_text_shows_the_leader_and_down_nodes() {
        let entry = |node, status, votes, slots| NodeEntry {
            node,
            address: format!("n{node}:7000"),
            zone: "east".into(),
            weight: 100,
            status,
            votes,
            slots,
            release: "0.1.0".into(),
        };
        let nodes = vec![entry(1, Status::Active, true, 256), entry(12, Status::Down, false, 0)];
        let events = vec![MembershipEvent { at: "2026-01-01T00:00:00Z".into(), node: 12, description: "is down".into() }];
        let mut overview = Overview {
            node: 1,
            leader: Some(1),
            no_quorum_since: None,
            term: 3,
            version: 40,
            slots: 256,
            moving: 0,
            concurrent_moves: 16,
            nodes,
            events,
        };
        let text = overview.to_string();
        let lines: Vec<_> = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>()).collect();
        assert_eq!(lines[1], ["1", "active", "leader", "256", "100", "0.1.0", "east", "n1:7000"]);
        assert_eq!(lines[2], ["12", "down", "no", "0", "100", "0.1.0", "east", "n12:7000"]);
        assert!(text.contains("2026-01-01T00:00:00Z  node 12 is down") && !text.contains("paused"));
        overview.concurrent_moves = 0;
        assert!(overview.to_string().contains("moves are paused"));
        overview.leader = None;
        assert!(overview.to_string().contains("no leader"));
        overview.no_quorum_since = Some(super::super::format_time(std::time::UNIX_EPOCH));
        assert!(overview.to_string().contains("no quorum since 1970-01-01T00:00:00Z"));
    }
}
