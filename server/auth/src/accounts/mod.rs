//! Users: their names, profiles and state, and the directory that finds them.

mod admin;
mod announce;
pub(crate) mod claims;
mod create;
mod credentials;
pub(crate) mod directory;
mod erase;
pub(crate) mod identities;
mod moderation;
pub(crate) mod names;
mod profile;
mod state;
pub(crate) mod users;

use std::sync::Arc;

use features::moderation::Moderation;
use features::webhooks::Notices;
use store::locks::NodeMutex;

use self::directory::Directory;
use crate::RateLimiter;
use crate::env::{Env, StripedLock};

pub struct Accounts {
    env: Env,
    limiter: Arc<RateLimiter>,
    notices: Notices,
    /// `None` for an offline command, whose names are not moderated.
    moderation: Option<Moderation>,
    /// False if users can sign in only with single sign-on.
    allows_passwords: bool,
    directory: Directory,
    creations: StripedLock,
    /// When `require_two_factor` was last read, and its value.
    requires_totp: NodeMutex<Option<(u64, bool)>>,
}

impl Accounts {
    pub(crate) fn new(
        env: Env,
        limiter: Arc<RateLimiter>,
        notices: Notices,
        moderation: Option<Moderation>,
        allows_passwords: bool,
    ) -> Self {
        Self {
            env,
            limiter,
            notices,
            moderation,
            allows_passwords,
            directory: Directory::default(),
            creations: StripedLock::default(),
            requires_totp: NodeMutex::default(),
        }
    }
}
