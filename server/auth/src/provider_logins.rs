//! Logins from a sign-in provider. A provider does not report whom it has removed, so its users must sign in again every
//! `auth.refresh_days`.

use schema::UserId;
use schema::future::boxed;
use schema::record::{Ceiling, Grant, Issuer, Login};

use super::{Auth, Error, Origin, SignedIn};

impl Auth {
    /// Like `start_login`, for a user whose proof was a sign-in at a provider.
    pub async fn start_provider_login(&self, user: UserId, origin: Origin) -> Result<SignedIn, Error> {
        boxed(async move { self.start_login_with(self.sign_in_grant(user).await?, user, origin, true).await }).await
    }

    /// A login from before feature level 5 does not say. It counts as a provider's if the account can sign in only at a provider.
    pub(super) async fn is_from_provider(&self, login: &Login, grant: &Grant) -> Result<bool, Error> {
        if let Some(from_provider) = login.from_provider {
            return Ok(from_provider);
        }
        let Some(linking) = self.linking().filter(|linking| !linking.providers.is_empty()) else { return Ok(false) };
        Ok(grant.issuer == Issuer::Server
            && grant.ceiling == Ceiling::Full
            && self.usable_password(login.user).await?.is_none()
            && self.identities(login.user).await?.iter().any(|identity| linking.is_provider(&identity.issuer)))
    }
}
