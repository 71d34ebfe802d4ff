//! `/v1/server/rooms/{room}/access` and the other routes with which an application serves viewers.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::viewers::{ReactionRelay, Viewers};
use schema::rest::{CreateViewerToken, FloatingReactions, RoomAccessSettings, ViewerCount, ViewerToken};
use schema::{ErrorCode, RoomId};

use super::{Api, ServerKey};
use crate::audience::audit_access;
use crate::request::{Body, Params};
use crate::service::Service;
use crate::{Http, Problem};

const TOKEN_DEFAULT_S: u32 = 3_600;
const TOKEN_MAX_S: u32 = hubbub_auth::Tokens::VIEWER_TOKEN_MAX_S;

pub async fn access(Service(api): Api, Params(room): Params<RoomId>) -> Result<Json<RoomAccessSettings>, Problem> {
    Ok(Json(api.rooms.access_settings(room).await?))
}

pub async fn set_access(
    Service(api): Api,
    Params(room): Params<RoomId>,
    Body(access): Body<RoomAccessSettings>,
) -> Result<Json<RoomAccessSettings>, Problem> {
    audit_access(access);
    api.rooms.set_access_settings(room, access).await?;
    Ok(Json(access))
}

/// The room need not be open yet, so a backend can hand out tokens before an event starts.
pub async fn create_token(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    Params(room): Params<RoomId>,
    Body(body): Body<CreateViewerToken>,
) -> Result<Json<ViewerToken>, Problem> {
    let seconds = body.seconds.unwrap_or(TOKEN_DEFAULT_S);
    if !(1..=TOKEN_MAX_S).contains(&seconds) {
        return Err(Problem::new(ErrorCode::BadRequest, format!("field `seconds`: must be between 1 and {TOKEN_MAX_S}")));
    }
    api.rooms.get(room).await?;
    Ok(Json(http.0.auth.tokens.issue_viewer_token_for_key(room, key.0.id, seconds)?))
}

pub async fn count(
    Service(api): Api,
    Service(viewers): Service<Arc<Viewers>>,
    Params(room): Params<RoomId>,
) -> Result<Json<ViewerCount>, Problem> {
    api.rooms.get(room).await?;
    Ok(Json(ViewerCount { count: viewers.count(room).await? }))
}

pub async fn send_floating_reactions(
    Service(api): Api,
    Service(relay): Service<Arc<ReactionRelay>>,
    Params(room): Params<RoomId>,
    Body(reactions): Body<FloatingReactions>,
) -> Result<StatusCode, Problem> {
    api.rooms.get(room).await?;
    relay.send(room, &reactions).await?;
    Ok(StatusCode::NO_CONTENT)
}
