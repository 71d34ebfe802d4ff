//! Handlers for a room's folder of versioned files.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::files::Files;
use schema::authz::Action;
use schema::rest::{AddFileVersion, FileVersion, FileVersions, FolderPage, FolderStatus};
use schema::{RoomId, UserId};
use serde::Deserialize;
use store::ephemeral::Budget;

use crate::request::{Body, Caller, Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

/// Separate from the posting limit, so that syncing many files does not stop the user from chatting.
const WRITES_PER_USER: Budget = Budget { name: "folder_writes", burst: 2000, interval_ms: 10 };

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PageQuery {
    cursor: Option<u8>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PathQuery {
    path: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PurgeQuery {
    path: String,
    version: Option<u64>,
}

/// Members who may post in a room may change its folder.
pub(super) async fn admit_write(http: &Http, user: UserId, room: RoomId) -> Result<(), Problem> {
    http.0.auth.limiter.count_on_node(WRITES_PER_USER, user.as_bytes()).await?;
    http.permit(user, room, Action::WriteFolder).await
}

pub async fn list(
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<PageQuery>,
) -> Result<Json<FolderPage>, Problem> {
    Ok(Json(files.folder_page(room, query.cursor.unwrap_or(0)).await?))
}

pub async fn status(Service(files): Service<Files>, Params(room): Params<RoomId>) -> Result<Json<FolderStatus>, Problem> {
    Ok(Json(files.folder_status(room).await?))
}

pub async fn versions(
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<PathQuery>,
) -> Result<Json<FileVersions>, Problem> {
    Ok(Json(FileVersions { versions: files.versions(room, &query.path).await? }))
}

pub async fn add_version(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    Body(request): Body<AddFileVersion>,
) -> Result<Json<FileVersion>, Problem> {
    match request.file {
        Some(_) => admit_write(&http, who.user, room).await?,
        None => http.permit(who.user, room, Action::Read).await?,
    }
    Ok(Json(Box::pin(files.add_version(who.user, room, request)).await?))
}

pub async fn purge(
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<PurgeQuery>,
) -> Result<StatusCode, Problem> {
    files.purge_versions(who.user, room, &query.path, query.version).await?;
    Ok(StatusCode::NO_CONTENT)
}
