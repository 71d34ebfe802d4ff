//! The messages of the cluster lane. A request names its cluster and recipient, so a node that has inherited the address ignores it.

use openraft::error::{InstallSnapshotError, RaftError};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest, VoteResponse,
};
use serde::{Deserialize, Serialize};

use crate::fitness::{Fault, Report};
use crate::raft::TypeConfig;
use crate::ring::NodeId;
use crate::state::{Command, Outcome};

#[derive(Serialize, Deserialize)]
pub struct Request {
    pub cluster: u128,
    pub to: NodeId,
    #[serde(rename = "ask")]
    pub body: RequestBody,
    /// Set by a leader: the time since a majority of voters last acknowledged it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum_ago_ms: Option<u64>,
    /// Set by a leader: its adaptive failure detection timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub silence_ms: Option<u64>,
    /// Set by a leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notice: Option<Notice>,
}

/// Covers the additional time between two appends to a quiet learner.
pub(crate) const QUIET_ALLOWANCE_MS: u64 = 500;

/// The leader's findings for one node.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Notice {
    pub fault: Option<Fault>,
    /// The majority's Unix time in milliseconds.
    pub wall_ms: Option<u64>,
    /// The node may be quiet, and the next append may come later than usual.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_quiet: bool,
}

impl Notice {
    /// What the recipient must add to every timeout that waits for the next append.
    pub(crate) fn allowance_ms(&self) -> u64 {
        if self.is_quiet { QUIET_ALLOWANCE_MS } else { 0 }
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestBody {
    Append(AppendEntriesRequest<TypeConfig>),
    Vote(VoteRequest<u64>),
    Snapshot(InstallSnapshotRequest<TypeConfig>),
    Propose(Command),
    /// Asks whether the node is silent.
    Witness(NodeId),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    Append(Result<AppendEntriesResponse<u64>, RaftError<u64>>),
    Vote(Result<VoteResponse<u64>, RaftError<u64>>),
    Snapshot(Result<InstallSnapshotResponse<u64>, RaftError<u64, InstallSnapshotError>>),
    Proposed(Outcome),
    Witnessed {
        is_silent: bool,
    },
    /// This node cannot take the proposal. Contains the leader, if it is known.
    #[serde(rename = "elsewhere")]
    NotLeader(Option<NodeId>),
    /// The request was for another node or cluster, or could not be decoded.
    #[serde(rename = "stranger")]
    WrongRecipient,
}

#[derive(Serialize, Deserialize)]
pub struct Heartbeat {
    pub cluster: u128,
    pub node: NodeId,
    /// 0 until the cluster has registered the process.
    pub incarnation: u64,
    #[serde(default)]
    pub report: Option<Report>,
}
