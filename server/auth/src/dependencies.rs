//! What `Auth` needs from the rest of the node. Every field is required, so the compiler reports one that the wiring omits.

use std::sync::Arc;

use features::Host;
use features::jobs::Queue;
use features::moderation::Moderation;
use features::platform::attempts::SharedAttempts;
use features::webhooks::Notices;

use super::external::OnNewIdentity;
use super::{Auth, LinkingPolicy, OnRevoked, OnSignedOut, SignInPolicy};

pub struct Dependencies {
    pub host: Host,
    /// Reports account changes to webhooks.
    pub notices: Notices,
    /// Sends security notices by e-mail. `None` without a mail server.
    pub notice_queue: Option<Queue>,
    pub policy: SignInPolicy,
    pub linking: LinkingPolicy,
    /// `None` for an offline command, which has no clients.
    pub serving: Option<Serving>,
}

/// The dependencies of a node that serves clients.
pub struct Serving {
    pub moderation: Moderation,
    /// Makes limits on attempts hold across a cluster whose `Ephemeral` is not shared. `None` if it is shared, or on a single node.
    pub shared_attempts: Option<Arc<SharedAttempts>>,
    pub on_revoked: OnRevoked,
    pub on_signed_out: OnSignedOut,
    pub on_new_identity: OnNewIdentity,
}

/// An `Auth` from a released constructor has no `Dependencies`, and uses what its setters have supplied.
impl Auth {
    fn dependencies(&self) -> Option<&Dependencies> {
        self.0.dependencies.as_ref()
    }

    pub(crate) fn serving(&self) -> Option<&Serving> {
        self.dependencies()?.serving.as_ref()
    }

    pub(crate) fn notice_queue(&self) -> Option<&Queue> {
        self.dependencies()?.notice_queue.as_ref()
    }

    pub(crate) fn host(&self) -> Option<&Host> {
        self.dependencies().map(|given| &given.host).or(self.0.late.host.get())
    }

    pub(crate) fn notices(&self) -> Option<&Notices> {
        self.dependencies().map(|given| &given.notices).or(self.0.late.notices.get())
    }

    /// The released `set_policy` also applies to the `Auth` of an offline command, whose own policy is empty.
    pub(crate) fn policy(&self) -> Option<&SignInPolicy> {
        let set_later = self.0.late.policy.get().filter(|_| self.serving().is_none());
        set_later.or(self.dependencies().map(|given| &given.policy))
    }

    pub(crate) fn linking(&self) -> Option<&LinkingPolicy> {
        self.dependencies().map(|given| &given.linking).or(self.0.late.linking.get())
    }

    pub(crate) fn shared_attempts(&self) -> Option<&Arc<SharedAttempts>> {
        self.serving().and_then(|given| given.shared_attempts.as_ref()).or(self.0.late.shared_attempts.get())
    }

    pub(crate) fn revoked_hook(&self) -> Option<&OnRevoked> {
        self.serving().map(|given| &given.on_revoked).or(self.0.late.on_revoked.get())
    }

    pub(crate) fn signed_out_hook(&self) -> Option<&OnSignedOut> {
        self.serving().map(|given| &given.on_signed_out).or(self.0.late.on_signed_out.get())
    }
}
