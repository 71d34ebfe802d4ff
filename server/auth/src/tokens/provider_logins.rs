//! Logins from a sign-in provider. A provider does not report whom it has removed, so its users must sign in again every
//! `auth.refresh_days`.

use schema::UserId;
use schema::future::boxed;
use schema::record::{Ceiling, Grant, Issuer, Login};

use super::Tokens;
use crate::{Error, Origin, SignedIn};

impl Tokens {
    /// Like `start_login`, for a user whose proof was a sign-in at a provider.
    pub async fn start_provider_login(&self, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        boxed(async move { self.start_granted_login(self.accounts.sign_in_grant(user).await?, user, origin, true).await }).await
    }

    /// A login from before feature level 5 does not say. It counts as a provider's if the account can sign in only at a provider.
    pub(super) async fn is_from_provider(&self, login: &Login, grant: &Grant) -> Result<bool, Error> {
        if let Some(from_provider) = login.from_provider {
            return Ok(from_provider);
        }
        Ok(!self.linking.providers.is_empty()
            && grant.issuer == Issuer::Server
            && grant.ceiling == Ceiling::Full
            && self.accounts.usable_password(login.user).await?.is_none()
            && self.accounts.identities(login.user).await?.iter().any(|identity| self.linking.is_provider(&identity.issuer)))
    }
}
