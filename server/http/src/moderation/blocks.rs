//! The caller's block list.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::moderation::Blocks;
use features::tenants::Tenants;
use schema::UserId;
use schema::rest::BlockedUsers;

use crate::request::{Caller, Params};
use crate::service::Service;
use crate::{Http, Problem, tenants};

pub async fn list(Caller(who): Caller, Service(blocks): Service<Blocks>) -> Result<Json<BlockedUsers>, Problem> {
    Ok(Json(BlockedUsers { users: blocks.list(who.user).await? }))
}

pub async fn block(State(http): State<Http>, Caller(who): Caller, Params(other): Params<UserId>) -> Result<StatusCode, Problem> {
    // Whoever can contact or watch the caller can be blocked, even with a hidden profile.
    let is_restricted = http.service::<Tenants>()?.sees_only_contacts(who.user).await?;
    if is_restricted && !http.service::<Blocks>()?.share_open_presence(who.user, other).await? {
        tenants::require_visible(&http, who, other).await?;
    }
    set(&http, who.user, other, true).await
}

pub async fn unblock(State(http): State<Http>, Caller(who): Caller, Params(other): Params<UserId>) -> Result<StatusCode, Problem> {
    set(&http, who.user, other, false).await
}

async fn set(http: &Http, user: UserId, other: UserId, is_blocked: bool) -> Result<StatusCode, Problem> {
    http.service::<Blocks>()?.set(user, other, is_blocked).await?;
    Ok(StatusCode::NO_CONTENT)
}
