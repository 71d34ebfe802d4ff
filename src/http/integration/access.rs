//! Authenticates and rate-limits API keys.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use features::server_api::KEY_PREFIX;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::record::{ApiKeyRecord, Ceiling, Issuer};
use schema::rest::{ApiScope, AuditActor};
use schema::{ErrorCode, UserId};

use super::ServerApi;
use crate::auth::Delegation;
use crate::http::moderation::audit;
use crate::http::request::{Admin, bearer};
use crate::http::{Http, Problem};

/// A valid API key. The handler must call `require`.
pub struct ServerKey(pub Arc<ApiKeyRecord>);

/// A server administrator or an API key. The handler must call `require`.
pub enum Operator {
    Admin(UserId),
    Key(Arc<ApiKeyRecord>),
}

pub fn api_key(headers: &HeaderMap) -> Option<&str> {
    bearer(headers).filter(|token| token.starts_with(KEY_PREFIX))
}

impl FromRequestParts<Http> for ServerKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        let missing = || Problem::new(ErrorCode::Unauthenticated, "this route requires an API key; create one with `hubbub apikey create`");
        let secret = api_key(&parts.headers).ok_or_else(missing)?;
        let api = http.service::<Arc<ServerApi>>()?;
        let key = api.keys.verify(secret).await?;
        if let Some(budget) = api.budget
            && let Ok(Err(ms)) = api.ephemeral.count(budget, key.hash).await
        {
            return Err(Problem::new(ErrorCode::RateLimited, "this API key exceeded its rate limit; retry later").after_ms(ms));
        }
        audit::actor(AuditActor::ApiKey(key.id.to_string()));
        Ok(Self(key))
    }
}

impl FromRequestParts<Http> for Operator {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        if api_key(&parts.headers).is_some() {
            return Ok(Self::Key(ServerKey::from_request_parts(parts, http).await?.0));
        }
        Ok(Self::Admin(Admin::from_request_parts(parts, http).await?.0))
    }
}

impl ServerKey {
    pub fn require(&self, scope: ApiScope) -> Result<(), Problem> {
        require(&self.0, scope)
    }

    /// The sessions that a key opens end with it, and may delete their account only if the key may.
    pub fn delegation(&self) -> Delegation {
        let ceiling = if self.0.scopes.contains(&ApiScope::Privacy) { Ceiling::Erase } else { Ceiling::Chat };
        Delegation { issuer: Issuer::ApiKey(self.0.id), ceiling }
    }
}

impl Operator {
    /// An administrator has every scope.
    pub fn require(&self, scope: ApiScope) -> Result<(), Problem> {
        match self {
            Self::Admin(_) => Ok(()),
            Self::Key(key) => require(key, scope),
        }
    }

    /// A bot's sessions outlast the administrator who opened them.
    pub fn delegation(&self) -> Delegation {
        match self {
            Self::Admin(_) => Delegation { issuer: Issuer::Server, ceiling: Ceiling::Chat },
            Self::Key(key) => ServerKey(key.clone()).delegation(),
        }
    }

    /// The user on whose behalf room commands are submitted.
    pub fn user(&self) -> UserId {
        match self {
            Self::Admin(user) => *user,
            Self::Key(_) => UserId::SYSTEM,
        }
    }
}

fn require(key: &ApiKeyRecord, scope: ApiScope) -> Result<(), Problem> {
    if key.scopes.contains(&scope) {
        return Ok(());
    }
    Err(Problem::new(ErrorCode::Forbidden, format!("this API key lacks the `{}` scope", scope.name())))
}

/// An administrator's credentials could create a key with every scope, and disabling the account could lock administrators out.
pub fn refuse_admin(is_admin: bool) -> Result<(), Problem> {
    decide(Principal::ApiKey, Action::ManageAccount { is_admin }, &Facts::of(Context::default()))
        .map_err(|_| Problem::new(ErrorCode::Forbidden, "the server API cannot manage an administrator's account; demote it first"))
}
