//! Rate limits on attempts, such as wrong passwords and e-mails. Only a hash of each key is stored.

use std::net::IpAddr;
use std::sync::Arc;

use features::platform::attempts::SharedAttempts;
use store::ephemeral::{Budget, Ephemeral};

use crate::{Error, secret};

pub struct RateLimiter {
    pub(crate) ephemeral: Arc<dyn Ephemeral>,
    pub(crate) shared: Option<Arc<SharedAttempts>>,
}

impl RateLimiter {
    /// Counts an attempt against a rate limit. Errors: `RateLimited`, in which case the attempt is not counted.
    pub async fn count(&self, budget: Budget, key: &[u8]) -> Result<(), Error> {
        let counted = if let Some(shared) = &self.shared
            && let Some(counted) = shared.count(budget, secret::hash(key)).await
        {
            counted
        } else {
            self.ephemeral.count(budget, secret::hash(key)).await?
        };
        counted.map_err(|retry_after_ms| Error::RateLimited { retry_after_ms })
    }

    /// Refunds an attempt that turned out to be valid. Errors are ignored: a lost refund only counts for one interval.
    pub(crate) async fn refund(&self, budget: Budget, key: &[u8]) {
        if let Some(shared) = &self.shared
            && shared.give_back(budget, secret::hash(key)).await.is_some()
        {
            return;
        }
        let _ = self.ephemeral.refund(budget, secret::hash(key)).await;
    }

    /// Like `count`, for frequent actions: without Redis, each node counts for itself.
    pub async fn count_on_node(&self, budget: Budget, key: &[u8]) -> Result<(), Error> {
        self.ephemeral.count(budget, secret::hash(key)).await?.map_err(|retry_after_ms| Error::RateLimited { retry_after_ms })
    }

    pub async fn count_for_client(&self, budget: Budget, client: IpAddr) -> Result<(), Error> {
        self.count(budget, &address_key(client)).await
    }
}

/// Returns the rate limit key of an address. An IPv6 /64 counts as one address.
pub(crate) fn address_key(address: IpAddr) -> Vec<u8> {
    match address.to_canonical() {
        IpAddr::V4(v4) => v4.octets().to_vec(),
        IpAddr::V6(v6) => v6.octets()[..8].to_vec(),
    }
}
