//! Authentication: usernames and passwords, access, refresh and resume tokens, signed-in devices, single-use tickets and revocation.
//!
//! `Auth` is a cheap-to-clone handle over `Records`. `check` runs on every request and costs one in-memory look-up, plus a signature
//! verification if the token is new to this node. Nothing here depends on HTTP, sockets or rooms; rooms authorise their own actions.

mod access;
mod account_data;
mod admin;
mod announce;
mod claims;
mod construction;
mod dependencies;
mod directory;
mod disable;
mod erase;
mod error;
mod external;
mod gaps;
mod grants;
mod imported_hash;
mod invite_links;
mod invites;
mod issued;
pub mod issuer;
mod keys;
mod log_in;
mod logins;
mod mail;
mod metrics;
mod moderation;
mod name;
mod password;
mod password_reset;
mod policy;
mod profile;
mod provider_logins;
mod push_days;
mod reauthenticate;
mod recovery;
mod refresh;
mod resume;
mod resume_token;
mod revalidation;
mod revocations;
mod revoked;
mod rows;
mod seal;
mod secret;
mod setup;
mod sign_up;
mod signup_policy;
mod ticket;
mod token;
mod totp;
mod unicode;
mod users;
mod verified;
mod viewer_token;

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{SystemTime, UNIX_EPOCH};

use actors::worker_queue::Lease;
use arc_swap::ArcSwap;
use schema::{DeviceId, ErrorCode, IntegrationId, LoginId, UserId};
use store::Records;
use store::ephemeral::{Budget, Clock, Ephemeral};
use store::locks::NodeMutex;
use tokio::sync::Notify;

pub use access::Access;
pub use account_data::{DeviceData, ProfileData};
pub use dependencies::{Dependencies, Serving};
pub use directory::{UserOrder, UserPage, UserQuery};
pub use error::Error;
pub use external::ExternalUser;
pub use external::{IdentityState, LinkingPolicy, OnNewIdentity};
pub use grants::{Delegation, SERVER_API_LABEL};
pub use imported_hash::check_password_hash;
pub use invite_links::{LinkData, is_link_code};
pub use name::{check_display, check_username, clean_label, is_deceptive_char};
pub use policy::SignInPolicy;
pub use push_days::PushDays;
pub use recovery::{NoticeMailer, notice_queue};
pub use setup::SETUP_CODE_MS;
pub use sign_up::NewUser;
pub use signup_policy::SignUpPolicy;
pub use ticket::LIFE_S as TICKET_S;
pub use token::LIFE_S as ACCESS_S;
pub use token::refresh_after_s;
pub use users::profile as profile_of;

use construction::LateDependencies;
use gaps::Checkpoint;
use password::Passwords;
use revoked::Revoked;
use token::{Claims, Keyring};
use verified::VerifiedTokens;

/// Concurrent store reads for one request.
const READS_IN_FLIGHT: usize = 16;

#[derive(Clone, Debug)]
pub struct Config {
    pub signup: SignUpPolicy,
    /// The `iss` of access tokens.
    pub issuer: String,
    /// A device that is unused for this many days must sign in again.
    pub refresh_days: u32,
    /// For this long after a rotation, the same device can obtain the successor token again if it is still unused. 0 disables this.
    pub refresh_grace_ms: u64,
    /// Maximum signed-in devices per user. Beyond it, the least recently used device is signed out.
    pub logins_max: usize,
    /// Maximum concurrent password hashes (19 MiB each). Requests beyond this and `passwords_waiting_max` get `busy`.
    pub passwords_parallel: usize,
    pub passwords_waiting_max: usize,
    /// Wrong passwords allowed per username, followed by one per interval. Unknown usernames have the same limit.
    pub account_burst: u32,
    pub account_interval_ms: u64,
    /// Wrong passwords allowed per address. An IPv6 /64 counts as one address.
    pub address_burst: u32,
    pub address_interval_ms: u64,
    pub signup_burst: u32,
    pub signup_interval_ms: u64,
}

impl Default for Config {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            signup: SignUpPolicy::Auto,
            issuer: "hubbub".into(),
            refresh_days: 30,
            refresh_grace_ms: 30_000,
            logins_max: 50,
            passwords_parallel: cores.clamp(1, 8),
            passwords_waiting_max: 64,
            account_burst: 10,
            account_interval_ms: 20_000,
            address_burst: 60,
            address_interval_ms: 2_000,
            signup_burst: 60,
            signup_interval_ms: 30_000,
        }
    }
}

