//! What authentication needs from the rest of the node. Every field is required, so the compiler reports one that the wiring omits.

use std::sync::Arc;

use features::Host;
use features::jobs::Queue;
use features::moderation::Moderation;
use features::platform::attempts::SharedAttempts;
use features::webhooks::Notices;
use futures_util::future::BoxFuture;
use schema::{LoginId, UserId};
use store::Records;
use store::ephemeral::{Clock, Ephemeral};

use crate::{LinkingPolicy, OnNewIdentity, SignInPolicy};

pub struct Dependencies {
    pub records: Arc<dyn Records>,
    /// Holds tickets and attempt counters.
    pub ephemeral: Arc<dyn Ephemeral>,
    /// Makes limits on attempts hold across a cluster whose `Ephemeral` is not shared. `None` if it is shared, or on a single node.
    pub shared_attempts: Option<Arc<SharedAttempts>>,
    /// Returns milliseconds since the Unix epoch.
    pub clock: Clock,
    pub host: Host,
    /// Reports account changes to webhooks.
    pub notices: Notices,
    /// Sends security notices by e-mail. `None` without a mail server.
    pub notice_queue: Option<Queue>,
    /// Applies content rules to names. `None` for an offline command.
    pub moderation: Option<Moderation>,
    pub policy: SignInPolicy,
    pub linking: LinkingPolicy,
    pub login_hooks: LoginHooks,
    pub on_new_identity: OnNewIdentity,
}

impl Dependencies {
    /// For a process without clients, such as an offline command: it has no sockets to close, no mail and no sign-in rules.
    pub fn without_clients(records: Arc<dyn Records>, host: Host, notices: Notices) -> Self {
        Self {
            records,
            ephemeral: Arc::new(store::ephemeral::Memory::default()),
            shared_attempts: None,
            clock: Arc::new(actors::now_ms),
            host,
            notices,
            notice_queue: None,
            moderation: None,
            policy: SignInPolicy::default(),
            linking: LinkingPolicy::default(),
            login_hooks: LoginHooks {
                on_revoked: Box::new(|_, _| {}),
                on_revocation_loaded: Box::new(|_, _| {}),
                on_signed_out: Box::new(|_| Box::pin(async {})),
            },
            on_new_identity: Box::new(|_, _| Box::pin(async { Ok(false) })),
        }
    }
}

pub type OnRevoked = Box<dyn Fn(UserId, LoginId) + Send + Sync>;
pub type OnSignedOut = Box<dyn Fn(UserId) -> BoxFuture<'static, ()> + Send + Sync>;

/// What happens elsewhere when a login ends.
pub struct LoginHooks {
    /// This node has revoked the login. It must close the login's sockets on every node.
    pub on_revoked: OnRevoked,
    /// A reload has found the revocation. Every node reloads for itself, so it closes only this node's sockets.
    pub on_revocation_loaded: OnRevoked,
    /// Runs after `on_revoked`, before the sign-out is acknowledged.
    pub on_signed_out: OnSignedOut,
}
