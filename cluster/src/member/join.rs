//! Both sides of joining a cluster.
//!
//! 1. A member creates a [`Token`] with its address, the CA fingerprint and a random secret. It commits the secret's hash (`Invite`).
//! 2. The new node generates a key and tries the seeds, or the token's address if there are none, until a member admits it. It sends its
//!    [`JoinRequest`] only after TLS has shown that the peer is certified by the token's CA. A seed that lags may not know the token yet,
//!    so after a rejection the new node tries the other seeds, and then the token's address.
//! 3. That member checks the secret against its local state, so that an uninvited peer cannot write to the Raft log.
//! 4. It commits `Admit`, which uses up the invitation. The entry's log index is the new node's ID, and the leader adds it as a learner.
//! 5. It responds with the node and cluster IDs, a signed certificate, and the CA's certificate and key. The response may be lost, so until
//!    step 7 the secret stays valid from the same address. A repeated request gets a new ID, which replaces the previous one.
//! 6. The new node saves the keys, checks the CA against its token, persists its identity and starts Raft.
//! 7. It commits `Activate`, which records its certificate fingerprint. The planner can now give it slots and a vote.
//!
//! Step 1 is `Member::create_token`, step 2 is `join` and steps 3 to 5 are `admit`. Step 6 continues from `join` in `start_membership`, and
//! step 7 is `Membership::wait_until_active`.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio::sync::watch;

use super::Error;
use super::files::KeyFiles;
use super::probe::{MembershipQuery, MembershipResponse};
use super::token::Token;
use crate::link::{
    BootstrapRequest, CertificateRequest, Lane, LinkHandler, QuietLinks, ReceivedMessage, ReceivedRequest, SenderInfo, Transport,
    fingerprint, send_bootstrap_request,
};
use crate::membership::{self, Identity, Membership};
use crate::raft::{decode, encode};
use crate::ring::NodeId;
use crate::state::{Command, Outcome, Refusal, Spec};

/// The maximum number of resolved addresses to try. The rest are ignored.
pub(crate) const SEEDS_MAX: usize = 64;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinRequest {
    pub secret: [u8; 32],
    pub spec: Spec,
    /// PKCS #10 in PEM.
    pub request: String,
}

