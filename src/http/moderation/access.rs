//! Who may moderate which scope.

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use features::moderation::{Moderation, SERVER};
use schema::authz::Action;
use schema::rest::ApiScope;
use schema::{ErrorCode, RoomId, RoomKind, UserId};

use crate::http::integration::ServerKey;
use crate::http::request::{Caller, bearer};
use crate::http::{Http, Problem};

/// A signed-in user, or the system user for an API key with the `moderation` scope.
#[derive(Clone, Copy)]
pub struct Moderator {
    pub user: UserId,
    /// Whether a timeout refuses the request. A timed-out moderator can still read.
    pub is_write: bool,
}

impl FromRequestParts<Http> for Moderator {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        let is_write = !parts.method.is_safe();
        if bearer(&parts.headers).is_some_and(|token| token.starts_with("hbk_")) {
            ServerKey::from_request_parts(parts, http).await?.require(ApiScope::Moderation)?;
            return Ok(Self { user: UserId::SYSTEM, is_write });
        }
        let Caller(who) = Caller::from_request_parts(parts, http).await?;
        if is_write {
            http.admit(who.user)?;
        }
        Ok(Self { user: who.user, is_write })
    }
}

impl Moderator {
    /// Checks the right to moderate a room, or the server.
    pub async fn check(self, http: &Http, target: RoomId) -> Result<(), Problem> {
        if target != SERVER {
            http.0.node.authorize(self.user, target, Action::Moderate).await?;
            let settings = http.service::<Moderation>()?.settings;
            if self.is_write && settings.posting_status(target, self.user).await?.sanction.is_some() {
                return Err(Problem::new(ErrorCode::Forbidden, "you are timed out"));
            }
            return Ok(());
        }
        if self.user == UserId::SYSTEM || http.0.auth.may_administer(self.user).await? {
            return Ok(());
        }
        Err(Problem::new(ErrorCode::Forbidden, "administrator access is required"))
    }

    /// Authorises a `scope` parameter that names the server or a workspace.
    pub async fn scope(self, http: &Http, name: &str) -> Result<RoomId, Problem> {
        match self.scope_or_channel(http, name).await? {
            (scope, None) => Ok(scope),
            (_, Some(_)) => Err(invalid_scope()),
        }
    }

    /// Like `scope`, but also accepts a channel and returns it with its workspace.
    pub async fn scope_or_channel(self, http: &Http, name: &str) -> Result<(RoomId, Option<RoomId>), Problem> {
        let target = if name == "server" { SERVER } else { name.parse::<RoomId>().map_err(|_| invalid_scope())? };
        self.check(http, target).await?;
        if target == SERVER {
            return Ok((SERVER, None));
        }
        let view = http.view(target).await?;
        match (view.kind, view.settings.workspace) {
            (RoomKind::Workspace, _) => Ok((target, None)),
            (_, Some(workspace)) => Ok((workspace, Some(target))),
            _ => Err(invalid_scope()),
        }
    }
}

fn invalid_scope() -> Problem {
    Problem::new(ErrorCode::BadRequest, "`scope` must be `server` or a workspace id")
}
