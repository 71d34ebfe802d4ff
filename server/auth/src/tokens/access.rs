//! The access that a token gives to a connection, which outlives the token.
//!
//! A login of our own lasts until it is revoked. Its lease only names the API key, if one issued the token. Where another system vouches
//! for the user and cannot tell us when it stops, the lease expires.

use actors::worker_queue::Lease;
use schema::level::Capability;
use schema::record::{Ceiling, Grant, Issuer, Login};
use schema::{ErrorCode, IntegrationId, LoginId, UserId};

use super::Tokens;
use super::grants::grant_of;
use super::issued::NO_REFRESH_TOKEN;
use super::token::LIFE_S;
use crate::{Error, Identity};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Access {
    pub identity: Identity,
    pub lease: Lease,
}

/// The lease of a token that is issued for the login now, other than for a JWT.
pub(super) fn lease_of(login: &Login, grant: &Grant, is_from_provider: bool) -> Lease {
    Lease { key: key_of(grant), expires_at: is_from_provider.then_some(login.expires_at) }
}

pub(super) fn key_of(grant: &Grant) -> Option<IntegrationId> {
    match grant.issuer {
        Issuer::ApiKey(key) => Some(key),
        Issuer::Server | Issuer::Admin(_) | Issuer::User(_) => None,
    }
}

fn is_from_exchange(login: &Login, grant: &Grant) -> bool {
    login.token_hash == NO_REFRESH_TOKEN && grant.issuer == Issuer::Server && grant.ceiling == Ceiling::Full
}

impl Tokens {
    /// Like `check`, with the token's lease. Errors: those of `check`, and of the store.
    pub async fn check_access(&self, token: &str) -> Result<Access, ErrorCode> {
        let claims = self.check_claims(token)?;
        let identity = claims.identity();
        match claims.lease() {
            Some(lease) => Ok(Access { identity, lease }),
            None => Box::pin(self.read_access(identity, None)).await,
        }
    }

    /// Whether no node runs release 0.6.0, which would drop `Login::from_provider` and refuse a seal that has a lease.
    pub(super) fn supports_leases(&self) -> bool {
        self.env.host.supports(Capability::SafeDefaults)
    }

    /// For a credential in the format of release 0.6.0, which does not state its lease. `jwt_expires_at` applies if the login is from
    /// an exchange.
    pub(super) async fn read_access(&self, identity: Identity, jwt_expires_at: Option<u64>) -> Result<Access, ErrorCode> {
        let session = self.login(identity.user, identity.login).await.map_err(|error| error.code())?;
        let (session, _) = session.ok_or(ErrorCode::Unauthenticated)?;
        let grant = grant_of(&session);
        let login = &session.record;
        let lease = if is_from_exchange(login, &grant) {
            Lease { key: None, expires_at: jwt_expires_at }
        } else {
            lease_of(login, &grant, self.is_from_provider(login, &grant).await.map_err(|error| error.code())?)
        };
        self.check_not_revoked(identity.login, lease.key)?;
        Ok(Access { identity, lease })
    }

    /// Returns the lease that exchanging a JWT with this `exp` would give, but writes nothing. The caller must have verified that the JWT
    /// is the user's. Errors: `LoginRevoked`, and `Forbidden` unless the login is from an exchange and still valid.
    pub async fn lease_for_jwt(&self, user: UserId, login: LoginId, expires_at_s: u64) -> Result<Lease, Error> {
        let now = self.env.now();
        let (login, grant) = self.read_login(user, login).await?;
        if !is_from_exchange(&login, &grant) || now > login.expires_at {
            return Err(Error::Forbidden("a JWT cannot extend this connection's login; reconnect with a new access token"));
        }
        self.accounts.check_tenant(user).await?;
        Ok(Lease { key: None, expires_at: Some(expires_at_s.saturating_mul(1000).max(now + LIFE_S * 1000)) })
    }
}
