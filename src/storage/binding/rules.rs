//! Pure. Decides whether a member of a cluster may use a store.

use serde::{Deserialize, Serialize};
use store::identity::{ClusterId, StoreIdentity};
use uuid::Uuid;

/// What a node records about the store that its cluster serves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownStore {
    pub id: Uuid,
    pub origin: Uuid,
    /// Only for messages.
    pub location: String,
    pub is_shared: bool,
    /// When the node last started on the store, or an offline command changed it.
    pub started_at: u64,
    /// The addresses of the cluster's members.
    pub members: Vec<String>,
}

impl KnownStore {
    pub fn new(store: &StoreIdentity, location: String, is_shared: bool, started_at: u64) -> Self {
        Self { id: store.id, origin: store.origin, location, is_shared, started_at, members: Vec::new() }
    }

    /// Whether `other` has the same data as it was before this store was last used.
    pub(crate) fn is_newer_than(&self, other: &StoreIdentity) -> bool {
        other.origin == self.origin && other.id != self.id && other.created_at < self.started_at
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Stay,
    /// The node's data lives on in this store, or was checked by [`super::embedded`]. It may leave its cluster for the store's.
    Leave,
    /// The node has served its embedded store since this copy of it was made.
    OutdatedCopy,
    OtherStore,
}

/// `known` is `None` if the node last ran an earlier release, and `store` if the store is empty. An embedded store has no claim.
pub fn judge(cluster: ClusterId, known: Option<&KnownStore>, store: Option<&StoreIdentity>, is_shared: bool) -> Verdict {
    if is_shared && store.is_some_and(|store| store.cluster() == Some(cluster)) {
        return Verdict::Stay;
    }
    let Some(known) = known else {
        return match store.filter(|store| store.claim.is_none()) {
            _ if !is_shared => Verdict::Stay,
            Some(unclaimed) if unclaimed.is_successor() => Verdict::Leave,
            Some(_) => Verdict::Stay,
            None => Verdict::OtherStore,
        };
    };
    match store.filter(|store| store.origin == known.origin) {
        // A node that is back on the embedded store that it once had has more likely lost its settings.
        Some(source) if !is_shared && known.is_shared && (known.is_newer_than(source) || is_cloned_from(known, source)) => {
            Verdict::OtherStore
        }
        Some(_) if known.is_shared => Verdict::Leave,
        None if known.is_shared => Verdict::OtherStore,
        _ if !is_shared => Verdict::Stay,
        Some(copy) if known.is_newer_than(copy) => Verdict::OutdatedCopy,
        _ => Verdict::Leave,
    }
}

/// Whether the shared store began as a copy of this store's directory. One that was moved back would have a claim.
fn is_cloned_from(shared: &KnownStore, embedded: &StoreIdentity) -> bool {
    embedded.id == shared.id && embedded.claim.is_none()
}

#[cfg(test)]
mod tests {
    use store::identity::Claim;

    use super::Verdict::{Leave, OtherStore, OutdatedCopy, Stay};
    use super::*;

    const OURS: ClusterId = [1; 32];
    const THEIRS: ClusterId = [2; 32];

    fn store(id: u128, origin: u128, cluster: Option<ClusterId>) -> StoreIdentity {
        let claim = cluster.map(|cluster| Claim { cluster, members: Vec::new() });
        StoreIdentity { id: Uuid::from_u128(id), origin: Uuid::from_u128(origin), created_at: 100, claim, copy: None }
    }

    fn known(is_shared: bool, started_at: u64) -> KnownStore {
        let id = Uuid::from_u128(1);
        KnownStore { id, origin: id, location: String::new(), is_shared, started_at, members: Vec::new() }
    }

    /// On its own store, an unclaimed copy, a claimed copy, another installation's store and an empty one.
    fn verdicts(known: Option<&KnownStore>, is_shared: bool) -> [Verdict; 5] {
        let stores = [store(1, 1, Some(OURS)), store(2, 1, None), store(2, 1, Some(THEIRS)), store(3, 3, Some(THEIRS))];
        std::array::from_fn(|index| judge(OURS, known, stores.get(index), is_shared))
    }

    #[test]
    fn a_member_follows_its_data_and_nothing_else() {
        assert_eq!(verdicts(Some(&known(true, 200)), true), [Stay, Leave, Leave, OtherStore, OtherStore]);
        assert_eq!(verdicts(Some(&known(true, 200)), false), [Leave, OtherStore, OtherStore, OtherStore, OtherStore]);
        assert_eq!(judge(OURS, Some(&known(true, 200)), Some(&store(1, 1, None)), false), OtherStore);
        // A backup was restored into the data directory since.
        assert_eq!(verdicts(Some(&known(true, 50)), false), [Leave, Leave, Leave, OtherStore, OtherStore]);
    }

    #[test]
    fn a_single_node_joins_any_shared_store_but_an_outdated_copy() {
        assert_eq!(verdicts(Some(&known(false, 50)), true), [Stay, Leave, Leave, Leave, Leave]);
        assert_eq!(verdicts(Some(&known(false, 200)), true), [Stay, OutdatedCopy, OutdatedCopy, Leave, Leave]);
        assert_eq!(verdicts(Some(&known(false, 200)), false), [Stay; 5]);
    }

    #[test]
    fn a_node_of_an_earlier_release_adopts_only_data_that_no_other_cluster_has() {
        assert_eq!(verdicts(None, true), [Stay, Leave, OtherStore, OtherStore, OtherStore]);
        assert_eq!(judge(OURS, None, Some(&store(1, 1, None)), true), Stay);
        assert_eq!(verdicts(None, false), [Stay; 5]);
    }
}
