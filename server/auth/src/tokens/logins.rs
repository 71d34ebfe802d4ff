//! Signed-in devices. Each login is a family of refresh tokens, of which exactly one is valid at a time.
//!
//! Reusing a rotated token revokes the family, because it means that two parties hold the token. The exception is a lost response: during a
//! grace period, and until the successor is used, the same device receives the same successor again.

use actors::worker_queue::Lease;
use schema::error::Reason;
use schema::future::boxed;
use schema::record::{Grant, Granted, Login, PreviousToken, Revocation};
use schema::{DeviceId, LoginId, UserId, rest};
use store::{Expect, Put, Range, RecordsExt};

use super::access::lease_of;
use super::grants::grant_of;
use super::issued::NO_REFRESH_TOKEN;
use super::{Tokens, refresh, token};
use crate::metrics::metrics;
use crate::{Error, Identity, Origin, SignedIn, clean_label, secret};

const DAY_MS: u64 = 24 * 3600 * 1000;
/// Maximum login rows per user, including ended logins that are not deleted yet.
const ROWS_MAX: usize = 500;
/// How many ended logins of a user are kept for [`Login::RETAINED_MS`].
const RETAINED_MAX: usize = 100;

#[derive(Clone, Copy, PartialEq)]
enum Ending {
    SignedOut,
    /// The device was not asked and keeps its encryption keys, so the user can still remove it.
    Forced,
    /// The user has removed the device, which must delete its encryption keys.
    Removed,
}

pub(super) fn logins_of(user: UserId) -> Range {
    Range::all(Login::partition(user), ROWS_MAX)
}

/// Clients that name no device count as one, unless they have a refresh token of their own, as file sync does.
fn is_same_device(one: &Login, other: &Login) -> bool {
    one.device == other.device
        && (one.device != DeviceId::default() || [one, other].iter().all(|login| login.token_hash == NO_REFRESH_TOKEN))
}

/// Whether the device list shows a login that is not active. A device appears once, under a login whose removal reaches it.
fn is_listed_as_inactive(login: &Login, all: &[(Login, u64)], now: u64) -> bool {
    let is_removable = !login.revoked || (login.keeps_keys && now <= login.expires_at);
    let supersedes = |other: &Login| other.is_active(now) || (login.revoked && other.created_at > login.created_at);
    is_removable && !login.is_active(now) && !all.iter().any(|(other, _)| is_same_device(login, other) && supersedes(other))
}

impl Tokens {
    pub(super) async fn create_login(
        &self,
        identity: Identity,
        origin: &Origin,
        grant: Grant,
        from_provider: bool,
    ) -> Result<SignedIn, Error> {
        self.evict_logins(identity.user).await?;
        let refresh = refresh::encode(refresh::Claim { user: identity.user, login: identity.login, rotation: 0 }, &secret::generate()?);
        let login = Login {
            from_provider: self.supports_leases().then_some(from_provider),
            ..self.new_login(identity, origin, secret::hash(&refresh))
        };
        let lease = lease_of(&login, &grant, from_provider);
        let session = Granted::with_grant(login, grant);
        match self.env.put(&session, Expect::Absent).await? {
            Put::Done { .. } => Ok(SignedIn { identity, access: self.sign(identity, session.record.created_at, lease)?, refresh }),
            Put::Conflict { .. } => Err(Error::Retry),
        }
    }

    pub(super) fn new_login(&self, identity: Identity, origin: &Origin, token_hash: [u8; 32]) -> Login {
        let Identity { user, login: id, device } = identity;
        let now = self.env.now();
        Login {
            user,
            id,
            device,
            label: clean_label(&origin.label),
            address: origin.address.to_canonical().to_string(),
            created_at: now,
            last_used: now,
            expires_at: now + self.refresh_ms(),
            token_hash,
            rotation: 0,
            revoked: false,
            previous: None,
            from_provider: None,
            keeps_keys: false,
        }
    }

