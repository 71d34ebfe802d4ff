//! Forwards a command to the leader. A command whose response is lost is proposed again; a repeat is either harmless or rejected as stale.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use super::frame::{Request, RequestBody, Response};
use super::{Error, Membership};
use crate::raft::{decode, encode};
use crate::ring::NodeId;
use crate::state::{Command, Outcome};

/// Long enough for an election or two.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Limits one attempt, because a leader that has lost its quorum never responds.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_millis(50);

impl Membership {
    /// Errors: `Unavailable` after five seconds. The command may still take effect.
    pub async fn propose(&self, command: Command) -> Result<Outcome, Error> {
        let deadline = Instant::now() + PROPOSE_TIMEOUT;
        loop {
            self.check_running()?;
            if let Some(outcome) = self.propose_once(&command, deadline.min(Instant::now() + ATTEMPT_TIMEOUT)).await {
                return Ok(outcome);
            }
            if Instant::now() + RETRY_DELAY >= deadline {
                return Err(Error::Unavailable);
            }
            sleep(RETRY_DELAY).await;
        }
    }

    /// Returns `None` if there is no leader or the outcome is unknown.
    pub(super) async fn propose_once(&self, command: &Command, deadline: Instant) -> Option<Outcome> {
        timeout_at(deadline, self.write_via_leader(command)).await.ok()?
    }

    async fn write_via_leader(&self, command: &Command) -> Option<Outcome> {
        match self.write_local(command.clone()).await {
            Response::Proposed(outcome) => return Some(outcome),
            Response::NotLeader(Some(node)) if node != self.node() => {
                if let Some(Response::Proposed(outcome)) = self.write_remote(node, command).await {
                    return Some(outcome);
                }
            }
            _ => {}
        }
        // The known leader may be gone, and a removed node is not told about its successor, so try the other voters.
        for node in self.other_voters() {
            let leader = match self.write_remote(node, command).await {
                Some(Response::Proposed(outcome)) => return Some(outcome),
                Some(Response::NotLeader(Some(leader))) if leader != self.node() => leader,
                _ => continue,
            };
            if let Some(Response::Proposed(outcome)) = self.write_remote(leader, command).await {
                return Some(outcome);
            }
        }
        None
    }

    async fn write_remote(&self, node: NodeId, command: &Command) -> Option<Response> {
        self.request_node(node, RequestBody::Propose(command.clone())).await
    }

    /// Returns `None` if there is no decodable response.
    pub(super) async fn request_node(&self, node: NodeId, body: RequestBody) -> Option<Response> {
        let request = Request { cluster: self.inner.identity.cluster, to: node, body, quorum_ago_ms: None, silence_ms: None, notice: None };
        let response = self.inner.mesh.request(node, encode(&request).into(), ATTEMPT_TIMEOUT).await.ok()?;
        decode(&response).ok()
    }
}
