//! Logs membership and leader changes on every node, and keeps the latest ones for `hubbub cluster status`.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::SystemTime;

use cluster::{Member, NodeId, State, Status};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// Beyond this limit, the oldest event is dropped.
const EVENTS_MAX: usize = 10;

/// The latest membership events since this node started.
#[derive(Default)]
pub struct MembershipHistory(Mutex<VecDeque<MembershipEvent>>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipEvent {
    /// RFC 3339, in UTC.
    pub at: String,
    pub node: u64,
    #[serde(rename = "what")]
    pub description: String,
}

impl MembershipHistory {
    /// Returns the events, oldest first.
    pub fn events(&self) -> Vec<MembershipEvent> {
        self.0.lock().iter().cloned().collect()
    }
    fn record(&self, node: NodeId, description: &str) {
        let mut events = self.0.lock();
        events.push_back(MembershipEvent { at: super::format_time(SystemTime::now()), node: node.0, description: description.into() });
        let excess = events.len().saturating_sub(EVENTS_MAX);
        events.drain(..excess);
    }
}

/// Runs until this node's cluster membership stops.
pub async fn record_history(member: Arc<Member>, history: Arc<MembershipHistory>) {
    let local_id = member.membership().node();
    let mut state = member.membership().watch();
    let mut leader = None;
    let mut before = statuses(&state.borrow_and_update());
    loop {
        tokio::select! {
            changed = state.changed() => {
                if changed.is_err() {
                    return;
                }
                let now = statuses(&state.borrow_and_update());
                status_changes(&before, &now).into_iter().filter(|(node, _)| *node != local_id).for_each(|(node, change)| {
                    match change {
                        StatusChange::Down => tracing::warn!(node = node.0, "a node {}", change.as_text()),
                        _ => tracing::info!(node = node.0, "a node {}", change.as_text()),
                    }
                    history.record(node, change.as_text());
                });
                before = now;
            }
            now = member.membership().wait_for_new_leader(leader) => {
                leader = Some(now);
                tracing::info!(node = now.0, "cluster leader elected");
                history.record(now, "became the leader");
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StatusChange {
    Joined,
    Down,
    Recovered,
    Draining,
    Removed,
}

impl StatusChange {
    fn as_text(self) -> &'static str {
        match self {
            Self::Joined => "has joined",
            Self::Down => "is down; its rooms and sessions fail over",
            Self::Recovered => "is back",
            Self::Draining => "is draining",
            Self::Removed => "was removed from the cluster",
        }
    }
}

type Statuses = BTreeMap<NodeId, Status>;

fn statuses(state: &State) -> Statuses {
    state.nodes.iter().map(|(id, node)| (*id, node.status)).collect()
}

/// Returns the changes in node ID order, with removals last.
fn status_changes(before: &Statuses, now: &Statuses) -> Vec<(NodeId, StatusChange)> {
    let changed = now.iter().filter_map(|(node, status)| {
        let change = match (before.get(node), status) {
            (previous, status) if previous == Some(status) => return None,
            (None | Some(Status::Joining), Status::Active) => StatusChange::Joined,
            (_, Status::Active) => StatusChange::Recovered,
            (_, Status::Down) => StatusChange::Down,
            (_, Status::Draining) => StatusChange::Draining,
            (_, Status::Joining) => return None,
        };
        Some((*node, change))
    });
    let removed = before.keys().filter(|node| !now.contains_key(node)).map(|node| (*node, StatusChange::Removed));
    changed.chain(removed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_joined_down_recovered_and_removed_nodes() {
        let statuses_of = |nodes: &[(u64, Status)]| -> Statuses { nodes.iter().map(|(id, status)| (NodeId(*id), *status)).collect() };
        let before = statuses_of(&[(1, Status::Active), (2, Status::Joining), (3, Status::Active), (4, Status::Down), (5, Status::Down)]);
        let now = statuses_of(&[(1, Status::Active), (2, Status::Active), (3, Status::Down), (4, Status::Active)]);
        let expected = [
            (NodeId(2), StatusChange::Joined),
            (NodeId(3), StatusChange::Down),
            (NodeId(4), StatusChange::Recovered),
            (NodeId(5), StatusChange::Removed),
        ];
        assert_eq!(status_changes(&before, &now), expected);
        assert_eq!(status_changes(&now, &now), []);
    }
}
