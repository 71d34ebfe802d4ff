//! Lets nodes on a shared store join without an operator: the leader keeps a join token in the store, and a new node uses it. The first
//! node on a store founds the cluster.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{bail, ensure};
use cluster::Member;
use cluster::member::identity::affiliation;
use cluster::member::{StartMode, Token, start_mode};
use schema::InstallationId;
use schema::record::ClusterInvite;
use store::identity::ClusterId;
use store::{Expect, Records, RecordsExt, retry_unknown};
use tokio::time::Instant;

use crate::storage::binding::{addresses, claim, cluster_name};

/// A token is single-use, so each of several new nodes waits for the next one.
const RETRY_DELAY: Duration = Duration::from_millis(250);
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
const PUBLISH_INTERVAL: Duration = Duration::from_millis(500);

/// Access to the join token in an installation's store.
#[derive(Clone)]
pub struct Invites {
    pub records: Arc<dyn Records>,
    pub installation: InstallationId,
}

impl Invites {
    /// The stored token, unless it is that of an earlier cluster.
    async fn token_of(&self, cluster: ClusterId) -> anyhow::Result<Option<Token>> {
        let found = retry_unknown(|| self.records.fetch::<ClusterInvite>(ClusterInvite::key_of())).await?;
        Ok(found.and_then(|(invite, _)| invite.token.parse::<Token>().ok()).filter(|token| token.authority == cluster))
    }

    /// Starts the member in `folder` by calling `start` with its join token. `own_address` is `None` if other nodes cannot reach it.
    pub(crate) async fn start_member<F>(
        &self,
        folder: &Path,
        own_address: Option<&str>,
        start: impl Fn(Option<Token>) -> F,
    ) -> anyhow::Result<Member>
    where
        F: Future<Output = Result<Member, cluster::member::Error>>,
    {
        use cluster::member::Error::{JoinRefused, NoSeedReachable, OtherAuthority};
        let deadline = Instant::now() + JOIN_TIMEOUT;
        let mut has_logged = false;
        loop {
            let claim = claim::claim(&*self.records, folder, own_address).await?;
            let token = self.token_of(claim.cluster).await?;
            // Keys without an identity remain from an interrupted founding or an interrupted join.
            let is_founding = token.is_none() && claim.members.iter().all(|member| Some(member.as_str()) == own_address);
            if affiliation(folder)?.is_some() && (is_founding || start_mode(folder).await? != StartMode::New) {
                return Ok(start(None).await?);
            }
            ensure!(
                own_address.is_some(),
                "this store belongs to a cluster; set cluster.listen on all nodes in order to join it, or {RECOVERY_HINT}"
            );
            let error = match token {
                None if claim.members.is_empty() => "its node runs without cluster.listen".to_owned(),
                None => format!("{} has not stored a join token", claim.members.join(", ")),
                token => match start(token).await {
                    Err(error @ (NoSeedReachable(_) | JoinRefused(_) | OtherAuthority)) => error.to_string(),
                    started => return Ok(started?),
                },
            };
            if Instant::now() >= deadline {
                let name = cluster_name(claim.cluster);
                bail!("cannot join this store's cluster {name}. Start one of its nodes, or {RECOVERY_HINT}. Last error: {error}");
            }
            if !std::mem::replace(&mut has_logged, true) {
                tracing::info!(%error, "waiting to join this store's cluster");
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// The claim comes first, so that a superseded cluster does not replace its successor's token.
    async fn publish(&self, member: &Member, token: &Token) -> anyhow::Result<()> {
        claim::publish_members(&*self.records, member).await?;
        let invite = ClusterInvite { installation: self.installation, by: token.address.clone(), token: token.to_string() };
        self.records.store(&invite, Expect::Any).await?;
        Ok(())
    }

    /// Keeps an unused join token and the members' addresses in the store while this node is the leader. Runs until it is dropped.
    pub(crate) async fn publish_tokens(self, member: Arc<Member>) {
        let membership = member.membership();
        let mut current = None::<Token>;
        let mut published = None;
        let mut ticks = actors::tick::interval(PUBLISH_INTERVAL);
        loop {
            ticks.tick().await;
            let status = membership.status();
            if status.leader != Some(status.node) {
                // Another leader replaces the stored token.
                current = None;
                continue;
            }
            // A failed write is retried with the same token, because the cluster remembers only a few, including the operator's.
            if !current.as_ref().is_some_and(|token| status.state.invites.contains(&Token::hash_secret(&token.secret))) {
                match member.create_token().await {
                    Ok(token) => (current, published) = (Some(token), None),
                    Err(error) => tracing::warn!(%error, "failed to publish a join token in the store; will retry"),
                }
            }
            let members = Some(addresses(&status.state));
            if let Some(token) = current.as_ref().filter(|_| published != members) {
                match self.publish(&member, token).await {
                    Ok(()) => published = members,
                    Err(error) => tracing::warn!(%error, "failed to publish a join token in the store; will retry"),
                }
            }
        }
    }
}

const RECOVERY_HINT: &str = "if its nodes are permanently lost, run `hubbub store release` so that a new cluster can form";
