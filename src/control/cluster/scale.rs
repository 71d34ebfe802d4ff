//! Retires the members whose pods a Kubernetes StatefulSet no longer includes.
//!
//! A pod gets the same signal for a restart as for scaling in. Only the StatefulSet's replica count tells them apart, and Helm, kubectl
//! and the autoscaler all change it before any pod stops.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use cluster::{Member, Membership, Status};
use hubbub_config::Config;
use reqwest::{Certificate, Client};
use serde::Deserialize;
use tokio::time::{sleep, timeout};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// A stopping node must decide within its pod's grace period.
const ATTEMPTS_AT_STOP: u32 = 4;
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Allows for a restart of the remaining pods, as when one upgrade changes both the image and the replica count.
const RETIRE_TIMEOUT: Duration = Duration::from_secs(90);
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// The `autoscaling/v1` object.
#[derive(Deserialize)]
struct Scale {
    spec: ScaleSpec,
}

#[derive(Deserialize)]
struct ScaleSpec {
    /// Kubernetes omits a count of 0.
    #[serde(default)]
    replicas: u32,
}

#[derive(Clone)]
pub(crate) struct StatefulSet {
    url: String,
    hosts: String,
    credentials: PathBuf,
}

impl StatefulSet {
    pub fn configured(config: &Config) -> Option<Self> {
        let options = &config.cluster;
        (!options.scale_url.is_empty()).then(|| Self {
            url: options.scale_url.clone(),
            hosts: options.scale_hosts.clone(),
            credentials: options.scale_credentials.clone(),
        })
    }

    /// Retires this stopping node if its pod will not return. In doubt, the node remains a member.
    pub async fn retire_if_scaled_in(&self, member: &Member) {
        let state = member.membership().state();
        let local = state.nodes.get(&member.membership().node());
        let Some(ordinal) = local.and_then(|node| self.ordinal_of(&node.spec.address)) else { return };
        for _ in 0..ATTEMPTS_AT_STOP {
            match self.replicas().await {
                Some(replicas) if is_scaled_in(ordinal, replicas) => return retire(member).await,
                Some(_) => return,
                None => sleep(RETRY_DELAY).await,
            }
        }
    }

    /// While this node leads, removes the members that could not retire themselves, such as a pod that had crashed.
    pub async fn remove_absent_members(self, membership: Membership) {
        // Reports a missing permission long before the first scaling depends on it.
        self.replicas().await;
        loop {
            sleep(SWEEP_INTERVAL).await;
            let status = membership.status();
            let absent: Vec<_> = (status.state.nodes.iter())
                .filter(|(_, node)| matches!(node.status, Status::Down | Status::Joining))
                .filter_map(|(id, node)| Some((*id, self.ordinal_of(&node.spec.address)?)))
                .collect();
            if absent.is_empty() || status.leader != Some(status.node) {
                continue;
            }
            let Some(replicas) = self.replicas().await else { continue };
            for (node, ordinal) in absent {
                if is_scaled_in(ordinal, replicas) && membership.remove(node).await.is_ok() {
                    tracing::info!(node = node.0, ordinal, replicas, "removed a member whose pod was scaled in");
                }
            }
        }
    }

    /// Returns `None` for a member that is not one of the StatefulSet's pods.
    fn ordinal_of(&self, address: &str) -> Option<u32> {
        let (prefix, suffix) = self.hosts.split_once('*')?;
        let (host, _port) = address.rsplit_once(':')?;
        host.strip_prefix(prefix)?.strip_suffix(suffix)?.parse().ok()
    }

    /// Logs a failure.
    async fn replicas(&self) -> Option<u32> {
        let replicas = self.request_replicas().await;
        if let Err(error) = &replicas {
            tracing::warn!(
                error = format!("{error:#}"),
                "cannot read the replica count, so scaling in retires no member; check this pod's access to cluster.scale_url"
            );
        }
        replicas.ok()
    }

    /// Reads the credentials each time, because the kubelet rotates them.
    async fn request_replicas(&self) -> anyhow::Result<u32> {
        let token = hubbub_credentials::read_text(&self.credentials.join("token"))?;
        let authorities = hubbub_credentials::read_pem(&self.credentials.join("ca.crt"))?;
        let authorities = Certificate::from_pem_bundle(authorities.as_bytes())?;
        let client = Client::builder().tls_certs_only(authorities).no_proxy().timeout(REQUEST_TIMEOUT).build()?;
        let response = client.get(&self.url).bearer_auth(token.trim()).send().await?;
        let body = response.error_for_status()?.bytes().await?;
        let scale: Scale = schema::wire::from_json(&body).context("the response is not a Scale object")?;
        Ok(scale.spec.replicas)
    }
}

/// Scaling to zero stops the cluster, which keeps its members.
fn is_scaled_in(ordinal: u32, replicas: u32) -> bool {
    replicas > 0 && ordinal >= replicas
}

async fn retire(member: &Member) {
    tracing::info!("this pod is being scaled in; retiring from the cluster");
    match timeout(RETIRE_TIMEOUT, member.retire()).await {
        Ok(Ok(())) => tracing::info!("retired from the cluster"),
        Ok(Err(error)) => tracing::warn!(%error, "failed to retire from the cluster"),
        Err(_) => tracing::warn!("cannot retire without a quorum and an active node; if the cluster has no quorum, scale it out again"),
    }
}
