//! Authentication. Nothing here depends on HTTP, sockets or rooms; rooms authorise their own actions.
//!
//! Each type calls only those below it:
//!
//! - [`SignIn`]: sign-up, passwords, second factors, external identities, recovery and disabling.
//! - [`Tokens`]: signing keys, logins, tokens, tickets and revocations. [`Invitations`]: who may sign up or join a workspace.
//! - [`Accounts`]: users, their profiles and state, and the directory.
//! - [`RateLimiter`]: limits on attempts.

mod account_data;
mod accounts;
mod dependencies;
mod env;
mod error;
mod invitations;
pub mod issuer;
mod limiter;
mod metrics;
mod name;
mod secret;
mod sign_in;
mod tokens;
mod unicode;

use std::net::IpAddr;
use std::sync::Arc;

use schema::{DeviceId, LoginId, UserId};

pub use account_data::{DeviceData, ProfileData};
pub use accounts::Accounts;
pub use accounts::directory::candidates::Candidates;
pub use accounts::directory::list::UserPage;
pub use accounts::directory::{UserOrder, UserQuery};
pub use accounts::users::profile as profile_of;
pub use dependencies::{Dependencies, LoginHooks, OnRevoked, OnSignedOut};
pub use error::Error;
pub use invitations::Invitations;
pub use invitations::links::{LinkData, is_link_code};
pub use invitations::signup_policy::SignUpPolicy;
pub use limiter::RateLimiter;
pub(crate) use name::clean_label;
pub use name::{check_display, check_username};
pub use sign_in::SignIn;
pub use sign_in::external::linking::{IdentityState, LinkingPolicy};
pub use sign_in::external::{ExternalUser, OnNewIdentity};
pub use sign_in::imported_hash::check_password_hash;
pub use sign_in::policy::SignInPolicy;
pub use sign_in::recovery::notices::{NoticeMailer, notice_queue};
pub use sign_in::setup::{SETUP_CODE_MS, store_initial_settings};
pub use sign_in::sign_up::NewUser;
pub use tokens::Tokens;
pub use tokens::access::Access;
pub use tokens::grants::{Delegation, SERVER_API_LABEL};
pub use tokens::push_days::PushDays;
pub use tokens::ticket::LIFE_S as TICKET_S;
pub use tokens::token::{LIFE_S as ACCESS_S, refresh_after_s};

use self::env::Env;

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

/// The parts of authentication. Pass on only the one that a caller needs.
#[derive(Clone)]
pub struct Auth {
    pub accounts: Arc<Accounts>,
    pub invitations: Arc<Invitations>,
    pub limiter: Arc<RateLimiter>,
    pub sign_in: Arc<SignIn>,
    pub tokens: Arc<Tokens>,
}

impl Auth {
    /// Loads the signing keys, creating the first if needed, and the revocations.
    pub async fn start(config: Config, dependencies: Dependencies) -> Result<Self, Error> {
        let Dependencies {
            records,
            ephemeral,
            shared_attempts,
            clock,
            host,
            notices,
            notice_queue,
            moderation,
            policy,
            linking,
            login_hooks,
            on_new_identity,
        } = dependencies;
        linking.warn_of_unknown_issuers();
        let env = Env { records, clock, host };
        let limiter = Arc::new(RateLimiter { ephemeral: ephemeral.clone(), shared: shared_attempts });
        let accounts = Arc::new(Accounts::new(env.clone(), limiter.clone(), notices, moderation, policy.allows_passwords()));
        let invitations = Arc::new(Invitations::new(env.clone(), accounts.clone(), config.signup));
        let tokens = Arc::new(Tokens::load(env.clone(), accounts.clone(), ephemeral, config.clone(), linking.clone(), login_hooks).await?);
        let parts = sign_in::Parts {
            env,
            accounts: accounts.clone(),
            invitations: invitations.clone(),
            tokens: tokens.clone(),
            limiter: limiter.clone(),
            policy,
            linking,
            notice_queue,
            on_new_identity,
        };
        let sign_in = Arc::new(SignIn::new(&config, parts)?);
        Ok(Self { accounts, invitations, limiter, sign_in, tokens })
    }
}
