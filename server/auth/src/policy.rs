//! Installation-wide sign-in rules: whether passwords are accepted, and whether the first sign-up becomes the administrator.

use schema::UserId;
use schema::record::Username;
use schema::rest::SingleSignOn;

use super::{Auth, Error};

pub(super) const SETUP_CLOSED: &str = "!setup-closed";

/// A permanent fact about the installation, stored among the username claims. `name` must not be a valid username.
pub(super) fn marker(name: &str) -> Username {
    Username { name: name.to_owned(), user: UserId::default() }
}

/// The configured alternatives to password sign-in.
#[derive(Clone, Debug, Default)]
pub struct SignInPolicy {
    pub has_jwt_issuer: bool,
    pub sso: Option<SingleSignOn>,
}

impl Auth {
    pub fn sso(&self) -> Option<&SingleSignOn> {
        self.policy()?.sso.as_ref()
    }

    pub(super) fn check_passwords_allowed(&self) -> Result<(), Error> {
        if self.sso().is_some_and(|sso| sso.only) {
            return Err(Error::Forbidden("password sign-in is disabled; use single sign-on"));
        }
        Ok(())
    }

    /// Permanently stops the first sign-up from becoming the administrator.
    pub async fn close_setup(&self) -> Result<(), Error> {
        if self.has_marker(SETUP_CLOSED).await? {
            return Ok(());
        }
        // First, so that a retry after a crash still finds the setup pending.
        self.restrict_default_signup().await?;
        self.set_marker(SETUP_CLOSED).await
    }

    pub(super) fn has_issuer(&self) -> bool {
        self.policy().is_some_and(|policy| policy.has_jwt_issuer || policy.sso.is_some())
    }

    pub(super) async fn is_setup_closed(&self) -> Result<bool, Error> {
        Ok(self.has_issuer() || self.has_marker(SETUP_CLOSED).await?)
    }

    pub(super) async fn has_marker(&self, name: &str) -> Result<bool, Error> {
        Ok(self.records().get(Username::key_of(name)).await?.is_some())
    }

    pub(super) async fn set_marker(&self, name: &str) -> Result<(), Error> {
        self.update(Username::key_of(name), |_: Option<Username>| Ok(marker(name))).await.map(drop)
    }
}
