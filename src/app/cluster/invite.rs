//! Lets nodes on a shared store join without an operator: the leader keeps a join token in the store, and a new node uses it. The first
//! node on a store founds the cluster.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use cluster::Member;
use cluster::member::{StartMode, Token};
use schema::InstallationId;
use schema::record::ClusterInvite;
use store::{Expect, Put, Records, RecordsExt, retry_unknown};
use tokio::net::TcpStream;
use tokio::time::Instant;

/// A token is single-use, so each of several new nodes waits for the next one.
const RETRY_DELAY: Duration = Duration::from_millis(250);
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
const PUBLISH_INTERVAL: Duration = Duration::from_millis(500);

/// Access to the join token in an installation's store.
#[derive(Clone)]
pub struct Invites {
    pub records: Arc<dyn Records>,
    pub installation: InstallationId,
}

impl Invites {
    async fn read(&self) -> anyhow::Result<Option<(ClusterInvite, u64)>> {
        let found = retry_unknown(|| self.records.fetch::<ClusterInvite>(ClusterInvite::key_of())).await?;
        Ok(found)
    }

    /// Returns the invitation of the cluster that uses this store, if there has been one.
    async fn cluster_invite(&self) -> anyhow::Result<Option<ClusterInvite>> {
        let found = self.read().await?.map(|(invite, _)| invite);
        Ok(found.filter(|invite| invite.installation == self.installation && !invite.token.is_empty()))
    }

    /// Fails if a cluster uses the store, because a standalone node would compete with it for every room.
    async fn check_no_cluster(&self) -> anyhow::Result<()> {
        match self.cluster_invite().await? {
            Some(_) => {
                bail!(
                    "this store belongs to a cluster; set cluster.listen to an address and port that its nodes can reach in order \
                 to join it"
                )
            }
            None => Ok(()),
        }
    }

    /// Prepares to found a new cluster on the store. Recording `own_address`, if there is one, stops other nodes from founding another.
    /// Fails if the store's existing cluster is still running.
    async fn claim_store(&self, own_address: Option<&str>) -> anyhow::Result<()> {
        if let Some(ClusterInvite { by, .. }) = self.cluster_invite().await?
            && matches!(tokio::time::timeout(PROBE_TIMEOUT, TcpStream::connect(&by)).await, Ok(Ok(_)))
        {
            bail!(
                "this store already has a running cluster (node {by}); to join it, delete the `cluster` directory created by \
                 `hubbub cluster init`"
            );
        }
        if let Some(own_address) = own_address {
            self.put(own_address, String::new(), Expect::Any).await?;
        }
        Ok(())
    }

    async fn put(&self, by: &str, token: String, expect: Expect) -> Result<Put, store::Error> {
        self.records.store(&ClusterInvite { installation: self.installation, by: by.to_owned(), token }, expect).await
    }

    /// Starts the member in `folder` by calling `start` with its join token. `own_address` is `None` if other nodes cannot reach it.
    pub async fn start_member<F>(
        &self,
        folder: &Path,
        own_address: Option<&str>,
        start: impl Fn(Option<Token>) -> F,
    ) -> anyhow::Result<Member>
    where
        F: Future<Output = Result<Member, cluster::member::Error>>,
    {
        match (cluster::member::start_mode(folder).await?, own_address) {
            (StartMode::New, Some(own_address)) => return self.join(own_address, start).await,
            (StartMode::New, None) => self.check_no_cluster().await?,
            (StartMode::Founder, _) => self.claim_store(own_address).await?,
            (StartMode::Known, _) => {}
        }
        Ok(start(None).await?)
    }

    /// Returns the join token for a new node, or `None` if the node is to found the cluster.
    async fn find_token(&self, own_address: &str, deadline: Instant) -> anyhow::Result<Option<Token>> {
        loop {
            let found = self.read().await?;
            let expect = found.as_ref().map_or(Expect::Absent, |(_, version)| Expect::Version(*version));
            match found.map(|(invite, _)| invite).filter(|invite| invite.installation == self.installation) {
                Some(invite) if !invite.token.is_empty() => return Ok(Some(invite.token.parse().context("the join token in the store")?)),
                // This node started founding the cluster earlier and did not finish.
                Some(invite) if invite.by == own_address => return Ok(None),
                Some(invite) if Instant::now() >= deadline => {
                    bail!("{} started creating this store's cluster but did not finish; start that node, or {RECOVERY_HINT}", invite.by)
                }
                Some(_) => tokio::time::sleep(RETRY_DELAY).await,
                None => match self.put(own_address, String::new(), expect).await {
                    Ok(Put::Done { .. }) => return Ok(None),
                    // Another node was faster, or the outcome is unknown. The next read shows whose claim is stored.
                    Ok(Put::Conflict { .. }) | Err(store::Error::Unknown(_)) => {}
                    Err(error) => return Err(error.into()),
                },
            }
        }
    }

    /// Calls `start` with the stored token, if any. If another node uses that token first, retries with the next one.
    async fn join<F>(&self, own_address: &str, start: impl Fn(Option<Token>) -> F) -> anyhow::Result<Member>
    where
        F: Future<Output = Result<Member, cluster::member::Error>>,
    {
        use cluster::member::Error::{NobodyThere, NotLetIn, OtherAuthority};
        let (deadline, mut has_logged) = (Instant::now() + JOIN_TIMEOUT, false);
        loop {
            match start(self.find_token(own_address, deadline).await?).await {
                Err(error @ (NobodyThere(_) | NotLetIn(_) | OtherAuthority)) => {
                    if Instant::now() >= deadline {
                        bail!("cannot join this store's cluster. Start one of its nodes, or {RECOVERY_HINT}. Last error: {error}");
                    }
                    if !std::mem::replace(&mut has_logged, true) {
                        tracing::info!(%error, "waiting to join this store's cluster");
                    }
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                started => return Ok(started?),
            }
        }
    }

    /// Keeps an unused join token in the store while this node is the leader. Runs until it is dropped.
    pub async fn publish_tokens(self, member: Arc<Member>) {
        let (membership, mut current, mut is_published) = (member.membership(), None::<Token>, false);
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
                    Ok(token) => (current, is_published) = (Some(token), false),
                    Err(error) => tracing::warn!(%error, "failed to publish a join token in the store; will retry"),
                }
            }
            if let Some(token) = current.as_ref().filter(|_| !is_published) {
                let published = self.put(&token.address, token.to_string(), Expect::Any).await;
                is_published = published
                    .inspect_err(|error| tracing::warn!(%error, "failed to publish a join token in the store; will retry"))
                    .is_ok();
            }
        }
    }
}

const RECOVERY_HINT: &str = "if all its nodes are permanently lost, run `hubbub cluster init` here and restart to create a new cluster";