impl JoinRequest {
    pub fn to_bytes(&self) -> Vec<u8> {
        encode(self)
    }
    /// Decodes untrusted input. Trailing bytes are an error.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, crate::raft::Error> {
        decode(bytes)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum BootstrapResponse {
    /// Certificates and keys are PEM. The CA key is included so that the new node can admit others.
    Welcome { node: NodeId, cluster: u128, certificate: String, authority: String, authority_key: String },
    Refused {
        #[serde(rename = "why")]
        reason: String,
    },
    /// The response to a [`MembershipQuery`].
    #[serde(rename = "stands")]
    Membership(MembershipResponse),
}

/// Joins through the first member that admits this node. The received credentials are durable when this returns.
pub async fn join<T: Transport>(transport: &T, files: &KeyFiles, token: &Token, seeds: &[String], spec: &Spec) -> Result<Identity, Error> {
    let certificate_request = CertificateRequest::generate()?;
    let join_request = JoinRequest { secret: token.secret, spec: spec.clone(), request: certificate_request.pem().to_owned() };
    let mut errors = Vec::new();
    // Configured seeds replace the token's address.
    let names = if seeds.is_empty() { std::slice::from_ref(&token.address) } else { seeds };
    let mut addresses = VecDeque::from(resolve(transport, names, &spec.address, &mut errors).await);
    let mut has_issuer = addresses.contains(&token.address) || seeds.is_empty();
    let mut refusals = Vec::new();
    while let Some(address) = addresses.pop_front() {
        let response = match send_bootstrap_request(transport, &address, token.authority, join_request.to_bytes().into()).await {
            Ok(response) => response,
            Err(error) => {
                errors.push(format!("{address}: {error}"));
                continue;
            }
        };
        match decode(&response)? {
            BootstrapResponse::Refused { reason } => {
                refusals.push(reason);
                if !std::mem::replace(&mut has_issuer, true) {
                    addresses.push_back(token.address.clone());
                }
            }
            BootstrapResponse::Membership(_) => {
                return Err(Error::JoinRefused("incompatible node version; run the same release on both nodes".into()));
            }
            BootstrapResponse::Welcome { node, cluster, certificate, authority, authority_key } => {
                files.save_node_credentials(&certificate, &certificate_request.key_pem())?;
                files.save_authority(&authority, &authority_key)?;
                let matches_token = fingerprint(&files.credentials()?.authority) == token.authority;
                return if matches_token { Ok(Identity { node, cluster }) } else { Err(Error::OtherAuthority) };
            }
        }
    }
    // A member that knows the token has the more useful reason. Released members send only its text.
    let unknown_token = Refusal::NotInvited.to_string();
    if let Some(reason) = refusals.into_iter().min_by_key(|reason| reason.contains(&unknown_token)) {
        return Err(Error::JoinRefused(reason));
    }
    if errors.is_empty() {
        errors.push(format!("{} is this node's own address", names.join(", ")));
    }
    Err(Error::NoSeedReachable(errors.join("; ")))
}

/// Resolves the names to distinct addresses other than `own_address`. Resolution failures are appended to `errors`.
pub async fn resolve<T: Transport>(transport: &T, names: &[String], own_address: &str, errors: &mut Vec<String>) -> Vec<String> {
    let mut addresses = Vec::new();
    for name in names {
        match transport.resolve(name).await {
            Ok(found) => addresses.extend(found),
            Err(error) => errors.push(format!("{name}: {error}")),
        }
    }
    let mut seen = std::collections::HashSet::new();
    addresses.retain(|address| address != own_address && seen.insert(address.clone()));
    addresses.truncate(SEEDS_MAX);
    addresses
}

/// Passes cluster-lane traffic to [`Membership`] and serves bootstrap requests.
pub(crate) struct ClusterLaneHandler {
    pub membership: Membership,
    pub files: KeyFiles,
    pub certificate_lifetime: Duration,
}

impl LinkHandler for ClusterLaneHandler {
    fn on_connected(&self, from: SenderInfo) {
        self.membership.on_connected(from);
    }
    fn on_message(&self, message: ReceivedMessage) {
        self.membership.on_message(message);
    }
    fn on_request(&self, request: ReceivedRequest) {
        self.membership.on_request(request);
    }
    fn on_disconnected(&self, from: SenderInfo) {
        self.membership.on_disconnected(from);
    }
    fn runtime(&self, lane: Lane) -> Option<Handle> {
        self.membership.runtime(lane)
    }
    fn quiet_links(&self) -> QuietLinks {
        self.membership.quiet_links()
    }
    fn on_bootstrap(&self, BootstrapRequest { body, response: responder }: BootstrapRequest) {
        let membership = self.membership.clone();
        let files = self.files.clone();
        let lifetime = self.certificate_lifetime;
        tokio::spawn(async move {
            let refused = |error: Error| BootstrapResponse::Refused { reason: error.to_string() };
            let response = match (JoinRequest::from_bytes(&body), MembershipQuery::from_bytes(&body)) {
                (Ok(join_request), _) => admit(&membership, &files, join_request, lifetime).await.unwrap_or_else(refused),
                (_, Ok(query)) => query.respond(&membership).map_or_else(wrong_cluster, BootstrapResponse::Membership),
                _ => BootstrapResponse::Refused { reason: "incompatible node version; run the same release on both nodes".into() },
            };
            let _ = responder.send(encode(&response).into());
        });
    }
}

fn wrong_cluster() -> BootstrapResponse {
    BootstrapResponse::Refused { reason: "this node belongs to a different cluster".into() }
}

async fn admit(
    membership: &Membership,
    files: &KeyFiles,
    JoinRequest { secret, spec, request }: JoinRequest,
    lifetime: Duration,
) -> Result<BootstrapResponse, Error> {
    // Check before proposing, or uninvited peers could fill the Raft log of every node.
    if !membership.state().is_invited(Token::hash_secret(&secret), &spec.address) {
        return Err(membership::Error::from(Refusal::NotInvited).into());
    }
    let authority = files.authority()?;
    match membership.propose(Command::Admit { invite: Token::hash_secret(&secret), spec: spec.clone() }).await? {
        Outcome::Joined { node, cluster } => {
            tracing::info!(node = node.0, address = spec.address, "join request accepted");
            let certificate = authority.sign(node, &request, lifetime)?;
            let authority_key = authority.key_pem();
            let authority = authority.certificate_pem().to_owned();
            Ok(BootstrapResponse::Welcome { node, cluster, certificate, authority, authority_key })
        }
        Outcome::Refused(refusal) => Err(membership::Error::from(refusal).into()),
        other => Err(io::Error::other(format!("unexpected response: {other:?}")).into()),
    }
}

/// Returns a trust check that consults the current cluster state on each call.
pub fn trust(state: watch::Receiver<Arc<crate::State>>) -> Arc<crate::link::Trust> {
    Arc::new(move |node, fingerprint| state.borrow().trusts(node, fingerprint))
}
