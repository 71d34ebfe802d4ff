//! Confirms that the account's owner, and not just a holder of its session, requests a sensitive action.

use schema::ErrorCode;
use schema::record::{Ceiling, Grant, Record};
use schema::rest::{AccountSecurity, Reauthentication, ServerSettings};
use store::RecordsExt;

use super::SignIn;
use crate::tokens::grants::grant_of;
use crate::{Error, Identity, name};

const RECENT_MS: u64 = 5 * 60_000;
/// How long one proof covers sensitive actions.
const SENSITIVE_MS: u64 = 15 * 60_000;

impl SignIn {
    /// Password accounts need the password and any second factor. Other accounts need a recent sign-in.
    pub async fn reauthenticate(&self, who: Identity, proof: &Reauthentication) -> Result<(), Error> {
        let required = |detail: &str| Error::refused(ErrorCode::ReauthenticationRequired, detail.to_owned());
        let Some(hash) = self.accounts.usable_password(who.user).await? else {
            return if self.is_recent(who, RECENT_MS).await? {
                Ok(())
            } else {
                Err(required("sign in again, then retry within 5 minutes"))
            };
        };
        let password = proof.password.as_deref().ok_or_else(|| required("`password` is required to confirm this action"))?;
        // By id, because the holder of a session can rename the account.
        self.limiter.count(self.account_budget, who.user.as_bytes()).await?;
        if name::is_password_too_long(password) || !self.passwords.verify(password, Some(hash)).await? {
            return Err(Error::WrongPassword);
        }
        self.limiter.refund(self.account_budget, who.user.as_bytes()).await;
        self.check_second_factor(who.user, proof.code.as_deref()).await
    }

    /// The proof for an action that destroys the user's data for good.
    pub async fn confirm_destruction(&self, who: Identity, proof: &Reauthentication) -> Result<(), Error> {
        self.tokens.require_ceiling(who, Ceiling::Erase).await?;
        self.reauthenticate(who, proof).await
    }

    /// Like `reauthenticate`, and records the proof in the session. Without a password there is nothing new to record.
    pub async fn renew_proof(&self, who: Identity, proof: &Reauthentication) -> Result<(), Error> {
        self.reauthenticate(who, proof).await?;
        if self.accounts.usable_password(who.user).await?.is_none() {
            return Ok(());
        }
        self.tokens.change_grant(who, |grant| Grant { proved_at: self.env.now(), ..grant }).await
    }

    /// Errors: `ReauthenticationRequired` if the server requires a recent sign-in for sensitive actions, and this one is older.
    pub async fn check_sensitive(&self, who: Identity) -> Result<(), Error> {
        let settings = self.env.records().fetch::<ServerSettings>(ServerSettings::default().key()).await?;
        if settings.is_some_and(|(settings, _)| settings.require_recent_sign_in) && !self.is_recent(who, SENSITIVE_MS).await? {
            let detail = "confirm your identity with `POST /v1/auth/reauthenticate`, or sign in again";
            return Err(Error::refused(ErrorCode::ReauthenticationRequired, detail.to_owned()));
        }
        Ok(())
    }

    pub async fn account_security(&self, who: Identity) -> Result<AccountSecurity, Error> {
        let totp = self.accounts.enabled_totp(who.user).await?;
        Ok(AccountSecurity {
            password: self.accounts.usable_password(who.user).await?.is_some(),
            totp: totp.is_some(),
            recovery_codes: totp.map_or(0, |(totp, _)| totp.recovery_hashes.len() as u32),
            recent_sign_in: self.is_recent(who, RECENT_MS).await?,
            identities: self.accounts.identities(who.user).await?,
        })
    }

    /// A refresh proves nothing new, but a token from an issuer does.
    async fn is_recent(&self, who: Identity, timeout_ms: u64) -> Result<bool, Error> {
        let Some((session, _)) = self.tokens.login(who.user, who.login).await? else { return Ok(false) };
        Ok(!session.record.revoked && self.env.now() <= grant_of(&session).proved_at + timeout_ms)
    }
}
