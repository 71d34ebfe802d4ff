//! Installation-wide sign-in rules.

use schema::error::Reason;
use schema::rest::SingleSignOn;

use super::SignIn;
use crate::Error;

/// The configured alternatives to password sign-in.
#[derive(Clone, Debug, Default)]
pub struct SignInPolicy {
    pub has_jwt_issuer: bool,
    pub sso: Option<SingleSignOn>,
}

impl SignInPolicy {
    pub(crate) fn allows_passwords(&self) -> bool {
        self.sso.as_ref().is_none_or(|sso| !sso.only)
    }
}

impl SignIn {
    pub fn sso(&self) -> Option<&SingleSignOn> {
        self.policy.sso.as_ref()
    }

    pub(super) fn check_passwords_allowed(&self) -> Result<(), Error> {
        if !self.policy.allows_passwords() {
            return Err(Error::Denied(Reason::PasswordsDisabled));
        }
        Ok(())
    }

    pub(super) fn has_issuer(&self) -> bool {
        self.policy.has_jwt_issuer || self.policy.sso.is_some()
    }
}
