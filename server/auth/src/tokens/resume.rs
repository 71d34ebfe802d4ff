//! Resume tokens, which open a WebSocket after the access token has expired. Nothing is stored for them, so a reconnect needs no write.
//!
//! A connected client exchanges its access token for the first token of a chain, and each token for the next. A token expires before any
//! revocation that its issuer had not loaded, so the revocations in memory are enough to check it. A node that may have missed one reads
//! the login instead.

use std::sync::atomic::Ordering;

use schema::record::{Grant, Issuer, Login};
use schema::resume::Renewed;
use schema::{ErrorCode, LoginId, UserId};

use super::Tokens;
use super::gaps::RELOAD_INTERVAL_MAX_MS;
use super::grants::grant_of;
use super::issued::NO_REFRESH_TOKEN;
use super::resume_token::{PREFIX, ResumeToken};
use super::token::LEEWAY_S;
use crate::{Access, Error};

/// Bounds the use of a stolen token, because a chain has none of the refresh token's reuse detection.
const CHAIN_MS: u64 = 24 * 3_600_000;
/// How often a chain repeats the checks of a refresh, which find what ends a login without revoking it.
const READ_INTERVAL_MS: u64 = 3_600_000;
const CANNOT_EXTEND: Error = Error::Forbidden("this token cannot be extended; use a new access token once it has expired");

impl Tokens {
    /// Like `check_access`, but also accepts a resume token, and must therefore authenticate nothing but a `hello`.
    pub async fn check_hello_token(&self, token: &str) -> Result<Access, ErrorCode> {
        if !token.starts_with(PREFIX) {
            return self.check_access(token).await;
        }
        let now = self.env.now();
        let (ResumeToken { identity, lease, ends_at, .. }, _) = self.check_resume_token(token, now)?;
        if self.revocations_loaded_at(now).is_none() {
            // Boxed, because this is rare and the future is large.
            Box::pin(self.session(identity)).await.map_err(|error| error.code())?;
        }
        match lease {
            Some(lease) => Ok(Access { identity, lease }),
            None => Box::pin(self.read_access(identity, Some(ends_at))).await,
        }
    }

    /// Exchanges an access or resume token of `user` for a resume token. Errors: those of `check_hello_token`, and `Forbidden` if the
    /// token cannot be extended.
    pub async fn renew_resume_token(&self, user: UserId, token: &str) -> Result<Renewed, Error> {
        // Taken before any check, so that the new token outlives neither a concurrent revocation nor a concurrent key rotation.
        let now = self.env.now();
        let keys = self.keys.load_full();
        let next = if token.starts_with(PREFIX) { self.continue_chain(token, now).await? } else { self.start_chain(token, now).await? };
        if next.identity.user != user {
            return Err(Error::Forbidden("this token belongs to another user than the connection"));
        }
        let expires_in_s = (next.expires_at().saturating_sub(now) / 1000) as u32;
        Ok(Renewed { token: next.encode(keys.seals()), expires_in_s })
    }

    async fn start_chain(&self, access: &str, now: u64) -> Result<ResumeToken, Error> {
        let claims = self.check_claims(access).map_err(Error::of)?;
        if !self.keys.load().has_newest_key(access) {
            return Err(CANNOT_EXTEND);
        }
        let identity = claims.identity();
        let (login, grant) = self.read_login(identity.user, identity.login).await?;
        // Without a refresh token, the application decides how long the session lasts.
        let allowed_until_s = if login.token_hash == NO_REFRESH_TOKEN { claims.resume_until.unwrap_or(0) } else { u64::MAX };
        let ends_at = (claims.iat * 1000 + CHAIN_MS).min(login.expires_at).min(allowed_until_s.saturating_mul(1000));
        if ends_at <= claims.exp * 1000 {
            return Err(CANNOT_EXTEND);
        }
        Ok(ResumeToken {
            identity,
            lease: claims.lease().filter(|_| self.supports_leases()),
            confirmed_at: now,
            read_due_at: read_due_at(&grant, now),
            ends_at,
        })
    }

    async fn continue_chain(&self, token: &str, now: u64) -> Result<ResumeToken, Error> {
        // Read first, so that the check below covers every revocation of that load.
        let loaded_at = self.revocations_loaded_at(now);
        let (previous, has_newest_key) = self.check_resume_token(token, now).map_err(Error::of)?;
        // A token that was forged with a retired key must not be exchanged for one of the new key.
        if !has_newest_key || previous.expires_at() == previous.ends_at {
            return Err(CANNOT_EXTEND);
        }
        if let Some(confirmed_at) = loaded_at.filter(|_| now < previous.read_due_at) {
            return Ok(ResumeToken { confirmed_at, ..previous });
        }
        let (_, grant) = self.read_login(previous.identity.user, previous.identity.login).await?;
        Ok(ResumeToken { confirmed_at: now, read_due_at: read_due_at(&grant, now), ..previous })
    }

    /// Returns the token, and whether the newest key sealed it.
    fn check_resume_token(&self, text: &str, now: u64) -> Result<(ResumeToken, bool), ErrorCode> {
        let (token, has_newest_key) = ResumeToken::decode(text, self.keys.load().seals()).ok_or(ErrorCode::Unauthenticated)?;
        // A token from a clock that is ahead would outlast the revocations.
        if now >= token.expires_at() || token.confirmed_at > now + LEEWAY_S * 1000 {
            return Err(ErrorCode::TokenExpired);
        }
        self.check_not_revoked(token.identity.login, token.lease.and_then(|lease| lease.key))?;
        Ok((token, has_newest_key))
    }

    /// Makes the checks of a refresh, without its writes.
    pub(super) async fn read_login(&self, user: UserId, login: LoginId) -> Result<(Login, Grant), Error> {
        let session = self.login(user, login).await?;
        let (session, _) = session.filter(|(session, _)| !session.record.revoked).ok_or(Error::LoginRevoked)?;
        let grant = grant_of(&session);
        if !self.accounts.is_valid(&grant).await? || Box::pin(self.accounts.outlives_totp_rule(user, &grant)).await? {
            return Err(CANNOT_EXTEND);
        }
        Ok((session.record, grant))
    }

    /// When the latest reload of the revocations began. `None` if it is overdue, or if the node has only just started.
    pub(super) fn revocations_loaded_at(&self, now: u64) -> Option<u64> {
        let loaded_at = self.revocations_loaded_at.load(Ordering::Acquire);
        (loaded_at <= now && now - loaded_at <= RELOAD_INTERVAL_MAX_MS).then_some(loaded_at)
    }
}

/// When a chain must read its login again.
fn read_due_at(grant: &Grant, now: u64) -> u64 {
    // An issuer that loses its right revokes none of its logins, and a token without a lease does not name its API key.
    if grant.issuer == Issuer::Server { now + READ_INTERVAL_MS } else { now }
}
