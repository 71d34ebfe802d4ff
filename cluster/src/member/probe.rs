//! Detects removal and changed addresses after a node has lost its quorum, and a copied data directory or an outdated peer when it starts.
//!
//! The node asks every known address for its membership status. It uses bootstrap requests, because a removed node's links are rejected and
//! it would wait for ever. Each response carries the responder's ID, so nodes whose addresses changed find each other again.

use std::sync::Arc;
use std::time::Duration;

use schema::level::{Capability, FeatureLevel, OUTDATED_NODE};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::files::KeyFiles;
use super::join::{BootstrapResponse, SEEDS_MAX, resolve};
use super::{Error, Token};
use crate::link::{TcpTransport, Transport, send_bootstrap_request};
use crate::membership::Membership;
use crate::raft::{decode, encode};
use crate::ring::NodeId;
use crate::state::MembershipStatus;

/// The delay between rounds. Each round queries every address once.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a starting node waits for a round. Nodes that are starting too do not respond.
const START_ROUND_TIMEOUT: Duration = Duration::from_secs(1);
const START_RETRY_DELAY: Duration = Duration::from_millis(100);
/// Longer than it takes a connection to a dead process to time out.
const COPY_TIMEOUT: Duration = Duration::from_secs(5);

/// Asks whether `node` is still a member. The cluster ID, which only members know, authorises the query.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipQuery {
    pub cluster: u128,
    pub node: NodeId,
}

#[derive(Serialize, Deserialize)]
pub struct MembershipResponse {
    /// The responding node.
    us: NodeId,
    /// The status of the querying node.
    standing: MembershipStatus,
    /// Whether the responder is connected to a process with the querying node's ID.
    #[serde(default)]
    is_running: bool,
    /// The responder's release name. It is empty before release 0.5.0.
    #[serde(default)]
    release: String,
}

impl MembershipQuery {
    pub fn to_bytes(&self) -> Vec<u8> {
        encode(self)
    }
    /// Decodes untrusted input. Trailing bytes are an error.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, crate::raft::Error> {
        decode(bytes)
    }

    /// Returns `None` if the query is for another cluster, which must learn nothing about this one.
    pub fn respond(&self, membership: &Membership) -> Option<MembershipResponse> {
        let identity = membership.identity();
        let status = || membership.membership_status(self.node);
        (self.cluster == identity.cluster).then(|| MembershipResponse {
            us: identity.node,
            standing: status(),
            is_running: membership.is_connected_to(self.node),
            release: membership.release(),
        })
    }
}

fn outdated_error(node: NodeId) -> Error {
    std::io::Error::other(format!("{OUTDATED_NODE}. It is node {0}; if that is gone for good, run `hubbub cluster remove {0}`", node.0))
        .into()
}

/// Whether the node that issued the token, or another node of its cluster, runs at the token's address.
pub async fn is_issuer_running(token: &Token) -> std::io::Result<bool> {
    let transport = TcpTransport::listen(None).await?;
    // Any response will do, also the refusal that this query gets.
    let query = MembershipQuery { cluster: 0, node: NodeId(0) }.to_bytes();
    Ok(send_bootstrap_request(&transport, &token.address, token.authority, query.into()).await.is_ok())
}

pub(crate) struct MembershipProber<T> {
    pub transport: Arc<T>,
    pub membership: Membership,
    pub files: KeyFiles,
    /// The SHA-256 of the CA certificate. Only nodes that it certifies are queried.
    pub authority: [u8; 32],
    /// Addresses to query in addition to those in the cluster state.
    pub seeds: Vec<String>,
    pub address: String,
}

impl<T: Transport> MembershipProber<T> {
    /// Runs until this node is found to be removed, then persists that and sets `removed`.
    pub async fn run(self: Arc<Self>, removed: watch::Sender<bool>) {
        let local_node = self.membership.node();
        let mut state = self.membership.watch();
        let mut quorum = self.membership.watch_quorum();
        loop {
            let mut is_removed = state.borrow_and_update().membership_status(local_node) == MembershipStatus::Removed;
            let is_lost = quorum.borrow_and_update().is_some();
            if !is_removed && is_lost {
                is_removed = self.any_response(|response| response.standing == MembershipStatus::Removed).await;
            }
            if is_removed {
                if let Err(error) = self.files.mark_removed() {
                    tracing::warn!(%error, "failed to persist this node's removal; it will be checked again");
                }
                removed.send_replace(true);
                return;
            }
            tokio::select! {
                changed = state.changed() => if changed.is_err() { return },
                changed = quorum.changed() => if changed.is_err() { return },
                () = sleep(PROBE_INTERVAL), if is_lost => {}
            }
        }
    }