    /// Rotates the refresh token. `device` is the id that the caller claims. Errors: `Unauthenticated`, `LoginRevoked`.
    pub async fn refresh(&self, token: &str, ip: std::net::IpAddr, device: Option<DeviceId>) -> Result<SignedIn, Error> {
        let claim = refresh::parse(token).ok_or(Error::Unauthenticated)?;
        let (session, version) = self.login(claim.user, claim.login).await?.ok_or(Error::Unauthenticated)?;
        let grant = grant_of(&session);
        let login = session.record;
        let now = self.env.now();
        if login.is_removed() {
            return Err(Error::Denied(Reason::DeviceRemoved));
        }
        if login.revoked {
            return Err(Error::LoginRevoked);
        }
        // Older tokens are not stored, so their secret cannot be checked. The login id can, and only its owner has seen it.
        if claim.rotation < login.rotation {
            return self.handle_rotated_token(token, device, &login, &grant).await;
        }
        if claim.rotation > login.rotation || secret::hash(token) != login.token_hash || now > login.expires_at {
            return Err(Error::Unauthenticated);
        }
        if !self.accounts.is_valid(&grant).await?
            || self.accounts.is_suspended(login.user).await?
            || Box::pin(self.accounts.outlives_totp_rule(login.user, &grant)).await?
        {
            self.end_login(login.user, login.id).await?;
            return Err(Error::LoginRevoked);
        }
        let rotation = login.rotation + 1;
        let previous = PreviousToken { token_hash: login.token_hash, salt: secret::salt()?, at: now };
        let next = refresh::encode(refresh::Claim { rotation, ..claim }, &secret::derive(token, &previous.salt));
        let address = ip.to_canonical().to_string();
        let token_hash = secret::hash(&next);
        let is_from_provider = Box::pin(self.is_from_provider(&login, &grant)).await?;
        let extended = now + self.refresh_ms();
        let expires_at = if is_from_provider { extended.min(login.expires_at) } else { extended };
        let from_provider = self.supports_leases().then_some(is_from_provider);
        let rotated = Login { rotation, token_hash, address, last_used: now, expires_at, previous: Some(previous), from_provider, ..login };
        let rotated = Granted::with_grant(rotated, grant);
        match self.put_rotated(&rotated, version).await? {
            None => self.signed_in(&rotated.record, lease_of(&rotated.record, &grant, is_from_provider), next),
            // Only the grant changed meanwhile.
            Some(other) if other.rotation < rotation => Err(Error::Retry),
            Some(other) => self.handle_rotated_token(token, device, &other, &grant).await,
        }
    }

    fn signed_in(&self, login: &Login, lease: Lease, refresh: String) -> Result<SignedIn, Error> {
        let identity = Identity { user: login.user, login: login.id, device: login.device };
        Ok(SignedIn { identity, access: self.sign(identity, self.env.now(), lease)?, refresh })
    }

    /// Handles a token that was already rotated: returns its successor again, or revokes the family.
    async fn handle_rotated_token(&self, token: &str, device: Option<DeviceId>, login: &Login, grant: &Grant) -> Result<SignedIn, Error> {
        match self.successor(token, device, login) {
            Some(next) => {
                metrics().refresh_repeats.increment(1);
                let is_from_provider = Box::pin(self.is_from_provider(login, grant)).await?;
                self.signed_in(login, lease_of(login, grant, is_from_provider), next)
            }
            None => self.revoke_for_reuse(login).await,
        }
    }

    /// Returns the valid token if it directly succeeds `token`, the grace period is not over, and `device` is the login's own.
    fn successor(&self, token: &str, device: Option<DeviceId>, login: &Login) -> Option<String> {
        let claim = refresh::parse(token)?;
        let previous = login.previous.as_ref()?;
        let is_in_time = self.env.now().saturating_sub(previous.at) <= self.config.refresh_grace_ms;
        let is_predecessor = device == Some(login.device) && secret::hash(token) == previous.token_hash;
        let next = refresh::encode(refresh::Claim { rotation: login.rotation, ..claim }, &secret::derive(token, &previous.salt));
        (is_in_time && is_predecessor && secret::hash(&next) == login.token_hash).then_some(next)
    }

    /// Returns the current login if a concurrent rotation of the same token won, and `None` on success.
    async fn put_rotated(&self, rotated: &Granted<Login>, version: u64) -> Result<Option<Login>, Error> {
        if let Put::Done { .. } = self.env.put(rotated, Expect::Version(version)).await? {
            return Ok(None);
        }
        match self.login(rotated.record.user, rotated.record.id).await? {
            Some((current, _)) if current.record.revoked => Err(Error::LoginRevoked),
            Some((current, _)) => Ok(Some(current.record)),
            None => Err(Error::Unauthenticated),
        }
    }

