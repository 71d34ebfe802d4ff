//! What an account's credentials allow: its security epoch, its password and its second factor. `SignIn` changes them.

use features::platform::credentials;
use schema::UserId;
use schema::error::{Reason, RequestError};
use schema::record::{Basis, Ceiling, Credential, Grant, Record, TotpFactor};
use schema::rest::ServerSettings;
use store::RecordsExt;

use super::Accounts;
use super::state::DISABLED;
use crate::{Delegation, Error};

/// How long refreshes rely on the last read of the setting.
const CACHE_MS: u64 = 30_000;

impl Accounts {
    /// The account's current security epoch.
    pub async fn basis(&self, user: UserId) -> Result<Basis, Error> {
        Ok(credentials::basis(self.env.records(), user).await?)
    }

    /// Returns an epoch above the current one, even if the clock is behind.
    pub(crate) async fn next_epoch(&self, user: UserId) -> Result<u64, Error> {
        Ok(self.env.now().max(self.basis(user).await?.epoch + 1))
    }

    pub(crate) async fn is_valid(&self, grant: &Grant) -> Result<bool, Error> {
        Ok(credentials::is_valid(self.env.records(), grant).await?)
    }

    /// Errors: `Forbidden` for a disabled account, a suspended tenant's user or the assistant.
    pub(crate) async fn new_grant(&self, user: UserId, Delegation { issuer, ceiling }: Delegation) -> Result<Grant, Error> {
        if user == UserId::ASSISTANT {
            return Err(Error::Forbidden("nobody can sign in as the assistant"));
        }
        self.check_tenant(user).await?;
        match credentials::standing(self.env.records(), user).await? {
            (_, true) => Err(DISABLED),
            (basis, false) => Ok(Grant { account: Some(basis), issuer, ceiling, proved_at: self.env.now() }),
        }
    }

    /// The grant for a user who has just proved their identity. Only they learn the moderator's reason for a ban.
    pub(crate) async fn sign_in_grant(&self, user: UserId) -> Result<Grant, Error> {
        let grant = self.new_grant(user, Delegation::NONE).await;
        if grant.as_ref().err() == Some(&DISABLED)
            && let Some(ban) = self.server_ban(user).await?
        {
            return Err(Error::Refused(RequestError::forbidden(Reason::Banned, Reason::Banned.message_with(&ban.reason))));
        }
        grant
    }

    /// The password hash, if the user can sign in with a password.
    pub(crate) async fn usable_password(&self, user: UserId) -> Result<Option<String>, Error> {
        if !self.allows_passwords {
            return Ok(None);
        }
        Ok(self.env.records().fetch::<Credential>(Credential::key_of(user)).await?.map(|(credential, _)| credential.password_hash))
    }

    pub async fn has_totp(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.enabled_totp(user).await?.is_some())
    }

    pub(crate) async fn enabled_totp(&self, user: UserId) -> Result<Option<(TotpFactor, u64)>, Error> {
        Ok(self.env.records().fetch::<TotpFactor>(TotpFactor::key_of(user)).await?.filter(|(factor, _)| factor.enabled))
    }

    async fn requires_totp(&self) -> Result<bool, Error> {
        let settings = self.env.records().fetch::<ServerSettings>(ServerSettings::default().key()).await?;
        let is_required = settings.is_some_and(|(settings, _)| settings.require_two_factor);
        *self.requires_totp.lock() = Some((self.env.now(), is_required));
        Ok(is_required)
    }

    pub(crate) async fn lacks_required_totp(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.requires_totp().await? && !self.has_totp(user).await?)
    }

    /// Whether a session must end because its user has no second factor. Linked accounts and server API sessions are exempt.
    pub(crate) async fn outlives_totp_rule(&self, user: UserId, grant: &Grant) -> Result<bool, Error> {
        let cached = (*self.requires_totp.lock()).filter(|(at, _)| self.env.now() < at + CACHE_MS);
        let is_required = if let Some((_, is_required)) = cached { is_required } else { self.requires_totp().await? };
        Ok(is_required
            && grant.ceiling == Ceiling::Full
            && self.usable_password(user).await?.is_some()
            && !self.has_totp(user).await?
            && self.identities(user).await?.is_empty()
            && self.requires_totp().await?)
    }
}
