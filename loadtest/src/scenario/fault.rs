//! Pure. The kinds of fault that a scenario can inject. `run` and `cluster` implement them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// Connections drop without a close frame, then reconnect and resume.
    #[serde(rename = "disconnect")]
    Cut,
    /// The node is killed (SIGKILL) and started again.
    Kill,
    /// The node is paused (SIGSTOP) and resumed (SIGCONT) after `duration`.
    Pause,
    /// The node is stopped gracefully (SIGTERM) and restarted.
    Restart,
    /// The node is killed, then the current leader; both are restarted.
    KillTwo,
    /// All nodes are restarted, one after the other.
    #[serde(rename = "rolling_restart")]
    Roll,
    /// All slots are moved away from the node, and it is restarted.
    Drain,
    /// A new node joins; then the node is stopped and removed.
    Replace,
    /// The node is partitioned from the other nodes.
    #[serde(rename = "partition")]
    Split,
    /// Packets from other nodes to the node are dropped.
    #[serde(rename = "drop_inbound")]
    DropIncoming,
    /// Packets from the node to other nodes are dropped.
    #[serde(rename = "drop_outbound")]
    DropOutgoing,
    /// The node reaches neither the others nor the store process.
    #[serde(rename = "isolate")]
    Isolated,
    /// The node and the next one do not reach each other.
    #[serde(rename = "partition_pair")]
    Between,
    /// Each node reaches only its two neighbours.
    #[serde(rename = "partition_ring")]
    Ring,
    /// A `share` of all packets between nodes is lost.
    Loss,
    /// No node reaches the store process.
    #[serde(rename = "store_partition")]
    StoreCut,
    /// The store process is killed (SIGKILL) and restarted. With a database, one node is killed and its supervisor must restart it.
    StoreKill,
    /// The store process or a database node is paused (SIGSTOP) and resumed (SIGCONT) after `duration`.
    StorePause,
    /// The node's clock goes an hour ahead, and after half of `duration` an hour behind.
    Clock,
}

/// The setup that a fault requires. Each variant includes the ones before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultRequirement {
    Nothing,
    /// A node started by the harness.
    Node,
    /// A cluster started by the harness.
    Cluster,
    /// A cluster in network namespaces.
    Net,
}

impl FaultRequirement {
    pub fn text(self) -> &'static str {
        match self {
            Self::Nothing => "nodes",
            Self::Node => "node started by the harness",
            Self::Cluster => "cluster started by the harness",
            Self::Net => "cluster in network namespaces",
        }
    }
}

impl FaultKind {
    /// The name in reports and histories.
    pub fn text(self) -> &'static str {
        match self {
            Self::Cut => "cut",
            Self::Kill => "kill",
            Self::Pause => "pause",
            Self::Restart => "restart",
            Self::KillTwo => "kill_two",
            Self::Roll => "roll",
            Self::Drain => "drain",
            Self::Replace => "replace",
            Self::Split => "split",
            Self::DropIncoming => "deaf",
            Self::DropOutgoing => "mute",
            Self::Isolated => "alone",
            Self::Between => "between",
            Self::Ring => "ring",
            Self::Loss => "loss",
            Self::StoreCut => "store_cut",
            Self::StoreKill => "store_kill",
            Self::StorePause => "store_pause",
            Self::Clock => "clock",
        }
    }

    pub(crate) fn requirement(self) -> FaultRequirement {
        match self {
            Self::Cut => FaultRequirement::Nothing,
            Self::Kill | Self::Pause | Self::Restart => FaultRequirement::Node,
            Self::KillTwo | Self::Roll | Self::Drain | Self::Replace | Self::StoreKill | Self::StorePause | Self::Clock => {
                FaultRequirement::Cluster
            }
            Self::Split
            | Self::DropIncoming
            | Self::DropOutgoing
            | Self::Isolated
            | Self::Between
            | Self::Ring
            | Self::Loss
            | Self::StoreCut => FaultRequirement::Net,
        }
    }
}

/// The cluster node that a fault targets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FaultTarget {
    /// Each node in turn.
    #[default]
    #[serde(rename = "round_robin")]
    Turn,
    /// The current leader.
    Leader,
    /// Any follower.
    Follower,
}
