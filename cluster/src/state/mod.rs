//! Pure. The replicated cluster state: the members, and each slot's owner and grant. Only Raft log entries change it and it reads no clock,
//! so every node computes the same state. `plan` decides what should change.

mod apply;
mod command;

use std::collections::BTreeMap;

use schema::SlotId;
use schema::level::FeatureLevel;
use serde::{Deserialize, Serialize};

use crate::ring::{NodeId, Placement, Table};

pub use command::{Command, Outcome, Refusal, Spec};

/// The maximum cluster size, including nodes that are down but not removed.
pub const NODES_MAX: usize = 1_024;
pub const SLOTS_MAX: u16 = 16_384;
/// An epoch is `grant << 16 | activation`, in 64 bits.
pub const GRANT_MAX: u64 = (1 << 48) - 1;
pub const ADDRESS_BYTES_MAX: usize = 262;
/// The maximum number of unused invitations.
pub const INVITES_MAX: usize = 64;
pub(crate) const ZONE_BYTES_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Has an ID and receives the log, but serves nothing until it activates.
    Joining,
    Active,
    /// Serves its slots while handing them over.
    Draining,
    /// Missed its heartbeats, so its slots are reassigned. It remains a member, and returns by committing `Activate`.
    Down,
}

/// Whether a node ID belongs to the cluster, according to one state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MembershipStatus {
    Member,
    /// Permanent, because IDs are never reused.
    Removed,
    /// The node may have joined after this state's version.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    #[serde(flatten)]
    pub spec: Spec,
    pub status: Status,
    /// The log index of the process's activation. `Down` applies to one incarnation, not to the node ID.
    pub incarnation: u64,
    /// The invitation that the node joined with. It is cleared on activation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invite: Option<[u8; 32]>,
    /// The SHA-256 of the certificate before the one in `spec`. The node presents it until the new one is known everywhere.
    #[serde(rename = "before", default, skip_serializing_if = "Option::is_none")]
    pub previous_fingerprint: Option<[u8; 32]>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The index of the last entry that changed anything.
    pub version: u64,
    /// The cluster's permanent, unique ID.
    pub cluster: u128,
    /// Indexed by slot number. The length is a power of two and never changes. Invariant: every owner is in `nodes`.
    pub slots: Vec<Placement>,
    pub nodes: BTreeMap<NodeId, Node>,
    /// The highest grant issued so far. Invariant: every new grant is higher.
    pub granted: u64,
    /// The hashes of unused join secrets, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invites: Vec<[u8; 32]>,
    /// The operator's limit on concurrent moves, if set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moves_in_flight: Option<u16>,
}

impl State {
    pub fn is_founded(&self) -> bool {
        !self.slots.is_empty()
    }

    pub fn table(&self) -> Table {
        Table { version: self.version, slots: self.slots.clone() }
    }

    pub fn slot(&self, slot: SlotId) -> Option<&Placement> {
        self.slots.get(usize::from(slot.0))
    }

    pub fn has_status(&self, node: NodeId, status: Status) -> bool {
        self.nodes.get(&node).is_some_and(|node| node.status == status)
    }

    /// Whether `invite` admits a node at `address`: it is unused, or was used from that address by a node that has not yet activated.
    pub(crate) fn is_invited(&self, invite: [u8; 32], address: &str) -> bool {
        let is_retry = |node: &Node| node.status == Status::Joining && node.invite == Some(invite) && node.spec.address == address;
        self.invites.contains(&invite) || self.nodes.values().any(is_retry)
    }

    /// Whether a certificate (SHA-256) issued by the cluster's CA is valid for this node. The CA's signature alone is enough for a node
    /// that has not activated and so has no recorded fingerprint, and for one whose ID is above this state's version and so joined later.
    pub fn trusts(&self, node: NodeId, fingerprint: [u8; 32]) -> bool {
        match self.nodes.get(&node) {
            Some(known) => {
                let recorded = known.spec.fingerprint;
                recorded == [0; 32] || recorded == fingerprint || known.previous_fingerprint == Some(fingerprint)
            }
            None => node.0 > self.version,
        }
    }

    /// IDs are log indexes, so an absent node whose ID is at most the state's version has been removed.
    pub fn membership_status(&self, node: NodeId) -> MembershipStatus {
        match self.nodes.contains_key(&node) {
            true => MembershipStatus::Member,
            false if self.is_founded() && node.0 <= self.version => MembershipStatus::Removed,
            false => MembershipStatus::Unknown,
        }
    }

    /// The highest feature level that every member supports. Members that are down count until they are removed.
    pub fn feature_level(&self) -> FeatureLevel {
        self.nodes.values().map(|node| node.spec.feature_level()).min().unwrap_or_default()
    }

    pub fn slot_count_of(&self, node: NodeId) -> usize {
        self.slots.iter().filter(|slot| slot.owner == node).count()
    }
}
