//! The store's side of the binding: the one cluster that may serve it.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, bail, ensure};
use cluster::Member;
use cluster::member::identity::{affiliation, discard_authority};
use cluster::member::{Token, is_issuer_running};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use store::identity::{Claim, ClusterId, StoreIdentity};
use store::{Expect, Records};

use super::{addresses, cluster_name, folder};
use crate::storage::location;

/// Marks a CA that the node created in order to claim a store. Only one from `hubbub cluster init` may replace another's claim.
const CANDIDATE: &str = "candidate";

/// Returns the store's cluster. An unclaimed store is claimed for the cluster in `folder`, or for a new one.
pub async fn claim(records: &dyn Records, folder: &Path, own_address: Option<&str>) -> anyhow::Result<Claim> {
    let candidate = folder.join(CANDIDATE);
    loop {
        let (identity, expect) = StoreIdentity::read(records).await?.unwrap_or_else(|| (StoreIdentity::generate(), Expect::Absent));
        match (identity.claim.clone(), affiliation(folder)?) {
            (Some(claim), own) if own.is_none_or(|own| own.cluster == claim.cluster) => {
                if candidate.exists() {
                    fs::remove_file(&candidate)?;
                }
                if own.is_none() {
                    folder::return_to(folder, claim.cluster)?;
                }
                return Ok(claim);
            }
            (Some(claim), Some(own)) if own.is_member => {
                let theirs = cluster_name(claim.cluster);
                bail!("cluster {theirs} has claimed the store, but this node is in cluster {}; restart it", cluster_name(own.cluster))
            }
            (Some(_), Some(_)) if candidate.exists() => discard_authority(folder)?,
            (previous, Some(own)) => {
                if let Some(previous) = previous
                    && let Some(address) = running_member(previous.cluster, &previous.members).await
                {
                    bail!("this store already has a running cluster (node {address}); to join it, run `hubbub store forget` here");
                }
                let claim = Claim { cluster: own.cluster, members: Vec::from_iter(own_address.map(str::to_owned)) };
                StoreIdentity { claim: Some(claim), ..identity }.write(records, expect).await?;
            }
            (_, None) => {
                location::make_private(folder)?;
                File::create(&candidate).with_context(|| format!("cannot create {}", candidate.display()))?;
                cluster::member::init(folder)?;
            }
        }
    }
}

/// Whether the store has been released from the member's cluster, or claimed by another.
pub async fn is_superseded(records: &dyn Records, member: &Member) -> anyhow::Result<bool> {
    let own = member.cluster_id()?;
    Ok(StoreIdentity::read(records).await?.is_some_and(|(identity, _)| !belongs_to(&identity, own)))
}

/// Data of an earlier release can be in use without a claim.
fn belongs_to(store: &StoreIdentity, cluster: ClusterId) -> bool {
    store.cluster().map_or(!store.is_successor(), |claimant| claimant == cluster)
}

/// Brings the addresses in the claim up to date. Errors: the claim is not that of the member's cluster.
pub(crate) async fn publish_members(records: &dyn Records, member: &Member) -> anyhow::Result<()> {
    let claim = Claim { cluster: member.cluster_id()?, members: addresses(&member.membership().state()) };
    loop {
        let (identity, expect) = StoreIdentity::read(records).await?.context("the store is empty")?;
        ensure!(belongs_to(&identity, claim.cluster), "the store no longer belongs to this cluster");
        let updated = StoreIdentity { claim: Some(claim.clone()), ..identity.clone() };
        if updated == identity || updated.write(records, expect).await? {
            return Ok(());
        }
    }
}

/// Fails if a node of the store's cluster responds.
pub(crate) async fn ensure_stopped(store: &StoreIdentity) -> anyhow::Result<()> {
    if let Some(claim) = &store.claim
        && let Some(address) = running_member(claim.cluster, &claim.members).await
    {
        bail!("node {address} of cluster {} is running; stop all nodes first", cluster_name(claim.cluster));
    }
    Ok(())
}

/// Returns an address at which a node of the cluster responds.
pub(crate) async fn running_member(cluster: ClusterId, addresses: &[String]) -> Option<String> {
    let mut probes = FuturesUnordered::new();
    for address in addresses {
        let token = Token { address: address.clone(), authority: cluster, secret: [0; 32] };
        probes.push(async move { is_issuer_running(&token).await.is_ok_and(|is_running| is_running).then_some(token.address) });
    }
    loop {
        if let Some(address) = probes.next().await? {
            return Some(address);
        }
    }
}
