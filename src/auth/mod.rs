//! Who somebody is: names and passwords, access and refresh tokens, signed-in devices, one-time tickets, revocation.
//!
//! One handle, `Auth`, cheap to clone, over `Records`. `check` is what every request pays: the signature of a token that this
//! node has not seen yet, and one look-up in memory. Does not know HTTP, sockets or rooms; what a person may do in a room is the room's business.

mod account_data;
mod admin;
mod claims;
mod directory;
mod disable;
mod erase;
mod error;
mod external;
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
mod name;
mod password;
mod password_reset;
mod people;
mod policy;
mod profile;
mod reauthenticate;
mod refresh;
mod revocations;
mod revoked;
mod rows;
mod seal;
mod secret;
mod sign_up;
mod ticket;
mod token;
mod totp;
mod unicode;
mod verified;

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use arc_swap::ArcSwap;
use features::platform::attempts::SharedAttempts;
use parking_lot::Mutex;
use schema::level::FeatureLevel;
use schema::{DeviceId, ErrorCode, LoginId, UserId};
use serde::{Deserialize, Serialize};
use store::Records;
use store::ephemeral::{Budget, Clock, Ephemeral, Memory};

pub use account_data::{DeviceData, ProfileData};
pub use directory::{UserOrder, UserQuery};
pub use error::Error;
pub use external::ExternalUser;
pub use grants::{Delegation, SERVER_API_LABEL};
pub use imported_hash::check_password_hash;
pub use invite_links::{LinkData, is_link_code};
pub use name::{check_display, check_username, clean_label, is_treacherous};
pub(crate) use people::profile as profile_of;
pub use policy::SignInPolicy;
pub use sign_up::NewUser;
pub use ticket::LIFE_S as TICKET_S;
pub use token::LIFE_S as ACCESS_S;

use password::Passwords;
use revoked::{Revoked, Standing};
use token::Keyring;
use verified::Verified;

/// Concurrent store reads for one request.
const READS_IN_FLIGHT: usize = 16;

/// Who may make an account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SignUpPolicy {
    #[default]
    Open,
    /// With the code of an invitation.
    Invite,
    Closed,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub signup: SignUpPolicy,
    /// The `iss` of access tokens.
    pub issuer: String,
    /// A device that was not used for so long has to sign in again.
    pub refresh_days: u32,
    /// For so long after a rotation the same device gets the successor again, as long as that was not used. 0: never.
    pub refresh_grace_ms: u64,
    /// Signed-in devices of one user; over it the one that was not used for the longest time is signed out.
    pub logins_max: usize,
    /// Passwords computed at once (19 MiB each), and waiting for that; over it: `busy`.
    pub passwords_parallel: usize,
    pub passwords_waiting_max: usize,
    /// Wrong passwords for one name, then one per interval; the same for names that nobody has.
    pub account_burst: u32,
    pub account_interval_ms: u64,
    /// Wrong passwords from one address (IPv6: one /64).
    pub address_burst: u32,
    pub address_interval_ms: u64,
    pub signup_burst: u32,
    pub signup_interval_ms: u64,
}

impl Default for Config {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            signup: SignUpPolicy::Open,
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

/// Whom a token or ticket speaks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Identity {
    pub user: UserId,
    pub login: LoginId,
    pub device: DeviceId,
}

/// What sign-up, log-in and refresh give. `refresh` is shown once and kept nowhere.
#[derive(Clone)]
pub struct SignedIn {
    pub identity: Identity,
    pub access: String,
    pub refresh: String,
}

/// Where a request came from and what the device calls itself.
#[derive(Clone, Debug)]
pub struct Origin {
    pub address: IpAddr,
    pub device: DeviceId,
    pub label: String,
}

/// Told when a login must not be served any more; closes its sockets.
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
    verified: Verified,
    passwords: Passwords,
    accounts: Budget,
    addresses: Budget,
    sign_ups: Budget,
    revoked: Mutex<Revoked>,
    on_revoked: OnceLock<OnRevoked>,
    on_signed_out: OnceLock<OnSignedOut>,
    directory: directory::Directory,
    creations: rows::StripedLock,
    shared_attempts: OnceLock<Arc<SharedAttempts>>,
    policy: OnceLock<SignInPolicy>,
    feature_level: OnceLock<Box<dyn Fn() -> FeatureLevel + Send + Sync>>,
}

impl Auth {
    /// Reads the keys (makes the first one) and what is revoked. Shares nothing but the records with other nodes.
    pub async fn open(records: Arc<dyn Records>, config: Config) -> Result<Self, Error> {
        Self::open_at(records, config, Arc::new(wall_ms)).await
    }

    /// As `open`, by another clock: milliseconds since 1970.
    pub async fn open_at(records: Arc<dyn Records>, config: Config, clock: Clock) -> Result<Self, Error> {
        Self::start(records, Arc::new(Memory::at(clock.clone())), config, clock).await
    }

    /// As `open`, with tickets and counted attempts where other nodes see them.
    pub async fn open_among(records: Arc<dyn Records>, ephemeral: Arc<dyn Ephemeral>, config: Config) -> Result<Self, Error> {
        Self::start(records, ephemeral, config, Arc::new(wall_ms)).await
    }

