//! Confines tenants' API keys, and applies the limits that an application puts on its users.
//!
//! Rooms check creations and additions themselves, so those rules also hold over the WebSocket.

mod ids;
mod keys;
pub mod lifecycle;

use std::collections::HashSet;

use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::http::request::Parts;
use features::moderation::Moderation;
use features::tenants::{Permission, Tenants};
use hubbub_auth::Identity;
use schema::client::RoomCommand;
use schema::error::{Reason, RequestError};
use schema::rest::SanctionKind;
use schema::routes::Route;
use schema::{ErrorCode, RoomId, UserId};
use uuid::Uuid;

use super::integration::api_key;
use super::request::Key;
use super::{Http, Problem};

/// A key that acts as a user is the application itself, so the user's permissions do not limit it.
pub(crate) async fn confine(http: &Http, route: &Route, request: Request) -> Result<Request, Problem> {
    let is_key = api_key(request.headers()).is_some();
    let who = request.extensions().get::<Identity>().copied();
    let permission = match route.name {
        "changeMe" | "setMyPicture" | "removeMyPicture" => Some(Permission::EditProfile),
        "deleteMe" => Some(Permission::DeleteAccount),
        "createWorkspaceInvite" | "emailInvitation" => Some(Permission::Invite),
        _ => None,
    };
    if let (Some(permission), Some(who), Some(tenants)) = (permission, who, http.enabled::<Tenants>()) {
        Box::pin(require(tenants, who.user, permission, is_key)).await?;
    }
    if is_key { Box::pin(keys::confine(http, route, request)).await } else { Ok(request) }
}

async fn require(tenants: &Tenants, user: UserId, permission: Permission, is_key: bool) -> Result<(), Problem> {
    if permission == Permission::Invite && tenants.of_user(user).await?.is_some() {
        let detail = format!("{}: a tenant's users come from its application, not from links", Reason::NotPermitted.message());
        return Err(RequestError::forbidden(Reason::NotPermitted, detail).into());
    }
    if is_key { Ok(()) } else { Ok(tenants.require(user, permission).await?) }
}

/// Those of `users` that the caller may look up. An administrator sees all.
pub(super) async fn visible(http: &Http, who: Identity, users: &[UserId]) -> Result<HashSet<UserId>, Problem> {
    let all: HashSet<UserId> = users.iter().copied().collect();
    let Some(tenants) = http.enabled::<Tenants>() else { return Ok(all) };
    let visible = Box::pin(tenants.visible(who.user, users)).await?;
    Ok(if visible.len() < all.len() && http.0.auth.tokens.is_admin_session(who).await? { all } else { visible })
}

/// Errors: `not_found`, as for an id that no user has.
pub(super) async fn require_visible(http: &Http, who: Identity, user: UserId) -> Result<(), Problem> {
    if visible(http, who, &[user]).await?.is_empty() { Err(no_user()) } else { Ok(()) }
}

pub(super) fn no_user() -> Problem {
    Problem::new(ErrorCode::NotFound, "no user has this id")
}

/// Makes a tenant's user a member of the workspace, unless this or an earlier `member` keeps them outside it.
///
/// Returns `false` if the user is banned from the workspace.
pub(super) async fn place(http: &Http, workspace: Option<RoomId>, user: UserId, member: Option<bool>) -> Result<bool, Problem> {
    let Some(workspace) = workspace else { return Ok(true) };
    let is_member = http.0.node.role(workspace, user).await?.is_some();
    if (member.is_some() || !is_member) && Box::pin(http.service::<Tenants>()?.place_outside(workspace, user, member)).await? {
        let sanction = http.service::<Moderation>()?.settings.sanction(workspace, None, user).await?;
        return Ok(sanction.is_none_or(|sanction| sanction.kind != SanctionKind::Ban));
    }
    if is_member {
        return Ok(true);
    }
    let key = Key::internal(Uuid::now_v7().to_string());
    match http.submit(UserId::SYSTEM, workspace, key, None, RoomCommand::Invite { user }).await {
        Ok(_) => Ok(true),
        Err(problem) if problem.reason == Some(Reason::TargetBanned) => Ok(false),
        // A concurrent request may have added the user.
        Err(problem) => http.0.node.role(workspace, user).await?.map(|_| true).ok_or(problem),
    }
}

async fn path_params(http: &Http, parts: &mut Parts) -> Result<Vec<(String, String)>, Problem> {
    let params = RawPathParams::from_request_parts(parts, http).await.map_err(|_| Problem::from(ErrorCode::NotFound))?;
    Ok(params.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}
