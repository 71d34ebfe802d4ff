//! Pure. The state machine's commands and outcomes. They are stored in logs and exchanged between releases, so fields may only be added,
//! with a default, and a variant's meaning must never change (`tests/golden`).

use schema::SlotId;
use schema::level::FeatureLevel;
use serde::{Deserialize, Serialize};

use crate::ring::NodeId;

/// A node's description of itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spec {
    /// The `host:port` at which other nodes reach it.
    pub address: String,
    #[serde(default)]
    pub zone: String,
    /// Its share of the slots, relative to the other nodes' weights. With 0 it takes none.
    pub weight: u16,
    /// The SHA-256 of its certificate, or zeros while it has none.
    #[serde(default)]
    pub fingerprint: [u8; 32],
    /// The server's release name. A new kind of entry may be proposed only when every node runs a release that can read it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub release: String,
}

impl Spec {
    pub fn feature_level(&self) -> FeatureLevel {
        FeatureLevel::of_release(&self.release).1
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Command {
    /// Creates the cluster. The founding node gets every slot, under a grant higher than `highest_grant`.
    #[serde(rename = "found")]
    Bootstrap {
        cluster: u128,
        node: NodeId,
        spec: Spec,
        slots: u16,
        #[serde(rename = "above")]
        highest_grant: u64,
    },
    /// Adds a node, whose ID is the index of this entry, without an invitation. The server proposes `Admit` instead.
    Join { spec: Spec },
    /// Allows one join with the secret that has this SHA-256. Beyond [`INVITES_MAX`](super::INVITES_MAX), the oldest invitation is dropped.
    Invite { invite: [u8; 32] },
    /// Like `Join`, but requires and uses up an invitation. The node may reuse it until it activates, because the response may be lost.
    Admit { invite: [u8; 32], spec: Spec },
    /// Registers a new incarnation of the node and makes it `Active`, whatever its status. Its slots get a new grant higher than `above`,
    /// the highest grant that it saw in the store.
    Activate { node: NodeId, spec: Spec, above: u64 },
    /// Records the node's new certificate (SHA-256). The previous one stays trusted until the next change.
    Renew { node: NodeId, fingerprint: [u8; 32] },
    /// Marks the node as `Draining` and cancels moves to it. The planner then moves its slots away.
    Drain { node: NodeId },
    /// Marks one incarnation as down. A process that has activated since then stays up.
    Down { node: NodeId, incarnation: u64 },
    /// Removes a node that is not active and owns no slots.
    Remove { node: NodeId },
    /// The single-slot form of `BeginMoves`. The server does not propose it.
    BeginMove { slot: SlotId, to: NodeId },
    /// The single-slot form of `EndMoves`. The server does not propose it.
    EndMove { slot: SlotId, to: NodeId },
    /// Starts several moves in one entry, skipping those that are stale.
    BeginMoves { moves: Vec<(SlotId, NodeId)> },
    /// Completes moves, skipping those that are stale: each slot passes to its destination under a new grant. The old owner proposes it.
    EndMoves { moves: Vec<(SlotId, NodeId)> },
    /// Sets the maximum number of moves in flight; 0 pauses moves. Slots of down nodes are reassigned regardless.
    #[serde(rename = "pace")]
    SetMoveLimit { moves_in_flight: u16 },
    /// Reassigns slots, under a new grant, from a node that is down and cannot hand them over.
    Assign { from: NodeId, slots: Vec<(SlotId, NodeId)> },
    /// Raises a slot's grant because the store holds a higher epoch, as after restoring or copying a store or rebuilding the cluster.
    #[serde(rename = "raise")]
    RaiseGrant {
        slot: SlotId,
        owner: NodeId,
        #[serde(rename = "above")]
        highest_grant: u64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Done,
    Joined { node: NodeId, cluster: u128 },
    Active { incarnation: u64 },
    Refused(Refusal),
}

/// Why an entry changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    #[error("no cluster exists yet; create one with `hubbub cluster init`")]
    #[serde(rename = "not_founded")]
    NotBootstrapped,
    #[error("the token was already used or is from another cluster; create a new one with `hubbub cluster token`")]
    NotInvited,
    #[error("the cluster already exists; join it instead")]
    Founded,
    #[error("the slot count must be a power of two between 1 and 16,384, not {0}")]
    Slots(u16),
    #[error("slot {} does not exist", .0.0)]
    NoSlot(SlotId),
    #[error("node {} does not exist: it was removed or never joined", .0.0)]
    NoNode(NodeId),
    #[error("node {} is not active; use `hubbub cluster remove` for a node that is down", .0.0)]
    NotActive(NodeId),
    #[error("node {} still has slots; wait until `hubbub cluster status` shows that they have moved", .0.0)]
    OwnsSlots(NodeId),
    #[error("node {} is active: drain it first", .0.0)]
    StillActive(NodeId),
    #[error("the cluster state changed concurrently; retry")]
    Stale,
    #[error("the cluster has reached its limit of 1,024 nodes; remove unused nodes")]
    Full,
    #[error("an address is limited to 262 bytes, a zone or release name to 64")]
    TooLong,
    #[error("slot grant numbers are exhausted; create a new cluster and restore a backup into it")]
    Exhausted,
}
