//! Access tokens without a refresh token, for users whose session another system controls.
//!
//! Such clients come back every few minutes. They reuse one login per device, so that they do not evict the user's other devices.

use schema::record::Login;
use schema::rest::Tokens;
use schema::{LoginId, UserId};
use store::{Expect, Put};
use uuid::Uuid;

use super::{ACCESS_S, Auth, Error, Identity, Origin};

/// No token has this hash.
pub(super) const NO_REFRESH_TOKEN: [u8; 32] = [0; 32];
/// The resolution of `last_used`.
const TOUCH_MS: u64 = 60_000;

impl Auth {
    /// Errors: `NotFound`, `Forbidden` for a disabled account.
    pub async fn issue_access(&self, user: UserId, origin: Origin) -> Result<Tokens, Error> {
        self.user(user).await?.ok_or(Error::NotFound)?;
        self.check_enabled(user).await?;
        // Read before the login, so that the token cannot outlive a concurrent revocation.
        let now = self.now();
        let login = match self.reuse_login(user, &origin).await? {
            Some(login) => login,
            None => self.add_issued_login(user, &origin).await?,
        };
        let access = self.sign(Identity { user, login, device: origin.device }, now)?;
        Ok(Tokens { user, login, access, expires_in_s: u32::try_from(ACCESS_S).unwrap_or(u32::MAX), refresh: None })
    }

    async fn reuse_login(&self, user: UserId, origin: &Origin) -> Result<Option<LoginId>, Error> {
        let now = self.now();
        let is_reusable = |login: &Login| login.device == origin.device && login.token_hash == NO_REFRESH_TOKEN && !login.revoked;
        let Some((login, version)) = self.logins(user).await?.into_iter().find(|(login, _)| is_reusable(login)) else { return Ok(None) };
        let id = login.id;
        if now < login.last_used + TOUCH_MS {
            return Ok(Some(id));
        }
        let identity = Identity { user, login: id, device: origin.device };
        let touched = Login { created_at: login.created_at, ..self.new_login(identity, origin, NO_REFRESH_TOKEN) };
        match self.put(&touched, Expect::Version(version)).await? {
            Put::Done { .. } => Ok(Some(id)),
            Put::Conflict { .. } => Ok(self.login(user, id).await?.filter(|(login, _)| !login.revoked).map(|_| id)),
        }
    }

    async fn add_issued_login(&self, user: UserId, origin: &Origin) -> Result<LoginId, Error> {
        let _creating = self.0.creations.lock(user.as_bytes()[15]).await;
        if let Some(login) = self.reuse_login(user, origin).await? {
            return Ok(login);
        }
        self.make_room(user).await?;
        let identity = Identity { user, login: LoginId(Uuid::now_v7()), device: origin.device };
        if let Put::Conflict { .. } = self.put(&self.new_login(identity, origin, NO_REFRESH_TOKEN), Expect::Absent).await? {
            return Err(Error::Again);
        }
        // An administrator who disabled the account meanwhile has not seen this login.
        if let Err(error) = self.check_enabled(user).await {
            self.end_login(user, identity.login).await?;
            return Err(error);
        }
        Ok(identity.login)
    }
}