    async fn start(records: Arc<dyn Records>, ephemeral: Arc<dyn Ephemeral>, config: Config, clock: Clock) -> Result<Self, Error> {
        let keyring = keys::load_or_make(&*records, &config.issuer, clock()).await?;
        let auth = Self(Arc::new(Inner {
            passwords: Passwords::new(config.passwords_parallel, config.passwords_waiting_max)?,
            accounts: Budget { name: "account", burst: config.account_burst, interval_ms: config.account_interval_ms },
            addresses: Budget { name: "address", burst: config.address_burst, interval_ms: config.address_interval_ms },
            sign_ups: Budget { name: "signup", burst: config.signup_burst, interval_ms: config.signup_interval_ms },
            keys: ArcSwap::from_pointee(keyring),
            verified: Verified::new()?,
            revoked: Mutex::default(),
            on_revoked: OnceLock::new(),
            on_signed_out: OnceLock::new(),
            directory: directory::Directory::default(),
            creations: rows::StripedLock::default(),
            shared_attempts: OnceLock::new(),
            policy: OnceLock::new(),
            feature_level: OnceLock::new(),
            records,
            ephemeral,
            config,
            clock,
        }));
        auth.load_revocations().await?;
        Ok(auth)
    }

    /// Once, by wiring: whom to tell of a login that is revoked, here or, as the records say, by another node. What was revoked
    /// before is not repeated.
    pub fn on_revoked(&self, tell: impl Fn(UserId, LoginId) + Send + Sync + 'static) {
        let _ = self.0.on_revoked.set(Box::new(tell));
    }

    pub fn on_signed_out(&self, hook: OnSignedOut) {
        let _ = self.0.on_signed_out.set(hook);
    }

    /// Makes limits on attempts hold across a cluster whose `Ephemeral` is not shared. Only the first call has an effect.
    pub fn share_attempts(&self, attempts: Arc<SharedAttempts>) {
        let _ = self.0.shared_attempts.set(attempts);
    }

    /// Sets the source of the cluster's feature level, once. Without one, every node is assumed to run this release.
    pub fn follow_feature_level(&self, level: impl Fn() -> FeatureLevel + Send + Sync + 'static) {
        let _ = self.0.feature_level.set(Box::new(level));
    }

    /// Whether every node supports renames, user settings, invitation links and password resets. Callers must check this
    /// before they use those.
    pub fn is_upgraded(&self) -> bool {
        self.0.feature_level.get().is_none_or(|level| level() >= FeatureLevel::WORKSPACES)
    }

    pub fn signup_policy(&self) -> SignUpPolicy {
        self.0.config.signup
    }

    /// An access token; whoever brings it here is not asked for a proof of it again.
    fn sign(&self, identity: Identity, now: u64) -> Result<String, Error> {
        let token = self.0.keys.load().sign(identity, now)?;
        self.0.verified.add(&token);
        Ok(token)
    }

    /// For a user of the node's own, who has no account. Errors: `Broken`.
    pub fn own_token(&self, identity: Identity) -> Result<String, Error> {
        self.sign(identity, self.now())
    }

    /// Errors: `Unauthenticated`, `TokenExpired` (refresh it), `LoginRevoked`.
    pub fn check(&self, access: &str) -> Result<Identity, ErrorCode> {
        let claims = self.0.keys.load().read(access, &self.0.verified, self.now())?;
        let identity = Identity { user: claims.sub, login: claims.login, device: claims.device };
        match self.0.revoked.lock().standing(identity.login, claims.iat) {
            Standing::Good => Ok(identity),
            Standing::Revoked => Err(ErrorCode::LoginRevoked),
            Standing::Stale => Err(ErrorCode::TokenExpired),
        }
    }

    /// Another node says that it revoked a login: its tokens are refused from now on. The records say so too, and are read
    /// again in `upkeep`.
    pub fn revoked_elsewhere(&self, login: LoginId) {
        self.revoke_until(login, self.now() + token::LAST_MS);
    }

    /// Whether that is news.
    fn revoke_until(&self, login: LoginId, until: u64) -> bool {
        self.0.revoked.lock().add(login, until, self.now())
    }

    /// Keeps the keys and revocations fresh; runs until it is dropped.
    pub async fn upkeep(self) {
        loop {
            tokio::time::sleep(Duration::from_secs(30)).await;
            if let Err(error) = self.tidy().await {
                tracing::warn!(%error, "failed to reload signing keys and revocations; using cached values");
            }
        }
    }

    /// One turn of `upkeep`.
    pub async fn tidy(&self) -> Result<(), Error> {
        self.index_deferred_users();
        self.reload_keys().await?;
        self.forget_revocations().await
    }

    /// Counts an attempt. Errors: `Limited`; then it was not counted.
    async fn count(&self, budget: Budget, who: &[u8]) -> Result<(), Error> {
        let counted = if let Some(shared) = self.0.shared_attempts.get()
            && let Some(counted) = shared.count(budget, secret::hash(who)).await
        {
            counted
        } else {
            self.0.ephemeral.count(budget, secret::hash(who)).await?
        };
        counted.map_err(|retry_after_ms| Error::Limited { retry_after_ms })
    }

    /// Takes back one that turned out to be fine. If nobody hears of it, it counts for an interval: no reason to fail.
    async fn give_back(&self, budget: Budget, who: &[u8]) {
        if let Some(shared) = self.0.shared_attempts.get()
            && shared.give_back(budget, secret::hash(who)).await.is_some()
        {
            return;
        }
        let _ = self.0.ephemeral.give_back(budget, secret::hash(who)).await;
    }

    fn now(&self) -> u64 {
        (self.0.clock)()
    }

    fn records(&self) -> &dyn Records {
        &*self.0.records
    }
}

fn wall_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
