//! A second way to build an `Auth`, for tests: open it without dependencies, then call setters. Only a setter's first call has an effect.

use std::sync::{Arc, OnceLock};

use features::Host;
use features::platform::attempts::SharedAttempts;
use features::webhooks::Notices;
use schema::{LoginId, UserId};
use store::Records;
use store::ephemeral::{Clock, Ephemeral, Memory};

use crate::{Auth, Config, Error, LinkingPolicy, OnRevoked, OnSignedOut, SignInPolicy, wall_ms};

/// What the setters have supplied.
#[derive(Default)]
pub(crate) struct LateDependencies {
    pub host: OnceLock<Host>,
    pub notices: OnceLock<Notices>,
    pub policy: OnceLock<SignInPolicy>,
    pub linking: OnceLock<LinkingPolicy>,
    pub shared_attempts: OnceLock<Arc<SharedAttempts>>,
    pub on_revoked: OnceLock<OnRevoked>,
    pub on_signed_out: OnceLock<OnSignedOut>,
}

impl Auth {
    /// Loads the signing keys, creating the first if needed, and the revocations. Only the records are shared with other nodes.
    pub async fn open(records: Arc<dyn Records>, config: Config) -> Result<Self, Error> {
        Self::open_at(records, config, Arc::new(wall_ms)).await
    }

    /// Like `open`, with a custom clock that returns milliseconds since the Unix epoch.
    pub async fn open_at(records: Arc<dyn Records>, config: Config, clock: Clock) -> Result<Self, Error> {
        Self::load(records, Arc::new(Memory::with_clock(clock.clone())), config, clock, None).await
    }

    /// Like `open`, but keeps tickets and attempt counters in `ephemeral`, which other nodes may share.
    pub async fn open_with_ephemeral(records: Arc<dyn Records>, ephemeral: Arc<dyn Ephemeral>, config: Config) -> Result<Self, Error> {
        Self::load(records, ephemeral, config, Arc::new(wall_ms), None).await
    }

    /// Sets the callback for logins revoked on this node or loaded from the records. Earlier revocations are not replayed.
    pub fn on_revoked(&self, callback: impl Fn(UserId, LoginId) + Send + Sync + 'static) {
        let _ = self.0.late.on_revoked.set(Box::new(callback));
    }

    pub fn on_signed_out(&self, hook: OnSignedOut) {
        let _ = self.0.late.on_signed_out.set(hook);
    }

    /// Makes limits on attempts hold across a cluster whose `Ephemeral` is not shared.
    pub fn share_attempts(&self, attempts: Arc<SharedAttempts>) {
        let _ = self.0.late.shared_attempts.set(attempts);
    }

    pub fn announce_to(&self, notices: Notices) {
        let _ = self.0.late.notices.set(notices);
    }

    pub fn signal_through(&self, host: Host) {
        let _ = self.0.late.host.set(host);
    }

    pub fn set_policy(&self, policy: SignInPolicy) {
        let _ = self.0.late.policy.set(policy);
    }

    pub fn set_linking_policy(&self, policy: LinkingPolicy) {
        let _ = self.0.late.linking.set(policy);
    }
}
