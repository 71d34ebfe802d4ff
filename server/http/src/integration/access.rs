//! Authenticates and rate-limits API keys.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::request::Parts;
use features::server_api::KEY_PREFIX;
use features::tenants::Tenants;
use hubbub_auth::Delegation;
use hubbub_edge::handshake::bearer;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::record::{ApiKeyRecord, Ceiling, Issuer};
use schema::rest::{ApiScope, AuditActor};
use schema::{ErrorCode, RoomId, UserId};

use super::ServerApi;
use crate::moderation::audit;
use crate::request::Admin;
use crate::{Http, Problem, tenants};

/// Limits one request of an unlimited key to a workspace.
const WORKSPACE_HEADER: &str = "hubbub-workspace";

/// A valid API key. The router has checked the route's scope; `require` checks a further one.
#[derive(Clone)]
pub struct ServerKey(pub Arc<ApiKeyRecord>, Option<RoomId>);

/// A server administrator or an API key.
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
        if let Some(confined) = parts.extensions.get::<Self>() {
            return Ok(confined.clone());
        }
        let key = Self::authenticate(http, &parts.headers).await?;
        if key.workspace().is_some() {
            return Err(Problem::new(ErrorCode::Forbidden, "a key that is limited to a workspace cannot make this request"));
        }
        Ok(key)
    }
}

impl ServerKey {
    /// Verifies the key and counts the request. The caller must confine a key that has a `workspace`.
    pub async fn authenticate(http: &Http, headers: &HeaderMap) -> Result<Self, Problem> {
        let key = Self::identify(http, headers).await?;
        let api = http.service::<Arc<ServerApi>>()?;
        if let Some(budget) = api.budget
            && let Ok(Err(ms)) = api.ephemeral.count(budget, key.0.hash).await
        {
            return Err(Problem::new(ErrorCode::RateLimited, "this API key exceeded its rate limit; retry later").after_ms(ms));
        }
        audit::actor(AuditActor::ApiKey(key.0.id.to_string()));
        Ok(key)
    }

    /// Like `authenticate`, without counting the request.
    pub async fn identify(http: &Http, headers: &HeaderMap) -> Result<Self, Problem> {
        let missing = || Problem::new(ErrorCode::Unauthenticated, "this route requires an API key; create one with `hubbub apikey create`");
        let secret = api_key(headers).ok_or_else(missing)?;
        let api = http.service::<Arc<ServerApi>>()?;
        let key = api.keys.verify(secret).await?;
        let limit = api.keys.workspace_of(key.id).await?;
        let Some(name) = headers.get(WORKSPACE_HEADER) else { return Ok(Self(key, limit)) };
        let name = percent_encoding::percent_decode(name.as_bytes()).decode_utf8_lossy().into_owned();
        let found = http.service::<Tenants>()?.find(name.strip_prefix("ext:").unwrap_or(&name)).await;
        match found {
            Ok(workspace) if limit.is_none_or(|limit| limit == workspace) => Ok(Self(key, Some(workspace))),
            Err(error) if limit.is_none() || error.code.is_temporary() => Err(error.into()),
            _ => Err(Problem::new(ErrorCode::Forbidden, "header `Hubbub-Workspace`: this key is limited to another workspace")),
        }
    }

    /// The tenant that this request is limited to.
    pub fn workspace(&self) -> Option<RoomId> {
        self.1
    }

    /// Errors: `not_found` if the request is limited to a tenant that does not own the account.
    pub(crate) async fn check_user(&self, http: &Http, user: UserId) -> Result<(), Problem> {
        if self.1.is_some() && http.service::<Tenants>()?.of_user(user).await? != self.1 {
            return Err(tenants::no_user());
        }
        Ok(())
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
            Self::Key(key) => ServerKey(key.clone(), None).delegation(),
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
pub(crate) fn refuse_admin(is_admin: bool) -> Result<(), Problem> {
    decide(Principal::ApiKey, Action::ManageAccount { is_admin }, &Facts::of(Context::default()))
        .map_err(|_| Problem::new(ErrorCode::Forbidden, "the server API cannot manage an administrator's account; demote it first"))
}
