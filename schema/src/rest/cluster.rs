//! Bodies for the cluster page of the admin area.

use serde::{Deserialize, Serialize};

/// `job` for a job queue, `feed` for a change feed consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum BacklogKind {
    Job,
    Feed,
}

response_bodies! {
    /// `GET /v1/admin/cluster`
    ClusterStatus {
        /// The node that answered.
        node: u64,
        /// Absent without a quorum.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        leader: Option<u64>,
        nodes: Vec<ClusterNode>,
        /// The node that owns each slot.
        owners: Vec<u64>,
        /// The slots that are moving between nodes.
        moving: Vec<u16>,
        backlogs: Vec<Backlog>,
        /// When the last complete backup ended.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        backup_succeeded_at: Option<u64>,
        /// When a backup last failed or lacked files.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        backup_failed_at: Option<u64>,
        /// The last hour in steps of 30 s, oldest first, summed over the nodes that responded. A node's history starts with its process.
        history: Vec<LoadSample>,
    }
    ClusterNode {
        node: u64,
        /// Empty for a node that runs alone.
        address: String,
        zone: String,
        release: String,
        /// As in `hubbub cluster status`, such as `active`, `draining` or `down`.
        state: String,
        voter: bool,
        /// Absent if the node did not respond.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        health: Option<NodeHealth>,
    }
    NodeHealth {
        ready: bool,
        /// The failing health checks, each as `name: reason`.
        problems: Vec<String>,
        /// The features that the node's configuration turns off or limits, each as `name: description`.
        limitations: Vec<String>,
        connections: u64,
        memory_bytes: u64,
        /// Present for a node with the embedded store.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        disk_free_bytes: Option<u64>,
    }
    /// Background work that is waiting.
    Backlog {
        kind: BacklogKind,
        /// The name of the queue or consumer. A webhook's consumer is `webhook:<id>`.
        name: String,
        /// The age of the oldest waiting work on any node.
        lag_ms: u64,
        /// For a feed, the rooms whose last attempt failed. For a queue, the attempts that failed in the last hour.
        failing: u64,
    }
    /// The load during the 30 s before `at`.
    #[derive(Copy, Default)]
    LoadSample {
        at: u64,
        connections: u64,
        /// Messages accepted.
        messages: u64,
        /// The number of timed deliveries, and the sum of their latencies from room to socket.
        deliveries: u64,
        delivery_us: u64,
        cpu_ms: u64,
        memory_bytes: u64,
    }
}
