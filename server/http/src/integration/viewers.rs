//! `/v1/server/rooms/{room}/access` and `/viewer-tokens`: opens an application's rooms to viewers.

use axum::Json;
use axum::extract::State;
use schema::access::RoomAccess;
use schema::rest::{ApiScope, CreateViewerToken, ViewerToken};
use schema::{ErrorCode, RoomId};

use super::{Api, ServerKey};
use crate::audience::{AccessBody, audit_access};
use crate::request::{Body, Params};
use crate::service::Service;
use crate::{Http, Problem};

const TOKEN_DEFAULT_S: u32 = 3_600;
const TOKEN_MAX_S: u32 = 86_400;

pub async fn access(key: ServerKey, Service(api): Api, Params(room): Params<RoomId>) -> Result<Json<RoomAccess>, Problem> {
    key.require(ApiScope::Rooms)?;
    Ok(Json(api.rooms.access(room).await?))
}

pub async fn set_access(
    key: ServerKey,
    Service(api): Api,
    Params(room): Params<RoomId>,
    Body(AccessBody(access)): Body<AccessBody>,
) -> Result<Json<RoomAccess>, Problem> {
    key.require(ApiScope::Rooms)?;
    audit_access(access);
    api.rooms.set_access(room, access).await?;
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
    key.require(ApiScope::Rooms)?;
    let seconds = body.seconds.unwrap_or(TOKEN_DEFAULT_S);
    if !(1..=TOKEN_MAX_S).contains(&seconds) {
        return Err(Problem::new(ErrorCode::BadRequest, format!("field `seconds`: must be between 1 and {TOKEN_MAX_S}")));
    }
    api.rooms.get(room).await?;
    Ok(Json(http.0.auth.issue_viewer_token(room, seconds)?))
}