/// The user, login and device that a token or ticket authenticates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Identity {
    pub user: UserId,
    pub login: LoginId,
    pub device: DeviceId,
}

/// The result of a sign-up, sign-in or refresh. `refresh` is returned once and never stored.
#[derive(Clone)]
pub struct SignedIn {
    pub identity: Identity,
    pub access: String,
    pub refresh: String,
}

/// The client's address and its self-reported device id and label.
#[derive(Clone, Debug)]
pub struct Origin {
    pub address: IpAddr,
    pub device: DeviceId,
    pub label: String,
}

/// Called when a login is revoked, so that its sockets are closed.
pub type OnRevoked = Box<dyn Fn(UserId, LoginId) + Send + Sync>;

/// Runs on the node that ends one of the user's logins, before the sign-out is acknowledged.
pub type OnSignedOut = Box<dyn Fn(UserId) -> futures_util::future::BoxFuture<'static, ()> + Send + Sync>;

#[derive(Clone)]
pub struct Auth(Arc<Inner>);

struct Inner {
    records: Arc<dyn Records>,
    ephemeral: Arc<dyn Ephemeral>,
    config: Config,
    clock: Clock,
    keys: ArcSwap<Keyring>,
    verified: VerifiedTokens,
    passwords: Passwords,
    accounts: Budget,
    addresses: Budget,
    sign_ups: Budget,
    revoked: NodeMutex<Revoked>,
    /// When the latest successful reload began. The load at start-up does not count, because the node receives no notifications yet.
    revocations_loaded_at: AtomicU64,
    /// The start of the latest successful load, including the one at start-up.
    checkpoint: NodeMutex<Checkpoint>,
    /// Notified when the login of every socket must be read.
    logins_due: Notify,
    /// `None` only after a released constructor, whose caller fills `late` instead.
    dependencies: Option<Dependencies>,
    late: LateDependencies,
    author_addresses: external::AuthorAddresses,
    directory: directory::Directory,
    creations: rows::StripedLock,
    /// When `require_two_factor` was last read, and its value.
    requires_totp: NodeMutex<Option<(u64, bool)>>,
}

impl Auth {
    /// Loads the signing keys, creating the first if needed, and the revocations. `ephemeral` holds tickets and attempt counters.
    pub async fn start(
        records: Arc<dyn Records>,
        ephemeral: Arc<dyn Ephemeral>,
        config: Config,
        dependencies: Dependencies,
    ) -> Result<Self, Error> {
        dependencies.linking.warn_of_unknown_issuers();
        setup::store_initial_settings(&*records, wall_ms()).await?;
        Self::load(records, ephemeral, config, Arc::new(wall_ms), Some(dependencies)).await
    }

    async fn load(
        records: Arc<dyn Records>,
        ephemeral: Arc<dyn Ephemeral>,
        config: Config,
        clock: Clock,
        dependencies: Option<Dependencies>,
    ) -> Result<Self, Error> {
        let keyring = keys::load_or_create(&*records, &config.issuer, clock()).await?;
        let auth = Self(Arc::new(Inner {
            passwords: Passwords::new(config.passwords_parallel, config.passwords_waiting_max)?,
            accounts: Budget { name: "account", burst: config.account_burst, interval_ms: config.account_interval_ms },
            addresses: Budget { name: "address", burst: config.address_burst, interval_ms: config.address_interval_ms },
            sign_ups: Budget { name: "signup", burst: config.signup_burst, interval_ms: config.signup_interval_ms },
            keys: ArcSwap::from_pointee(keyring),
            verified: VerifiedTokens::new()?,
            revoked: NodeMutex::default(),
            revocations_loaded_at: AtomicU64::new(0),
            checkpoint: NodeMutex::new(Checkpoint { at: clock(), link_changes: 0 }),
            logins_due: Notify::new(),
            dependencies,
            late: LateDependencies::default(),
            author_addresses: external::AuthorAddresses::default(),
            directory: directory::Directory::default(),
            creations: rows::StripedLock::default(),
            requires_totp: NodeMutex::default(),
            records,
            ephemeral,
            config,
            clock,
        }));
        auth.load_revocations(&|_| {}).await?;
        Ok(auth)
    }

