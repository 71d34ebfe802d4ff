//! Accounts for imported authors. Nobody can sign in to one until it is claimed, with a password reset or by an identity.

use schema::UserId;
use schema::record::Credential;
use schema::rest::PasswordResetCode;

use crate::{Error, SignIn};

const CLAIM_LIFETIME_MS: u64 = 7 * 24 * 3600 * 1000;

impl SignIn {
    /// Whether the account has no password, external identity or signed-in device.
    pub async fn is_unclaimed(&self, user: UserId) -> Result<bool, Error> {
        let has_password = self.env.records().get(Credential::key_of(user)).await?.is_some();
        Ok(!has_password && self.accounts.managed_account(user).await?.is_none() && self.tokens.logins(user).await?.is_empty())
    }

    /// A reset code that also works with an identity. `by` is an administrator, or the system user for the operator.
    pub async fn create_claim_code(&self, by: UserId, user: UserId) -> Result<PasswordResetCode, Error> {
        self.issue_reset(by, user, CLAIM_LIFETIME_MS).await
    }
}