    async fn revoke_for_reuse<T>(&self, login: &Login) -> Result<T, Error> {
        tracing::warn!(user = %login.user, login = %login.id, "refresh token reuse detected; device signed out");
        metrics().refresh_reuse.increment(1);
        self.end_login_as(login.user, login.id, Ending::Forced).await?;
        Err(Error::LoginRevoked)
    }

    /// Ends all logins of the caller's device, and with them its pushes.
    pub async fn log_out(&self, identity: Identity) -> Result<(), Error> {
        self.end_device(identity.user, identity.login, None, Ending::SignedOut).await.map(drop)
    }

    /// Undoes a sign-in that failed a later check. The device's other logins stay.
    pub async fn cancel_login(&self, identity: Identity) -> Result<(), Error> {
        self.end_login(identity.user, identity.login).await.map(drop)
    }

    /// Signs out the login's device if `token` is its valid refresh token. Any other token has no effect.
    pub async fn log_out_by_refresh(&self, token: &str) -> Result<(), Error> {
        let Some(claim) = refresh::parse(token) else { return Ok(()) };
        match self.login(claim.user, claim.login).await? {
            Some((session, _)) if session.record.token_hash == secret::hash(token) => {
                self.end_device(claim.user, claim.login, None, Ending::SignedOut).await.map(drop)
            }
            _ => Ok(()),
        }
    }

    /// Signs out one of the user's own devices. Errors: `NotFound`.
    pub async fn revoke(&self, user: UserId, login: LoginId) -> Result<(), Error> {
        if self.end_device(user, login, None, Ending::Removed).await? { Ok(()) } else { Err(Error::NotFound) }
    }

    /// Like `revoke`, but the caller stays signed in after removing an older login of their own device.
    pub async fn revoke_as(&self, caller: Identity, login: LoginId) -> Result<(), Error> {
        if self.end_device(caller.user, login, Some(caller.login), Ending::Removed).await? { Ok(()) } else { Err(Error::NotFound) }
    }

    /// Ends the login `id` and its device's other logins, apart from `except`. Returns whether `id` existed.
    ///
    /// A login that has ended cannot end later ones. `id` therefore ends last, so that a failed call can be repeated.
    async fn end_device(&self, user: UserId, id: LoginId, except: Option<LoginId>, ending: Ending) -> Result<bool, Error> {
        let mut logins = self.logins(user).await?;
        logins.retain(|(login, _)| !login.revoked);
        if let Some((own, _)) = logins.iter().find(|(login, _)| login.id == id) {
            for (other, _) in &logins {
                if other.id != id && Some(other.id) != except && is_same_device(own, other) {
                    self.end_login_as(user, other.id, ending).await?;
                }
            }
        }
        self.end_login_as(user, id, ending).await
    }

    /// Signs out every device of the user, apart from `except`.
    pub async fn log_out_all(&self, user: UserId, except: Option<LoginId>) -> Result<(), Error> {
        self.end_all(user, except, Ending::Forced).await
    }

    /// Like `revoke_as`, for all of the caller's other devices.
    pub async fn revoke_others(&self, caller: Identity) -> Result<(), Error> {
        self.end_all(caller.user, Some(caller.login), Ending::Removed).await
    }

    async fn end_all(&self, user: UserId, except: Option<LoginId>, ending: Ending) -> Result<(), Error> {
        for (login, _) in self.logins(user).await? {
            if Some(login.id) != except && (!login.revoked || (login.keeps_keys && ending == Ending::Removed)) {
                self.end_login_as(user, login.id, ending).await?;
            }
        }
        Ok(())
    }

    /// Lists the user's devices, most recently used first.
    pub async fn devices(&self, identity: Identity) -> Result<rest::Devices, Error> {
        let now = self.env.now();
        let mut logins = self.logins(identity.user).await?;
        logins.sort_by_key(|(login, _)| std::cmp::Reverse(login.last_used));
        let device = |(login, _): &(Login, u64)| rest::Device {
            login: login.id,
            device: login.device,
            label: login.label.clone(),
            address: login.address.clone(),
            created_at: login.created_at,
            last_used: login.last_used,
            current: login.id == identity.login,
        };
        let devices = logins.iter().filter(|(login, _)| login.is_active(now)).map(device).collect();
        let inactive = logins.iter().filter(|(login, _)| is_listed_as_inactive(login, &logins, now)).map(device).collect();
        Ok(rest::Devices { devices, inactive })
    }

