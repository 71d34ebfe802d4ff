//! Account operations for e-mail: self-service password resets, invitation checks and rate limits.

use std::net::IpAddr;

use schema::UserId;
use schema::record::{Credential, Granted, Invite};
use schema::rest::PasswordResetCode;
use store::RecordsExt;
use store::ephemeral::Budget;

use super::{Auth, Error, invites, log_in, secret};

pub(super) const RESET_LIFETIME_MS: u64 = 3600 * 1000;

impl Auth {
    /// An account without a password gets none this way, so that e-mail cannot bypass its identity provider.
    pub async fn create_mailed_reset(&self, user: UserId) -> Result<PasswordResetCode, Error> {
        self.check_enabled(user).await?;
        self.records().get(Credential::key_of(user)).await?.ok_or(Error::NotFound)?;
        self.issue_reset(UserId::SYSTEM, user, RESET_LIFETIME_MS).await
    }

    /// Whether the code of a sign-up invitation can still be used.
    pub async fn is_open_invite(&self, code: &str) -> Result<bool, Error> {
        let hash = secret::hash(code);
        match self.records().fetch::<Granted<Invite>>(Invite::key_of(invites::id_of(&hash))).await? {
            Some((invite, _)) if invite.record.code_hash == hash => self.is_usable(&invite).await,
            _ => Ok(false),
        }
    }

    /// Counts one action against a rate limit. Errors: `Limited`.
    pub async fn spend(&self, budget: Budget, key: &[u8]) -> Result<(), Error> {
        self.count(budget, key).await
    }

    /// Like `spend`, for frequent actions: without Redis, each node counts for itself.
    pub async fn spend_on_node(&self, budget: Budget, key: &[u8]) -> Result<(), Error> {
        self.0.ephemeral.count(budget, secret::hash(key)).await?.map_err(|retry_after_ms| Error::RateLimited { retry_after_ms })
    }

    pub async fn spend_for_client(&self, budget: Budget, client: IpAddr) -> Result<(), Error> {
        self.count(budget, &log_in::address_key(client)).await
    }
}
