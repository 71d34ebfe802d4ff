//! Grants and withdraws the means to sign in: sign-up, passwords, second factors, external identities, recovery and disabling.
//!
//! Once a user has proved who they are, `Tokens` starts the login.

mod disable;
pub(crate) mod external;
pub(crate) mod imported_hash;
mod log_in;
mod password;
mod password_reset;
pub(crate) mod policy;
mod reauthenticate;
pub(crate) mod recovery;
pub(crate) mod setup;
pub(crate) mod sign_up;
mod totp;

use std::sync::Arc;

use features::jobs::Queue;
use store::ephemeral::Budget;

use self::external::addresses::AuthorAddresses;
use self::password::Passwords;
use crate::env::{Env, StripedLock};
use crate::{Accounts, Config, Error, Invitations, LinkingPolicy, OnNewIdentity, RateLimiter, SignInPolicy, Tokens};

pub struct SignIn {
    env: Env,
    accounts: Arc<Accounts>,
    invitations: Arc<Invitations>,
    tokens: Arc<Tokens>,
    limiter: Arc<RateLimiter>,
    policy: SignInPolicy,
    linking: LinkingPolicy,
    /// The name under which authenticator apps list this server.
    issuer: String,
    notice_queue: Option<Queue>,
    on_new_identity: OnNewIdentity,
    passwords: Passwords,
    account_budget: Budget,
    address_budget: Budget,
    sign_up_budget: Budget,
    author_addresses: AuthorAddresses,
    creations: StripedLock,
}

/// What `SignIn` is built from, besides the configuration.
pub(crate) struct Parts {
    pub env: Env,
    pub accounts: Arc<Accounts>,
    pub invitations: Arc<Invitations>,
    pub tokens: Arc<Tokens>,
    pub limiter: Arc<RateLimiter>,
    pub policy: SignInPolicy,
    pub linking: LinkingPolicy,
    pub notice_queue: Option<Queue>,
    pub on_new_identity: OnNewIdentity,
}

impl SignIn {
    /// Computes one password hash on the calling thread.
    pub(crate) fn new(config: &Config, parts: Parts) -> Result<Self, Error> {
        let Parts { env, accounts, invitations, tokens, limiter, policy, linking, notice_queue, on_new_identity } = parts;
        Ok(Self {
            env,
            accounts,
            invitations,
            tokens,
            limiter,
            policy,
            linking,
            issuer: config.issuer.clone(),
            notice_queue,
            on_new_identity,
            passwords: Passwords::new(config.passwords_parallel, config.passwords_waiting_max)?,
            account_budget: Budget { name: "account", burst: config.account_burst, interval_ms: config.account_interval_ms },
            address_budget: Budget { name: "address", burst: config.address_burst, interval_ms: config.address_interval_ms },
            sign_up_budget: Budget { name: "signup", burst: config.signup_burst, interval_ms: config.signup_interval_ms },
            author_addresses: AuthorAddresses::default(),
            creations: StripedLock::default(),
        })
    }
}
