//! Single-use password reset codes, which an administrator issues and passes to the user. For a placeholder, one is a claim code.

use features::platform::credentials::code_grant;
use schema::UserId;
use schema::record::{Basis, Credential, Grant, Granted, Issuer, PasswordReset};
use schema::rest::{CredentialChangeKind, PasswordResetCode, PasswordResetDone};
use store::{Expect, Put, RecordsExt};

use super::SignIn;
use crate::{Error, name, secret};

const PREFIX: &str = "hp_";
pub(super) const RESET_LIFETIME_MS: u64 = 3600 * 1000;
const LIFETIME_MS: u64 = 24 * 3600 * 1000;
/// Stands for the password hash of a placeholder that an identity has claimed, so that the claim invalidates earlier codes.
const CLAIMED: &str = "claimed";

impl SignIn {
    /// Replaces any earlier code. `by` must be an administrator. Errors: `NotFound`, `Forbidden`.
    pub async fn create_password_reset(&self, by: UserId, user: UserId) -> Result<PasswordResetCode, Error> {
        if by == user {
            return Err(Error::Forbidden("you cannot reset your own password; change it, or ask another administrator"));
        }
        self.issue_reset(by, user, LIFETIME_MS).await
    }

    /// `by` is the system user for a code that is sent by e-mail.
    pub(super) async fn issue_reset(&self, by: UserId, user: UserId, lifetime_ms: u64) -> Result<PasswordResetCode, Error> {
        if let Err(refusal) = self.check_passwords_allowed()
            && !self.is_unclaimed(user).await?
        {
            return Err(refusal);
        }
        self.accounts.user(user).await?.ok_or(Error::NotFound)?;
        self.accounts.check_not_erased(user).await?;
        let code = secret::generate_scoped(PREFIX, user.0)?;
        let expires_at = self.env.now() + lifetime_ms;
        let (code_hash, _) = self.bind_to_password(user, &code).await?;
        let issuer = if by == UserId::SYSTEM { Issuer::Server } else { Issuer::Admin(self.accounts.basis(by).await?) };
        let grant = code_grant(Some(self.accounts.basis(user).await?), issuer);
        let reset = Granted::with_grant(PasswordReset { user, code_hash, created_by: by, expires_at }, grant);
        if let Put::Conflict { .. } = self.env.put(&reset, Expect::Any).await? {
            return Err(Error::Retry);
        }
        tracing::info!(%by, account = %user, "password reset issued");
        Ok(PasswordResetCode { code, expires_at })
    }

    /// Sets the password and signs out every device. Errors: `NotFound` for any invalid code, `Invalid`, `Busy`, `Retry`.
    pub async fn reset_password(&self, code: &str, password: &str) -> Result<PasswordResetDone, Error> {
        self.check_passwords_allowed()?;
        let code = code.trim();
        let reset = self.unexpired_reset(code).await?;
        let id = reset.user;
        let (code_hash, unchanged) = self.bind_to_password(id, code).await?;
        if reset.code_hash != code_hash {
            return Err(Error::NotFound);
        }
        let user = self.accounts.user(id).await?.ok_or(Error::NotFound)?;
        name::check_password(&user.name, password)?;
        // Before any write, so that a busy node leaves a placeholder unclaimed.
        let password_hash = self.hash_password(password).await?;
        if unchanged == Expect::Absent {
            // Shuts out a claim by an identity, unless that came first and has invalidated the code.
            self.accounts.mark_managed(id).await?;
            if self.bind_to_password(id, code).await?.0 != code_hash {
                return Err(Error::NotFound);
            }
        }
        // Writing the password spends the code, so a failure after it cannot be retried. The second pass catches racing sign-ins.
        self.tokens.log_out_all(id, None).await?;
        let epoch = self.accounts.next_epoch(id).await?;
        let by_operator = reset.created_by != UserId::SYSTEM;
        if by_operator {
            Box::pin(self.suspend_items(id, epoch)).await?;
        }
        self.put_credential(&Credential { user: id, password_hash, changed_at: epoch }, unchanged).await?;
        let signed_out = self.tokens.log_out_all(id, None).await;
        let change = if by_operator { CredentialChangeKind::PasswordSet } else { CredentialChangeKind::PasswordReset };
        self.notify_change(id, change, None).await;
        signed_out.map(|()| PasswordResetDone { name: user.name })
    }

    /// The valid reset of the account that the code names. The caller must compare the code with its hash. Errors: `NotFound`.
    pub(super) async fn unexpired_reset(&self, code: &str) -> Result<PasswordReset, Error> {
        let id = secret::scope_of(PREFIX, code).map(UserId).ok_or(Error::NotFound)?;
        let (stored, _) = self.env.records().fetch::<Granted<PasswordReset>>(PasswordReset::key_of(id)).await?.ok_or(Error::NotFound)?;
        if self.env.now() > stored.record.expires_at
            || stored.record.created_by == id
            || !self.accounts.is_valid(&grant_of(&stored)).await?
        {
            return Err(Error::NotFound);
        }
        Ok(stored.record)
    }

    /// Hashes the code together with the current password hash. Also returns the condition that this password is unchanged.
    async fn bind_to_password(&self, user: UserId, code: &str) -> Result<([u8; 32], Expect), Error> {
        let (current, unchanged) = match self.env.records().fetch::<Credential>(Credential::key_of(user)).await? {
            Some((credential, version)) => (credential.password_hash, Expect::Version(version)),
            None if self.is_claimed_by_identity(user).await? => (CLAIMED.to_owned(), Expect::Absent),
            None => (String::new(), Expect::Absent),
        };
        Ok((code_hash(code, &current), unchanged))
    }

    /// An account without a password gets none this way, so that e-mail cannot bypass its identity provider.
    pub async fn create_mailed_reset(&self, user: UserId) -> Result<PasswordResetCode, Error> {
        self.accounts.check_enabled(user).await?;
        self.env.records().get(Credential::key_of(user)).await?.ok_or(Error::NotFound)?;
        self.issue_reset(UserId::SYSTEM, user, RESET_LIFETIME_MS).await
    }
}

/// `password_hash` is empty for a placeholder.
pub(super) fn code_hash(code: &str, password_hash: &str) -> [u8; 32] {
    secret::hash([secret::hash(code), secret::hash(password_hash)].concat())
}

fn grant_of(stored: &Granted<PasswordReset>) -> Grant {
    let PasswordReset { user, created_by, expires_at, .. } = stored.record;
    let is_mailed = created_by == UserId::SYSTEM;
    let epoch = expires_at.saturating_sub(if is_mailed { RESET_LIFETIME_MS } else { LIFETIME_MS });
    let issuer = if is_mailed { Issuer::Server } else { Issuer::Admin(Basis { user: created_by, epoch }) };
    stored.grant.unwrap_or(code_grant(Some(Basis { user, epoch }), issuer))
}
