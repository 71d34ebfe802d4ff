//! Tells a node that no leader reaches whether the cluster has continued without it.
//!
//! From the inside, being cut off looks like the other nodes having stopped, in which case the node must keep serving. The leader
//! therefore lists the nodes that are down in the store, and a node without a quorum reads that list.

use std::sync::Arc;
use std::time::Duration;

use cluster::{Membership, NodeId, State, Status};
use schema::record::{Key, Record, Table};
use serde::{Deserialize, Serialize};
use store::{Expect, Records, RecordsExt};

const READ_INTERVAL: Duration = Duration::from_millis(250);
const WRITE_RETRY_DELAY: Duration = Duration::from_millis(500);

/// An outdated list is harmless, because an incarnation that is down never returns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Exclusions {
    cluster: u128,
    /// Node IDs and incarnations.
    down: Vec<(NodeId, u64)>,
}

impl Exclusions {
    fn key_of() -> Key {
        Key::new(Table::Installations, &[b"down nodes"], &[])
    }

    fn of(state: &State) -> Self {
        let down = state.nodes.iter().filter(|(_, node)| node.status == Status::Down);
        Self { cluster: state.cluster, down: down.map(|(id, node)| (*id, node.incarnation)).collect() }
    }

    fn incarnation_of(&self, cluster: u128, node: NodeId) -> Option<u64> {
        self.down.iter().find(|(id, _)| self.cluster == cluster && *id == node).map(|(_, incarnation)| *incarnation)
    }
}

impl Record for Exclusions {
    const TABLE: Table = Table::Installations;

    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// Runs until the membership stops.
pub async fn exchange(membership: Membership, records: Arc<dyn Records>) {
    tokio::select! {
        () = write_as_leader(&membership, &*records) => {}
        () = read_without_quorum(&membership, &*records) => {}
        _ = membership.stopped() => {}
    }
}

async fn write_as_leader(membership: &Membership, records: &dyn Records) {
    let mut state = membership.watch();
    let mut written = None;
    loop {
        let current = Exclusions::of(&state.borrow_and_update());
        if current.down.is_empty() || written.as_ref() == Some(&current) {
            if state.changed().await.is_err() {
                return;
            }
        } else if membership.status().leader == Some(membership.node()) && records.store(&current, Expect::Any).await.is_ok() {
            written = Some(current);
        } else {
            // A follower keeps checking too, because the leader may resign before it has written the list.
            _ = tokio::time::timeout(WRITE_RETRY_DELAY, state.changed()).await;
        }
    }
}

async fn read_without_quorum(membership: &Membership, records: &dyn Records) {
    let identity = membership.identity();
    let mut quorum = membership.watch_quorum();
    while quorum.wait_for(Option::is_some).await.is_ok() {
        if let Ok(Some((exclusions, _))) = records.fetch::<Exclusions>(Exclusions::key_of()).await
            && let Some(incarnation) = exclusions.incarnation_of(identity.cluster, identity.node)
        {
            membership.on_excluded(incarnation);
        }
        tokio::time::sleep(READ_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_list_applies_only_to_its_cluster_and_nodes() {
        let cluster = u128::MAX - 1;
        let stored = Exclusions { cluster, down: vec![(NodeId(4), 17)] }.encode_row();
        let list = Exclusions::decode_row(&stored).unwrap();
        assert_eq!(list.incarnation_of(cluster, NodeId(4)), Some(17));
        assert_eq!(list.incarnation_of(cluster, NodeId(5)), None);
        assert_eq!(list.incarnation_of(7, NodeId(4)), None);
    }
}
