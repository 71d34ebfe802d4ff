//! Two-factor authentication for password accounts. A conditional write spends each code, so it works once across all nodes.

mod code;
mod required;

use features::platform::rows::{CONFLICT_RETRIES, back_off};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use schema::record::TotpFactor;
use schema::rest::{CredentialChangeKind, Reauthentication, RecoveryCodes, TotpEnrollment};
use schema::{ErrorCode, LoginId, UserId};
use store::ephemeral::Budget;
use store::{Expect, Put, RecordsExt};

use super::SignIn;
use crate::{Error, Identity};

/// Stricter than the password limit, because a code has only six digits.
const ATTEMPTS: Budget = Budget { name: "totp", burst: 10, interval_ms: 600_000 };
const ALREADY_ENABLED: Error = Error::Forbidden("two-factor authentication is already enabled; disable it first");
const RECOVERY_CODES: usize = 10;

impl SignIn {
    /// Generates a secret, which takes effect with `confirm_totp`.
    pub async fn begin_totp(&self, who: Identity, proof: &Reauthentication) -> Result<TotpEnrollment, Error> {
        if self.accounts.usable_password(who.user).await?.is_none() {
            return Err(Error::Forbidden("two-factor authentication requires an account that signs in with a password"));
        }
        if self.accounts.has_totp(who.user).await? {
            return Err(ALREADY_ENABLED);
        }
        self.reauthenticate(who, proof).await?;
        self.new_totp_secret(who.user).await
    }

    async fn new_totp_secret(&self, user: UserId) -> Result<TotpEnrollment, Error> {
        let name = self.accounts.user(user).await?.ok_or(Error::NotFound)?.name;
        let secret = code::new_secret()?;
        self.env
            .update(TotpFactor::key_of(user), |stored: Option<TotpFactor>| match stored {
                Some(stored) if stored.enabled => Err(ALREADY_ENABLED),
                _ => Ok(TotpFactor { user, secret: secret.clone(), enabled: false, last_step: 0, recovery_hashes: Vec::new() }),
            })
            .await?;
        let issuer = utf8_percent_encode(&self.issuer.replace(':', ""), NON_ALPHANUMERIC).to_string();
        Ok(TotpEnrollment { uri: format!("otpauth://totp/{issuer}:{name}?secret={secret}&issuer={issuer}"), secret })
    }

    /// Enables the pending secret and signs out all other devices.
    pub async fn confirm_totp(&self, who: Identity, code: &str) -> Result<RecoveryCodes, Error> {
        self.enable_totp(who.user, Some(who.login), code).await
    }

    /// Without a session, the code is not spent, because the user still has to sign in.
    async fn enable_totp(&self, user: UserId, session: Option<LoginId>, code: &str) -> Result<RecoveryCodes, Error> {
        let stored = self.env.records().fetch::<TotpFactor>(TotpFactor::key_of(user)).await?;
        let (factor, version) = stored.filter(|(factor, _)| !factor.enabled).ok_or(Error::Forbidden("no two-factor set-up is pending"))?;
        self.limiter.count(ATTEMPTS, user.as_bytes()).await?;
        let step = code::matching_step(&factor.secret, code, self.env.now()).ok_or_else(|| Error::of(ErrorCode::WrongCode))?;
        self.limiter.refund(ATTEMPTS, user.as_bytes()).await;
        let last_step = step.saturating_sub(u64::from(session.is_none()));
        // First, because a failure after the write would lose the recovery codes.
        self.tokens.log_out_all(user, session).await?;
        self.store_with_recovery_codes(TotpFactor { enabled: true, last_step, ..factor }, version, CredentialChangeKind::TotpEnabled).await
    }

    /// Invalidates the previous recovery codes.
    pub async fn renew_recovery_codes(&self, who: Identity, proof: &Reauthentication) -> Result<RecoveryCodes, Error> {
        self.reauthenticate(who, proof).await?;
        let (factor, version) =
            self.accounts.enabled_totp(who.user).await?.ok_or(Error::Forbidden("two-factor authentication is not enabled"))?;
        self.store_with_recovery_codes(factor, version, CredentialChangeKind::RecoveryCodesRenewed).await
    }

    async fn store_with_recovery_codes(
        &self,
        factor: TotpFactor,
        version: u64,
        change: CredentialChangeKind,
    ) -> Result<RecoveryCodes, Error> {
        let codes = (0..RECOVERY_CODES).map(|_| code::new_recovery_code()).collect::<Result<Vec<_>, _>>()?;
        let recovery_hashes = codes.iter().map(|code| code::recovery_hash(code)).collect();
        let factor = TotpFactor { recovery_hashes, ..factor };
        if let Put::Conflict { .. } = self.env.put(&factor, Expect::Version(version)).await? {
            return Err(Error::Retry);
        }
        self.notify_change(factor.user, change, None).await;
        Ok(RecoveryCodes { codes })
    }

    /// The caller must have authorised this.
    pub async fn remove_totp(&self, user: UserId) -> Result<(), Error> {
        let was_enabled = self.accounts.has_totp(user).await?;
        self.env.records().delete(TotpFactor::key_of(user)).await?;
        if was_enabled {
            self.notify_change(user, CredentialChangeKind::TotpDisabled, None).await;
        }
        Ok(())
    }

    /// Spends a TOTP or recovery code, if the user needs one. The password must have been verified.
    pub(super) async fn check_second_factor(&self, user: UserId, code: Option<&str>) -> Result<(), Error> {
        for attempt in 0..CONFLICT_RETRIES {
            let Some((factor, version)) = self.accounts.enabled_totp(user).await? else { return Ok(()) };
            let code = code.filter(|code| !code.is_empty()).ok_or_else(|| Error::of(ErrorCode::TotpRequired))?;
            self.limiter.count(ATTEMPTS, user.as_bytes()).await?;
            let spent = spend(factor, code, self.env.now()).ok_or_else(|| Error::of(ErrorCode::WrongCode))?;
            self.limiter.refund(ATTEMPTS, user.as_bytes()).await;
            if let Put::Done { .. } = self.env.put(&spent, Expect::Version(version)).await? {
                return Ok(());
            }
            back_off(attempt).await;
        }
        Err(Error::Retry)
    }
}

fn spend(mut factor: TotpFactor, code: &str, now_ms: u64) -> Option<TotpFactor> {
    if let Some(last_step) = code::matching_step(&factor.secret, code, now_ms).filter(|step| *step > factor.last_step) {
        return Some(TotpFactor { last_step, ..factor });
    }
    let hash = code::recovery_hash(code);
    let index = factor.recovery_hashes.iter().position(|stored| *stored == hash)?;
    factor.recovery_hashes.remove(index);
    Some(factor)
}
