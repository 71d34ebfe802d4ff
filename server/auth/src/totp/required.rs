//! The server setting that requires a second factor of everyone who signs in with a password.
//!
//! A user without one gets no session, so they set it up with their password.

use std::net::IpAddr;

use schema::record::{Ceiling, Grant, Record};
use schema::rest::{RecoveryCodes, ServerSettings, TotpEnrollment};
use schema::{ErrorCode, UserId};
use store::RecordsExt;

use crate::{Auth, Error};

/// How long refreshes rely on the last read of the setting.
const CACHE_MS: u64 = 30_000;

impl Auth {
    /// Errors: those of `log_in`, and `Forbidden` unless the user must set up a second factor.
    pub async fn begin_required_totp(&self, name: &str, password: &str, address: IpAddr) -> Result<TotpEnrollment, Error> {
        self.new_totp_secret(self.enrolling_user(name, password, address).await?).await
    }

    /// Signs out all devices. The code stays valid for the sign-in that follows.
    pub async fn confirm_required_totp(
        &self,
        name: &str,
        password: &str,
        code: &str,
        address: IpAddr,
    ) -> Result<(UserId, RecoveryCodes), Error> {
        let user = self.enrolling_user(name, password, address).await?;
        Ok((user, self.enable_totp(user, None, code).await?))
    }

    async fn enrolling_user(&self, name: &str, password: &str, address: IpAddr) -> Result<UserId, Error> {
        let (user, _) = self.limit_password_attempt(name, password, address, self.check_credentials(name, password)).await?;
        self.check_enabled(user).await?;
        if self.lacks_required_totp(user).await? {
            Ok(user)
        } else {
            Err(Error::Forbidden("this account needs no two-factor set-up; sign in"))
        }
    }

    /// For an account with a password. Errors: `TotpSetupRequired`.
    pub async fn check_enrolled(&self, user: UserId) -> Result<(), Error> {
        if self.lacks_required_totp(user).await? { Err(Error::of(ErrorCode::TotpSetupRequired)) } else { Ok(()) }
    }

    /// Whether a session must end because its user has no second factor. Linked accounts and server API sessions are exempt.
    pub(crate) async fn outlives_totp_rule(&self, user: UserId, grant: &Grant) -> Result<bool, Error> {
        let cached = (*self.0.requires_totp.lock()).filter(|(at, _)| self.now() < at + CACHE_MS);
        let is_required = if let Some((_, is_required)) = cached { is_required } else { self.requires_totp().await? };
        Ok(is_required
            && grant.ceiling == Ceiling::Full
            && self.usable_password(user).await?.is_some()
            && !self.has_totp(user).await?
            && self.identities(user).await?.is_empty()
            && self.requires_totp().await?)
    }

    async fn lacks_required_totp(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.requires_totp().await? && !self.has_totp(user).await?)
    }

    async fn requires_totp(&self) -> Result<bool, Error> {
        let settings = self.records().fetch::<ServerSettings>(ServerSettings::default().key()).await?;
        let is_required = settings.is_some_and(|(settings, _)| settings.require_two_factor);
        *self.0.requires_totp.lock() = Some((self.now(), is_required));
        Ok(is_required)
    }
}
