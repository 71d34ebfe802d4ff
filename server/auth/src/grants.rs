//! Session grants: the credentials that a session depends on, and the ceiling on its rights.

use features::platform::credentials;
use schema::record::{Basis, Ceiling, Grant, Granted, Issuer, Login};
use schema::{ErrorCode, UserId};

use super::issued::NO_REFRESH_TOKEN;
use super::{Auth, Error, Identity};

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
pub(super) fn grant_of(session: &Granted<Login>) -> Grant {
    let login = &session.record;
    session.grant.unwrap_or_else(|| Grant {
        account: Some(Basis { user: login.user, epoch: u64::MAX }),
        issuer: Issuer::Server,
        ceiling: if login.label == SERVER_API_LABEL { Ceiling::Chat } else { Ceiling::Full },
        proved_at: if login.token_hash == NO_REFRESH_TOKEN { login.last_used } else { login.created_at },
    })
}

impl Auth {
    /// The account's current security epoch.
    pub async fn basis(&self, user: UserId) -> Result<Basis, Error> {
        Ok(credentials::basis(self.records(), user).await?)
    }

    /// Returns an epoch above the current one, even if the clock is behind.
    pub(super) async fn next_epoch(&self, user: UserId) -> Result<u64, Error> {
        Ok(self.now().max(self.basis(user).await?.epoch + 1))
    }

    pub(super) async fn is_valid(&self, grant: &Grant) -> Result<bool, Error> {
        Ok(credentials::is_valid(self.records(), grant).await?)
    }

    /// Errors: `Forbidden` for a disabled account, a suspended tenant's user or the assistant.
    pub(super) async fn new_grant(&self, user: UserId, Delegation { issuer, ceiling }: Delegation) -> Result<Grant, Error> {
        if user == UserId::ASSISTANT {
            return Err(Error::Forbidden("nobody can sign in as the assistant"));
        }
        self.check_tenant(user).await?;
        match credentials::standing(self.records(), user).await? {
            (_, true) => Err(super::disable::DISABLED),
            (basis, false) => Ok(Grant { account: Some(basis), issuer, ceiling, proved_at: self.now() }),
        }
    }

    /// The grant of the caller's session, read from the store and validated. Errors: `LoginRevoked`.
    pub async fn session(&self, who: Identity) -> Result<Grant, Error> {
        let session = self.login(who.user, who.login).await?.filter(|(session, _)| !session.record.revoked);
        match session.map(|(session, _)| grant_of(&session)) {
            Some(grant) if self.is_valid(&grant).await? => Ok(grant),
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
        Ok(self.may_administer(who.user).await? && self.session(who).await?.ceiling == Ceiling::Full)
    }

    /// Changes the grant of a session that is not revoked.
    pub(super) async fn change_grant(&self, who: Identity, change: impl Fn(Grant) -> Grant) -> Result<(), Error> {
        let apply = move |session: Option<Granted<Login>>| {
            let session = session.filter(|session| !session.record.revoked).ok_or(Error::LoginRevoked)?;
            let grant = change(grant_of(&session));
            Ok(Granted::with_grant(session.record, grant))
        };
        self.update(Login::key_of(who.user, who.login), apply).await.map(drop)
    }
}
