//! Session grants: the credentials that a session depends on, and the ceiling on its rights.

use schema::ErrorCode;
use schema::record::{Basis, Ceiling, Grant, Granted, Issuer, Login};

use super::Tokens;
use super::issued::NO_REFRESH_TOKEN;
use crate::{Error, Identity};

/// The label of sessions from the server API.
pub const SERVER_API_LABEL: &str = "Server API";

/// The issuer and the rights of a session that is opened without the user's password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delegation {
    pub issuer: Issuer,
    pub ceiling: Ceiling,
}

impl Delegation {
    /// The user has signed in.
    pub const NONE: Self = Self { issuer: Issuer::Server, ceiling: Ceiling::Full };
}

/// A session that predates grants has no epoch; revocation alone ends it.
pub(crate) fn grant_of(session: &Granted<Login>) -> Grant {
    let login = &session.record;
    session.grant.unwrap_or_else(|| Grant {
        account: Some(Basis { user: login.user, epoch: u64::MAX }),
        issuer: Issuer::Server,
        ceiling: if login.label == SERVER_API_LABEL { Ceiling::Chat } else { Ceiling::Full },
        proved_at: if login.token_hash == NO_REFRESH_TOKEN { login.last_used } else { login.created_at },
    })
}

impl Tokens {
    /// The grant of the caller's session, read from the store and validated. Errors: `LoginRevoked`.
    pub async fn session(&self, who: Identity) -> Result<Grant, Error> {
        let session = self.login(who.user, who.login).await?.filter(|(session, _)| !session.record.revoked);
        match session.map(|(session, _)| grant_of(&session)) {
            Some(grant) if self.accounts.is_valid(&grant).await? => Ok(grant),
            _ => Err(Error::LoginRevoked),
        }
    }

    /// Errors: `Forbidden`, `LoginRevoked`.
    pub async fn require_ceiling(&self, who: Identity, needed: Ceiling) -> Result<(), Error> {
        if self.session(who).await?.ceiling >= needed {
            return Ok(());
        }
        Err(Error::refused(ErrorCode::Forbidden, "a token from the server API cannot do this; sign in instead".to_owned()))
    }

    /// Whether the caller is an administrator, and has a session that may act as one.
    pub async fn is_admin_session(&self, who: Identity) -> Result<bool, Error> {
        Ok(self.accounts.may_administer(who.user).await? && self.session(who).await?.ceiling == Ceiling::Full)
    }

    /// Changes the grant of a session that is not revoked.
    pub(crate) async fn change_grant(&self, who: Identity, change: impl Fn(Grant) -> Grant) -> Result<(), Error> {
        let apply = move |session: Option<Granted<Login>>| {
            let session = session.filter(|session| !session.record.revoked).ok_or(Error::LoginRevoked)?;
            let grant = change(grant_of(&session));
            Ok(Granted::with_grant(session.record, grant))
        };
        self.env.update(Login::key_of(who.user, who.login), apply).await.map(drop)
    }

    /// The grant to store with an item that the caller creates or confirms. Errors: `LoginRevoked`.
    pub async fn item_grant(&self, who: Identity) -> Result<Grant, Error> {
        let session = self.session(who).await?;
        // A session that predates grants has no epoch.
        if session.account.is_some_and(|basis| basis.epoch < u64::MAX) {
            return Ok(session);
        }
        Ok(Grant { account: Some(self.accounts.basis(who.user).await?), ..session })
    }
}