    /// Revokes a login and returns whether it existed. After this returns, its tokens are rejected and its sockets have been notified.
    pub(crate) async fn end_login(&self, user: UserId, id: LoginId) -> Result<bool, Error> {
        self.end_login_as(user, id, Ending::SignedOut).await
    }

    async fn end_login_as(&self, user: UserId, id: LoginId, ending: Ending) -> Result<bool, Error> {
        boxed(async move {
            let until = self.env.now() + token::ACCEPTED_FOR_MS;
            let revoke = |login: Option<Login>| async move {
                let Some(login) = login else { return Ok((None, false)) };
                if login.revoked {
                    let is_removal = login.keeps_keys && ending == Ending::Removed;
                    return Ok((is_removal.then_some(Login { keeps_keys: false, ..login }), true));
                }
                self.store_revocation(Revocation { login: id, user, until }).await?;
                // Only a refresh can tell a device that it was removed.
                let keeps_keys = ending == Ending::Forced && login.token_hash != NO_REFRESH_TOKEN && self.supports_leases();
                let expires_at = if keeps_keys || ending == Ending::Removed { login.expires_at } else { 0 };
                Ok::<_, Error>((Some(Login { revoked: true, expires_at, keeps_keys, ..login }), true))
            };
            if !features::platform::rows::transact(self.env.records(), Login::key_of(user, id), revoke).await? {
                return Ok(false);
            }
            if self.revoke_until(id, until) {
                self.revoked.lock().count_ended(user, self.env.now());
            }
            (self.hooks.on_revoked)(user, id);
            (self.hooks.on_signed_out)(user).await;
            Ok(true)
        })
        .await
    }

    /// Deletes old logins, and signs out the least recently used device if the user is at the limit. It must precede every new login.
    /// Errors: `RateLimited` if too many of the user's logins have just ended.
    pub(super) async fn evict_logins(&self, user: UserId) -> Result<(), Error> {
        let delay_ms = self.revoked.lock().login_delay_ms(user, self.env.now());
        if let Some(retry_after_ms) = delay_ms {
            return Err(Error::RateLimited { retry_after_ms });
        }
        let now = self.env.expiry_time();
        let (active, mut ended): (Vec<_>, Vec<_>) = self.logins(user).await?.into_iter().partition(|(login, _)| login.is_active(now));
        ended.sort_by_key(|(login, _)| std::cmp::Reverse(login.expires_at));
        let kept =
            ended.iter().take(RETAINED_MAX).take_while(|(login, _)| now <= login.expires_at.saturating_add(Login::RETAINED_MS)).count();
        for (login, _) in &ended[kept..] {
            // A connection outlasts the expiry of its login, and nothing could close it once the row is gone.
            if !login.revoked {
                self.end_login(user, login.id).await?;
            }
            self.env.records().delete(Login::key_of(user, login.id)).await?;
        }
        if active.len() >= self.config.logins_max
            && let Some((oldest, _)) = active.into_iter().min_by_key(|(login, _)| login.last_used)
        {
            self.end_login(user, oldest.id).await?;
        }
        Ok(())
    }

    pub(crate) async fn login(&self, user: UserId, id: LoginId) -> Result<Option<(Granted<Login>, u64)>, Error> {
        Ok(self.env.records().fetch(Login::key_of(user, id)).await?)
    }

    pub(crate) async fn logins(&self, user: UserId) -> Result<Vec<(Login, u64)>, Error> {
        Ok(self.env.records().list(logins_of(user)).await?)
    }

    fn refresh_ms(&self) -> u64 {
        u64::from(self.config.refresh_days) * DAY_MS
    }

    /// The logins must already be revoked.
    pub(crate) async fn delete_logins(&self, user: UserId) -> Result<(), Error> {
        while let Some(row) = self.env.records().scan(Range::all(Login::partition(user), 1)).await?.pop() {
            self.env.records().delete(row.key).await?;
        }
        Ok(())
    }
}
