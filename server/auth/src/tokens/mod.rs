//! Signing keys, logins, and the credentials that prove a login: access, refresh and resume tokens, and tickets.
//!
//! `check` runs on every request and costs one in-memory look-up, plus a signature verification if the token is new to this node.

pub(crate) mod access;
mod gaps;
pub(crate) mod grants;
mod issued;
pub(crate) mod keys;
mod logins;
mod provider_logins;
pub(crate) mod push_days;
mod refresh;
mod resume;
mod resume_token;
mod revalidation;
mod revocations;
mod revoked;
mod seal;
mod start;
pub(crate) mod ticket;
pub(crate) mod token;
mod verified;
mod viewer_token;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use actors::worker_queue::Lease;
use arc_swap::ArcSwap;
use schema::{ErrorCode, IntegrationId, LoginId};
use store::ephemeral::Ephemeral;
use store::locks::NodeMutex;
use tokio::sync::Notify;

use self::gaps::Checkpoint;
use self::revoked::Revoked;
use self::token::{Claims, Keyring};
use self::verified::VerifiedTokens;
use crate::env::{Env, StripedLock};
use crate::{Accounts, Config, Error, Identity, LinkingPolicy, LoginHooks};

pub struct Tokens {
    env: Env,
    /// A login lasts only while its account's state and credentials allow it.
    accounts: Arc<Accounts>,
    /// Holds the tickets.
    ephemeral: Arc<dyn Ephemeral>,
    config: Config,
    linking: LinkingPolicy,
    hooks: LoginHooks,
    keys: ArcSwap<Keyring>,
    verified: VerifiedTokens,
    revoked: NodeMutex<Revoked>,
    /// When the latest successful reload began. The load at start-up does not count, because the node receives no notifications yet.
    revocations_loaded_at: AtomicU64,
    /// The start of the latest successful load, including the one at start-up.
    checkpoint: NodeMutex<Checkpoint>,
    /// Notified when the login of every socket must be read.
    logins_due: Notify,
    creations: StripedLock,
}

impl Tokens {
    /// Loads the signing keys, creating the first if needed, and the revocations.
    pub(crate) async fn load(
        env: Env,
        accounts: Arc<Accounts>,
        ephemeral: Arc<dyn Ephemeral>,
        config: Config,
        linking: LinkingPolicy,
        hooks: LoginHooks,
    ) -> Result<Self, Error> {
        let keyring = keys::load_or_create(env.records(), &config.issuer, env.now()).await?;
        let tokens = Self {
            keys: ArcSwap::from_pointee(keyring),
            verified: VerifiedTokens::new()?,
            revoked: NodeMutex::default(),
            revocations_loaded_at: AtomicU64::new(0),
            checkpoint: NodeMutex::new(Checkpoint { at: env.now(), link_changes: 0 }),
            logins_due: Notify::new(),
            creations: StripedLock::default(),
            env,
            accounts,
            ephemeral,
            config,
            linking,
            hooks,
        };
        tokens.load_revocations(&|_| {}).await?;
        Ok(tokens)
    }

    /// Signs an access token and caches it as verified, so that this node never checks its signature.
    fn sign(&self, identity: Identity, now: u64, lease: Lease) -> Result<String, Error> {
        let token = self.keys.load().sign(identity, now, lease)?;
        self.verified.add(&token);
        Ok(token)
    }

    /// Signs an access token for an internal user that has no account. Errors: `Internal`.
    pub fn internal_token(&self, identity: Identity) -> Result<String, Error> {
        self.sign(identity, self.env.now(), Lease::default())
    }

    /// Errors: `Unauthenticated`, `TokenExpired` (refresh it), `LoginRevoked`.
    pub fn check(&self, access: &str) -> Result<Identity, ErrorCode> {
        self.check_claims(access).map(|claims| claims.identity())
    }

    fn check_claims(&self, access: &str) -> Result<Claims, ErrorCode> {
        let claims = self.keys.load().verify(access, &self.verified, self.env.now())?;
        self.check_not_revoked(claims.login, claims.key)?;
        Ok(claims)
    }

    fn check_not_revoked(&self, login: LoginId, key: Option<IntegrationId>) -> Result<(), ErrorCode> {
        let revoked = self.revoked.lock();
        if revoked.contains(login) {
            return Err(ErrorCode::LoginRevoked);
        }
        // The login continues if the client gets its next token from another key.
        if key.is_some_and(|key| revoked.contains_key(key)) { Err(ErrorCode::Unauthenticated) } else { Ok(()) }
    }

    /// Rejects the access tokens, resume tokens and tickets that a revoked API key issued.
    pub fn apply_key_revocation(&self, key: IntegrationId) {
        self.revoked.lock().add_key(key);
    }

    /// Rejects the tokens of a login that another node reports as revoked. The revocation is also stored, and `run_maintenance` reloads it.
    pub fn apply_remote_revocation(&self, login: LoginId) {
        self.revoke_until(login, self.env.now() + token::ACCEPTED_FOR_MS);
    }

    /// Returns whether the revocation is new to this node.
    fn revoke_until(&self, login: LoginId, until: u64) -> bool {
        self.revoked.lock().add(login, until, self.env.now())
    }

    /// Reloads keys and revocations periodically, and makes up for missed notices, until the future is dropped.
    pub async fn run_maintenance(self: Arc<Self>) {
        tokio::join!(self.keep_reloading(), self.keep_revalidating_logins());
    }

    /// Runs one iteration of `run_maintenance`.
    pub async fn maintain(&self) -> Result<(), Error> {
        self.reload_keys().await?;
        self.refresh_revocations().await
    }
}
