//! Checks the caller's right to moderate a scope.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use features::moderation::SERVER;
use features::server_api::KEY_PREFIX;
use features::tenants::Tenants;
use hubbub_auth::Identity;
use hubbub_edge::handshake::bearer;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::rest::ApiScope;
use schema::{ErrorCode, RoomId, RoomKind, UserId};

use crate::integration::ServerKey;
use crate::request::Caller;
use crate::{Http, Problem};

/// A signed-in user, or the system user for an API key with the `moderation` scope.
#[derive(Clone, Copy)]
pub struct Moderator {
    pub user: UserId,
    /// `None` for an API key.
    session: Option<Identity>,
    /// The workspace that an API key is limited to.
    limit: Option<RoomId>,
}

impl From<Identity> for Moderator {
    fn from(who: Identity) -> Self {
        Self { user: who.user, session: Some(who), limit: None }
    }
}

impl FromRequestParts<Http> for Moderator {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        if bearer(&parts.headers).is_some_and(|token| token.starts_with(KEY_PREFIX)) {
            let key = ServerKey::from_request_parts(parts, http).await?;
            key.require(ApiScope::Moderation)?;
            return Ok(Self { user: UserId::SYSTEM, session: None, limit: key.workspace() });
        }
        Ok(Caller::from_request_parts(parts, http).await?.0.into())
    }
}

impl Moderator {
    /// Decides the action in a room. On the server, every moderation action is `ModerateServer`.
    pub async fn check(self, http: &Http, target: RoomId, action: Action) -> Result<(), Problem> {
        if self.limit.is_some() && target == SERVER {
            return Err(Problem::new(ErrorCode::Forbidden, "a key that is limited to a workspace cannot moderate the server"));
        }
        if self.limit.is_some() && http.service::<Tenants>()?.of_room(target).await? != self.limit {
            return Err(ErrorCode::NotFound.into());
        }
        if target != SERVER {
            return http.permit(self.user, target, action).await;
        }
        let principal = match self.session {
            None => Principal::ApiKey,
            Some(who) if http.0.auth.tokens.is_admin_session(who).await? => Principal::Admin,
            Some(_) => Principal::User,
        };
        decide(principal, Action::ModerateServer, &Facts::of(Context::default()))
            .map_err(|_| Problem::new(ErrorCode::Forbidden, "administrator access is required"))
    }

    /// Decides the action for a `scope` parameter that names the server or a workspace.
    pub async fn scope(self, http: &Http, name: &str, action: Action) -> Result<RoomId, Problem> {
        match self.scope_or_channel(http, name, action).await? {
            (scope, None) => Ok(scope),
            (_, Some(_)) => Err(invalid_scope()),
        }
    }

    /// Like `scope`, but also accepts a channel or group, and returns it with the scope that holds its sanctions.
    ///
    /// A group yields the server scope, although the caller has rights over that group alone.
    pub(crate) async fn scope_or_channel(self, http: &Http, name: &str, action: Action) -> Result<(RoomId, Option<RoomId>), Problem> {
        let target = if name == "server" { SERVER } else { name.parse::<RoomId>().map_err(|_| invalid_scope())? };
        self.check(http, target, action).await?;
        if target == SERVER {
            return Ok((SERVER, None));
        }
        let view = http.view(target).await?;
        match (view.kind, view.settings.workspace) {
            (RoomKind::Workspace, _) => Ok((target, None)),
            (RoomKind::Group, _) => Ok((SERVER, Some(target))),
            (_, Some(workspace)) => Ok((workspace, Some(target))),
            _ => Err(invalid_scope()),
        }
    }
}

fn invalid_scope() -> Problem {
    Problem::new(ErrorCode::BadRequest, "`scope` must be `server` or a workspace id")
}
