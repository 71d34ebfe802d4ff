//! The `hubbub cluster` admin commands and their execution.

use cluster::NodeId;
use cluster::plan::{default_moves_in_flight, in_flight, plan};
use schema::ErrorCode;
use serde::{Deserialize, Serialize};

use super::{ClusterHandle, Overview, overview};
use crate::Refused;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ClusterAdminCommand {
    Status {},
    Token {},
    Drain {
        node: u64,
    },
    Remove {
        node: u64,
    },
    /// Reactivates this node after a drain. If `node` is given, it must be this node's ID.
    Activate {
        #[serde(default)]
        node: Option<u64>,
    },
    /// `concurrent_moves` is the maximum number of concurrent slot moves. `None` restores the default.
    Rebalance {
        #[serde(rename = "at_once")]
        concurrent_moves: Option<u16>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClusterResponse {
    /// The number of slot moves needed to balance the cluster, and how many run concurrently.
    #[serde(rename = "rebalances")]
    Rebalancing {
        moves: usize,
        #[serde(rename = "at_once")]
        concurrent_moves: u16,
    },
    Status(Overview),
    Token {
        token: String,
    },
    /// The node has started draining.
    #[serde(rename = "drains")]
    Draining {
        node: u64,
    },
    Activated {
        node: u64,
    },
    Removed {
        node: u64,
    },
}

/// A moving slot briefly delays its requests, so more concurrent moves would amount to an outage.
const CONCURRENT_MOVES_MAX: u16 = 256;

pub async fn execute(
    ClusterHandle { member, standalone_reason, history }: &ClusterHandle,
    command: ClusterAdminCommand,
) -> Result<ClusterResponse, Refused> {
    let membership = member.membership();
    let node = |id| NodeId(id);
    match command {
        ClusterAdminCommand::Status {} => {
            Ok(ClusterResponse::Status(Overview { events: history.events(), ..overview::of(&membership.status()) }))
        }
        ClusterAdminCommand::Token {} => {
            if let Some(reason) = standalone_reason {
                return Err(Refused::new(ErrorCode::BadRequest, *reason));
            }
            let token = member.create_token().await.map_err(refused)?;
            Ok(ClusterResponse::Token { token: token.to_string() })
        }
        ClusterAdminCommand::Drain { node: id } => {
            let state = membership.state();
            if !state.nodes.iter().any(|(other, node)| other.0 != id && node.status == cluster::Status::Active) {
                let reason = "no other node can take its slots; add a node, or activate one that is drained";
                return Err(Refused::new(ErrorCode::BadRequest, reason));
            }
            membership.drain(node(id)).await.map_err(|error| refused(error.into()))?;
            Ok(ClusterResponse::Draining { node: id })
        }
        ClusterAdminCommand::Activate { node: Some(other) } if other != membership.node().0 => {
            let local_id = membership.node().0;
            let reason = "run `hubbub cluster activate` on its machine";
            Err(Refused::new(ErrorCode::BadRequest, format!("this is node {local_id}, not node {other}; {reason}")))
        }
        ClusterAdminCommand::Activate { .. } => {
            membership.activate().await.map_err(|error| refused(error.into()))?;
            Ok(ClusterResponse::Activated { node: membership.node().0 })
        }
        ClusterAdminCommand::Rebalance { concurrent_moves } => {
            let concurrent_moves = concurrent_moves.unwrap_or_else(|| default_moves_in_flight(&membership.state()) as u16);
            if concurrent_moves > CONCURRENT_MOVES_MAX {
                return Err(Refused::new(ErrorCode::BadRequest, format!("at most {CONCURRENT_MOVES_MAX} slots move at once")));
            }
            membership.set_moves_in_flight(concurrent_moves).await.map_err(|error| refused(error.into()))?;
            let state = membership.state();
            let moves = plan(&state, usize::MAX).begin.len() + in_flight(&state).count();
            Ok(ClusterResponse::Rebalancing { moves, concurrent_moves })
        }
        ClusterAdminCommand::Remove { node: id } => {
            membership.remove(node(id)).await.map_err(|error| refused(error.into()))?;
            Ok(ClusterResponse::Removed { node: id })
        }
    }
}

fn refused(error: cluster::member::Error) -> Refused {
    use cluster::{member, membership};
    let code = match &error {
        member::Error::Membership(membership::Error::Refused(cluster::Refusal::NoNode(_))) => ErrorCode::NotFound,
        member::Error::Membership(membership::Error::Refused(_)) | member::Error::NotListening => ErrorCode::BadRequest,
        _ => ErrorCode::Unavailable,
    };
    Refused::new(code, error.to_string())
}