    /// Fails if another process runs with this node's identity, or a peer runs an outdated release. Must be called before this process
    /// accepts connections or votes.
    pub async fn check_peers(&self) -> Result<(), Error> {
        let deadline = Instant::now() + COPY_TIMEOUT;
        let mut is_running = false;
        loop {
            let mut last_response = None;
            let mut outdated = None;
            let round = self.any_response(|response| {
                outdated = self.membership.is_outdated(&response.release).then_some(response.us);
                outdated.is_some() || *last_response.insert(response.is_running)
            });
            _ = timeout(START_ROUND_TIMEOUT, round).await;
            if let Some(node) = outdated {
                return Err(outdated_error(node));
            }
            // A round without any response changes nothing.
            is_running = last_response.unwrap_or(is_running);
            if !is_running {
                return Ok(());
            }
            if Instant::now() >= deadline {
                let node = self.membership.node().0;
                let dir = self.files.dir().display();
                let reason = format!(
                    "node {node} is already running, so {dir} is a copy of its directory; use an empty data directory to join as a new node"
                );
                return Err(std::io::Error::other(reason).into());
            }
            sleep(START_RETRY_DELAY).await;
        }
    }

    /// Returns the feature level that the store must have before this node serves. Must be called once the node has activated.
    ///
    /// A member of an outdated release could return at any time, and only this release's own level makes the store refuse it. That level
    /// refuses the previous release too, so the call fails unless every running peer has this release.
    pub async fn required_level(&self) -> Result<FeatureLevel, Error> {
        while let Some(outdated) = self.membership.outdated_member() {
            match self.has_older_peer().await {
                Some(true) => return Err(outdated_error(outdated)),
                Some(false) => return Ok(Capability::CURRENT.level()),
                None => tracing::warn!("no other node has reported its release; retrying"),
            }
            sleep(PROBE_INTERVAL).await;
        }
        Ok(Capability::PREVIOUS.level())
    }

    /// Whether a running peer has an older release. Returns `None` if no peer responds, although one must run for this node's activation.
    async fn has_older_peer(&self) -> Option<bool> {
        let local_node = self.membership.node();
        let is_only_voter = self.membership.status().voters.into_iter().eq([local_node]);
        let (has_response_tx, mut has_response) = watch::channel(false);
        let round = self.any_response(|response| {
            if response.us != local_node {
                has_response_tx.send_replace(true);
            }
            !Capability::CURRENT.is_in(&response.release)
        });
        // Counted from the first response, so that a slow name lookup does not pass for a stopped cluster.
        let deadline = async {
            _ = has_response.wait_for(|has_response| *has_response).await.is_ok();
            sleep(START_ROUND_TIMEOUT).await;
        };
        let is_found = tokio::select! {
            is_found = round => is_found,
            () = deadline => false,
        };
        (is_found || is_only_voter || *has_response.borrow()).then_some(is_found)
    }

    /// Runs one round, until a response satisfies `predicate`.
    async fn any_response(&self, mut predicate: impl FnMut(&MembershipResponse) -> bool) -> bool {
        let identity = self.membership.identity();
        let peers = self.membership.addresses().into_iter().filter(|(id, _)| *id != identity.node);
        // `resolve` limits the seeds separately, so that outdated addresses cannot displace them.
        let mut addresses: Vec<_> = peers.map(|(_, address)| address).take(SEEDS_MAX).collect();
        addresses.extend(resolve(&*self.transport, &self.seeds, &self.address, &mut Vec::new()).await);
        addresses.sort();
        addresses.dedup();
        let query = MembershipQuery { cluster: identity.cluster, node: identity.node }.to_bytes();
        let mut responses = JoinSet::new();
        for address in addresses {
            let transport = self.transport.clone();
            let query = query.clone();
            let authority = self.authority;
            responses.spawn(async move { (send_bootstrap_request(&*transport, &address, authority, query.into()).await, address) });
        }
        while let Some(result) = responses.join_next().await {
            let Ok((Ok(response), address)) = result else { continue };
            let Ok(BootstrapResponse::Membership(response)) = decode(&response) else { continue };
            if response.us != identity.node {
                self.membership.on_node_discovered(response.us, &address);
            }
            if predicate(&response) {
                return true;
            }
        }
        false
    }
}
