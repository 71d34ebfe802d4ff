//! Installation-wide sign-in rules, and permanent facts about the installation.

use schema::UserId;
use schema::error::Reason;
use schema::record::Username;
use schema::rest::SingleSignOn;

use super::{Auth, Error};

/// A permanent fact about the installation, stored among the username claims. `name` must not be a valid username.
fn marker(name: &str) -> Username {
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
            return Err(Error::Denied(Reason::PasswordsDisabled));
        }
        Ok(())
    }

    pub(super) fn has_issuer(&self) -> bool {
        self.policy().is_some_and(|policy| policy.has_jwt_issuer || policy.sso.is_some())
    }

    pub(super) async fn has_marker(&self, name: &str) -> Result<bool, Error> {
        Ok(self.records().get(Username::key_of(name)).await?.is_some())
    }

    pub(super) async fn set_marker(&self, name: &str) -> Result<(), Error> {
        self.update(Username::key_of(name), |_: Option<Username>| Ok(marker(name))).await.map(drop)
    }
}
