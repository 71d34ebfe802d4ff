//! The rooms that strangers added the caller to.

use axum::Json;
use axum::http::StatusCode;
use features::moderation::Blocks;
use schema::RoomId;
use schema::rest::RoomRequests;

use crate::Problem;
use crate::request::{Caller, Params};
use crate::service::Service;

pub async fn list(Caller(who): Caller, Service(blocks): Service<Blocks>) -> Result<Json<RoomRequests>, Problem> {
    Ok(Json(RoomRequests { requests: blocks.requests(who.user).await? }))
}

pub async fn accept(Caller(who): Caller, Service(blocks): Service<Blocks>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    blocks.accept(who.user, room).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn decline(Caller(who): Caller, Service(blocks): Service<Blocks>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    blocks.decline(who.user, room).await?;
    Ok(StatusCode::NO_CONTENT)
}
