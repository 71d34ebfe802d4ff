//! Renews the node's certificate with its copy of the CA key once a third of the lifetime remains. The new fingerprint is committed before
//! the certificate is used and the previous one stays trusted, so no connection is rejected in between.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use metrics::gauge;
use tokio::time::sleep;

use super::Error;
use super::files::KeyFiles;
use crate::link::{CertificateRequest, Credentials, Transport};
use crate::membership::Membership;
use crate::ring::NodeId;

/// Expiry is rechecked at least this often, because the clock can jump.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(3_600);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(60);

pub(crate) struct CertificateRenewer<T> {
    pub transport: Arc<T>,
    pub membership: Membership,
    pub files: KeyFiles,
    pub lifetime: Duration,
}

impl<T: Transport> CertificateRenewer<T> {
    pub async fn run(self) {
        loop {
            let credentials = self.files.credentials();
            if let Ok(expiry) = credentials.as_ref().map_err(drop).and_then(|credentials| credentials.expires_at().map_err(drop)) {
                let expiry = expiry.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
                gauge!(
                    description: "Certificate expiry as Unix time.",
                    "hubbub_certificate_end_timestamp_seconds", "certificate" => "nodes"
                )
                .set(expiry.as_secs_f64());
            }
            let remaining = match credentials.and_then(|credentials| remaining_validity(&credentials)) {
                Ok(remaining) => remaining,
                Err(error) => return tracing::error!(%error, "failed to renew the node certificate"),
            };
            let until_renewal = remaining.saturating_sub(self.lifetime / 3);
            if !until_renewal.is_zero() {
                sleep(until_renewal.min(CHECK_INTERVAL_MAX)).await;
                continue;
            }
            match self.renew().await {
                Ok(()) => tracing::info!(days = self.lifetime.as_secs() / 86_400, "node certificate renewed"),
                Err(error) => {
                    tracing::warn!(%error, days = remaining.as_secs() / 86_400, "node certificate expires soon and could not be renewed yet");
                    sleep(RETRY_DELAY_MAX.min(self.lifetime / 20)).await;
                }
            }
        }
    }

    async fn renew(&self) -> Result<(), Error> {
        let local_node = self.membership.node();
        let (certificate, key) = issue_certificate(&self.files, local_node, self.lifetime)?;
        let credentials = Credentials::from_pem(&certificate, &key, self.files.authority()?.certificate_pem())?;
        self.membership.renew_fingerprint(credentials.fingerprint()).await?;
        // After a crash before this write, the node presents its old certificate, which is still trusted.
        self.files.save_node_credentials(&certificate, &key)?;
        Ok(self.transport.replace(&credentials)?)
    }
}

/// Loads the node's credentials and replaces an expired certificate. The replacement is enough for a one-node cluster; peers may reject it.
pub(crate) fn startup_credentials(files: &KeyFiles, node: NodeId, lifetime: Duration) -> Result<Credentials, Error> {
    let credentials = files.credentials()?;
    if !remaining_validity(&credentials)?.is_zero() {
        return Ok(credentials);
    }
    tracing::warn!(
        "node certificate expired while the node was stopped and has been replaced; if the node cannot reconnect, remove it \
         from the cluster and join it again"
    );
    let (certificate, key) = issue_certificate(files, node, lifetime)?;
    files.save_node_credentials(&certificate, &key)?;
    files.credentials()
}

pub(crate) fn issue_certificate(files: &KeyFiles, node: NodeId, lifetime: Duration) -> Result<(String, String), Error> {
    let request = CertificateRequest::generate()?;
    Ok((files.authority()?.sign(node, request.pem(), lifetime)?, request.key_pem()))
}

fn remaining_validity(credentials: &Credentials) -> Result<Duration, Error> {
    Ok(credentials.expires_at()?.duration_since(SystemTime::now()).unwrap_or_default())
}
