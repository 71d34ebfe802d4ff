//! Access tokens without a refresh token, for users whose session another system controls.
//!
//! Such clients come back every few minutes. They reuse one login per device, so that they do not evict the user's other devices.

use actors::worker_queue::Lease;
use schema::record::{Grant, Granted, Issuer, Login};
use schema::{LoginId, UserId, rest};
use store::{Expect, Put, RecordsExt};
use uuid::Uuid;

use super::Tokens;
use super::access::key_of;
use super::grants::grant_of;
use super::logins::logins_of;
use crate::{Delegation, Error, Identity, Origin, refresh_after_s};

/// No token has this hash.
pub(super) const NO_REFRESH_TOKEN: [u8; 32] = [0; 32];
/// The resolution of `last_used`.
const TOUCH_MS: u64 = 60_000;

/// A session from another issuer, or with other rights, is a different session. All API keys count as one issuer, so that a device keeps
/// its login, and with it its pushes, when the backend changes its key.
fn continues(stored: Grant, new: Grant) -> bool {
    let is_same_issuer = stored.issuer == new.issuer || matches!((stored.issuer, new.issuer), (Issuer::ApiKey(_), Issuer::ApiKey(_)));
    is_same_issuer && stored.account == new.account && stored.ceiling == new.ceiling
}

impl Tokens {
    /// `delegation` limits the session's rights. Errors: `NotFound`, `Forbidden` for a disabled account.
    pub async fn issue_access(&self, delegation: Delegation, user: UserId, origin: Origin) -> Result<rest::Tokens, Error> {
        self.issue(delegation, user, origin, None).await
    }

    /// Like `issue_access`, in exchange for a JWT whose `exp` is `expires_at_s`. Its connections last until then, or until the access
    /// token expires if that is later.
    pub async fn issue_access_for_jwt(&self, user: UserId, origin: Origin, expires_at_s: u64) -> Result<rest::Tokens, Error> {
        self.issue(Delegation::NONE, user, origin, Some(expires_at_s.saturating_mul(1000))).await
    }

    async fn issue(&self, delegation: Delegation, user: UserId, origin: Origin, expires_at: Option<u64>) -> Result<rest::Tokens, Error> {
        self.accounts.user(user).await?.ok_or(Error::NotFound)?;
        let grant = self.accounts.new_grant(user, delegation).await?;
        // Read before the login, so that the token cannot outlive a concurrent revocation.
        let now = self.env.now();
        let login = match self.reuse_login(user, &origin, grant).await? {
            Some(login) => login,
            None => self.add_issued_login(user, &origin, grant).await?,
        };
        let access = self.sign(Identity { user, login, device: origin.device }, now, Lease { key: key_of(&grant), expires_at })?;
        Ok(rest::Tokens { user, login, access, expires_in_s: refresh_after_s(), refresh: None })
    }

    async fn reuse_login(&self, user: UserId, origin: &Origin, grant: Grant) -> Result<Option<LoginId>, Error> {
        let now = self.env.now();
        let is_reusable = |session: &Granted<Login>| {
            let login = &session.record;
            login.device == origin.device && login.token_hash == NO_REFRESH_TOKEN && !login.revoked && continues(grant_of(session), grant)
        };
        let has_same_issuer = |session: &Granted<Login>| grant_of(session).issuer == grant.issuer;
        let mut sessions = self.env.records().list::<Granted<Login>>(logins_of(user)).await?;
        sessions.retain(|(session, _)| is_reusable(session));
        // Release 0.5.0 opened one login per key.
        let best = sessions.into_iter().max_by_key(|(session, _)| (has_same_issuer(session), session.record.last_used));
        let Some((session, version)) = best else { return Ok(None) };
        let login = &session.record;
        let id = login.id;
        // A new key takes the login over at once, because the previous one may be revoked.
        if has_same_issuer(&session) && now < login.last_used + TOUCH_MS {
            return Ok(Some(id));
        }
        let identity = Identity { user, login: id, device: origin.device };
        let touched = Login { created_at: login.created_at, ..self.new_login(identity, origin, NO_REFRESH_TOKEN) };
        match self.env.put(&Granted::with_grant(touched, grant), Expect::Version(version)).await? {
            Put::Done { .. } => Ok(Some(id)),
            Put::Conflict { .. } => Ok(self.login(user, id).await?.filter(|(session, _)| !session.record.revoked).map(|_| id)),
        }
    }

    async fn add_issued_login(&self, user: UserId, origin: &Origin, grant: Grant) -> Result<LoginId, Error> {
        let _creating = self.creations.lock(user.as_bytes()[15]).await;
        if let Some(login) = self.reuse_login(user, origin, grant).await? {
            return Ok(login);
        }
        self.evict_logins(user).await?;
        let identity = Identity { user, login: LoginId(Uuid::now_v7()), device: origin.device };
        let session = Granted::with_grant(self.new_login(identity, origin, NO_REFRESH_TOKEN), grant);
        if let Put::Conflict { .. } = self.env.put(&session, Expect::Absent).await? {
            return Err(Error::Retry);
        }
        // An administrator who disabled the account meanwhile has not seen this login.
        if let Err(error) = self.accounts.check_enabled(user).await {
            self.end_login(user, identity.login).await?;
            return Err(error);
        }
        Ok(identity.login)
    }
}
