//! `/v1/server/room-types`: the types of the request's tenant, or of the server.

use axum::Json;
use axum::http::StatusCode;
use features::moderation::Moderation;
use schema::rest::{PutRoomType, RoomType, RoomTypeList};

use super::ServerKey;
use crate::Problem;
use crate::moderation::audit;
use crate::request::{Body, Params};
use crate::service::Service;

pub async fn list(key: ServerKey, Service(moderation): Service<Moderation>) -> Result<Json<RoomTypeList>, Problem> {
    Ok(Json(RoomTypeList { room_types: moderation.room_types.list(key.workspace()).await? }))
}

pub async fn put(
    key: ServerKey,
    Service(moderation): Service<Moderation>,
    Params(name): Params<String>,
    Body(body): Body<PutRoomType>,
) -> Result<Json<RoomType>, Problem> {
    audit_for_tenant(&key);
    Ok(Json(moderation.room_types.put(key.workspace(), name, body).await?))
}

pub async fn delete(key: ServerKey, Service(moderation): Service<Moderation>, Params(name): Params<String>) -> Result<StatusCode, Problem> {
    audit_for_tenant(&key);
    moderation.room_types.delete(key.workspace(), &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Directs the call's audit entry to the tenant's log.
fn audit_for_tenant(key: &ServerKey) {
    if let Some(workspace) = key.workspace() {
        audit::target("workspace", workspace);
    }
}
