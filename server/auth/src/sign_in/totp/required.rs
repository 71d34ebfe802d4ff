//! The server setting that requires a second factor of everyone who signs in with a password.
//!
//! A user without one gets no session, so they set it up with their password.

use std::net::IpAddr;

use schema::rest::{RecoveryCodes, TotpEnrollment};
use schema::{ErrorCode, UserId};

use crate::{Error, SignIn};

impl SignIn {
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
        self.accounts.check_enabled(user).await?;
        if self.accounts.lacks_required_totp(user).await? {
            Ok(user)
        } else {
            Err(Error::Forbidden("this account needs no two-factor set-up; sign in"))
        }
    }

    /// For an account with a password. Errors: `TotpSetupRequired`.
    pub async fn check_enrolled(&self, user: UserId) -> Result<(), Error> {
        if self.accounts.lacks_required_totp(user).await? { Err(Error::of(ErrorCode::TotpSetupRequired)) } else { Ok(()) }
    }
}
