//! `/v1/server/room-types`: the types of the request's tenant, or of the server.

use axum::Json;
use axum::http::StatusCode;
use features::moderation::Moderation;
use schema::rest::{ApiScope, PutRoomType, RoomType, RoomTypeList};

use super::ServerKey;
use crate::Problem;
use crate::moderation::audit;
use crate::request::{Body, Params};
use crate::service::Service;

pub async fn list(key: ServerKey, Service(moderation): Service<Moderation>) -> Result<Json<RoomTypeList>, Problem> {
    key.require(ApiScope::Rooms)?;
    Ok(Json(RoomTypeList { room_types: moderation.room_types.list(key.workspace()).await? }))
}

pub async fn put(
    key: ServerKey,
    Service(moderation): Service<Moderation>,
    Params(name): Params<String>,
    Body(body): Body<PutRoomType>,
) -> Result<Json<RoomType>, Problem> {
    admit_change(&key)?;
    Ok(Json(moderation.room_types.put(key.workspace(), name, body).await?))
}

pub async fn delete(key: ServerKey, Service(moderation): Service<Moderation>, Params(name): Params<String>) -> Result<StatusCode, Problem> {
    admit_change(&key)?;
    moderation.room_types.delete(key.workspace(), &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Also directs the call's audit entry to the tenant's log.
fn admit_change(key: &ServerKey) -> Result<(), Problem> {
    if let Some(workspace) = key.workspace() {
        audit::target("workspace", workspace);
    }
    key.require(ApiScope::Rooms)
}