    /// Signs an access token and caches it as verified, so that this node never checks its signature.
    fn sign(&self, identity: Identity, now: u64, lease: Lease) -> Result<String, Error> {
        let token = self.0.keys.load().sign(identity, now, lease)?;
        self.0.verified.add(&token);
        Ok(token)
    }

    /// Signs an access token for an internal user that has no account. Errors: `Broken`.
    pub fn internal_token(&self, identity: Identity) -> Result<String, Error> {
        self.sign(identity, self.now(), Lease::default())
    }

    /// Errors: `Unauthenticated`, `TokenExpired` (refresh it), `LoginRevoked`.
    pub fn check(&self, access: &str) -> Result<Identity, ErrorCode> {
        self.check_claims(access).map(|claims| claims.identity())
    }

    fn check_claims(&self, access: &str) -> Result<Claims, ErrorCode> {
        let claims = self.0.keys.load().verify(access, &self.0.verified, self.now())?;
        self.check_not_revoked(claims.login, claims.key)?;
        Ok(claims)
    }

    fn check_not_revoked(&self, login: LoginId, key: Option<IntegrationId>) -> Result<(), ErrorCode> {
        let revoked = self.0.revoked.lock();
        if revoked.contains(login) {
            return Err(ErrorCode::LoginRevoked);
        }
        // The login continues if the client gets its next token from another key.
        if key.is_some_and(|key| revoked.contains_key(key)) { Err(ErrorCode::Unauthenticated) } else { Ok(()) }
    }

    /// Rejects the access tokens, resume tokens and tickets that a revoked API key issued.
    pub fn apply_key_revocation(&self, key: IntegrationId) {
        self.0.revoked.lock().add_key(key);
    }

    /// Rejects the tokens of a login that another node reports as revoked. The revocation is also stored, and `run_maintenance` reloads it.
    pub fn apply_remote_revocation(&self, login: LoginId) {
        self.revoke_until(login, self.now() + token::ACCEPTED_FOR_MS);
    }

    /// Returns whether the revocation is new to this node.
    fn revoke_until(&self, login: LoginId, until: u64) -> bool {
        self.0.revoked.lock().add(login, until, self.now())
    }

    /// Reloads keys and revocations periodically, and makes up for missed notices, until the future is dropped.
    pub async fn run_maintenance(self) {
        self.start_backfill();
        tokio::join!(self.keep_reloading(), self.keep_revalidating_logins());
    }

    /// Runs one iteration of `run_maintenance`.
    pub async fn maintain(&self) -> Result<(), Error> {
        self.start_backfill();
        self.reload_keys().await?;
        self.refresh_revocations().await
    }

    /// Counts an attempt against a rate limit. Errors: `Limited`, in which case the attempt is not counted.
    async fn count(&self, budget: Budget, key: &[u8]) -> Result<(), Error> {
        let counted = if let Some(shared) = self.shared_attempts()
            && let Some(counted) = shared.count(budget, secret::hash(key)).await
        {
            counted
        } else {
            self.0.ephemeral.count(budget, secret::hash(key)).await?
        };
        counted.map_err(|retry_after_ms| Error::RateLimited { retry_after_ms })
    }

    /// Refunds an attempt that turned out to be valid. Errors are ignored: a lost refund only counts for one interval.
    async fn refund(&self, budget: Budget, key: &[u8]) {
        if let Some(shared) = self.shared_attempts()
            && shared.give_back(budget, secret::hash(key)).await.is_some()
        {
            return;
        }
        let _ = self.0.ephemeral.refund(budget, secret::hash(key)).await;
    }

    fn now(&self) -> u64 {
        (self.0.clock)()
    }

    /// The time by which to delete what has expired. While the node distrusts its clock this is 0, so that nothing is.
    fn expiry_time(&self) -> u64 {
        // Read first, so that the check covers it.
        let now = self.now();
        if self.host().is_some_and(features::Host::is_clock_held) { 0 } else { now }
    }

    fn records(&self) -> &dyn Records {
        &*self.0.records
    }
}

fn wall_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
