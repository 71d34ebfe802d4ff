//! Handlers for files, pictures and custom emoji.

pub mod assets;
pub mod device_token;
pub mod download;
pub mod folder;
mod transfer;
pub mod tus;

use axum::Json;
use axum::extract::State;
use features::files::{Destination, Files, NewUpload};
use schema::authz::Action;
use schema::rest::{FileInfo, SharedFiles, StorageUsage};
use schema::{FileId, RoomId, UserId};
use serde::Deserialize;

use super::request::{Caller, Params, QueryParams, page_limit};
use super::service::Service;
use super::{Http, Problem};
pub(crate) use transfer::FileBody;
pub(crate) use transfer::add_headers;
pub use transfer::deadline;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UploadQuery {
    name: String,
    #[serde(default)]
    exact: bool,
}

async fn admit_upload(http: &Http, files: &Files, user: UserId, room: RoomId, exact: bool) -> Result<Destination, Problem> {
    if exact {
        folder::admit_write(http, user, room).await?;
        files.require_folder(room).await?;
        return Ok(Destination::Folder(room));
    }
    http.admit(user)?;
    http.permit(user, room, Action::Upload).await?;
    Ok(Destination::Room(room))
}

pub async fn upload(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<UploadQuery>,
    body: FileBody,
) -> Result<Json<FileInfo>, Problem> {
    let destination = admit_upload(&http, &files, who.user, room, query.exact).await?;
    let FileBody { declared_type, length, content } = body;
    let new = NewUpload { owner: who.user, destination, name: &query.name, declared_type: &declared_type, length };
    Ok(Json(files.describe(&files.upload(new, content).await?)))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListQuery {
    before: Option<u64>,
    limit: Option<usize>,
}

pub async fn list(
    Service(files): Service<Files>,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<ListQuery>,
) -> Result<Json<SharedFiles>, Problem> {
    Ok(Json(files.list(room, query.before.unwrap_or(u64::MAX), page_limit(query.limit)?).await?))
}

pub async fn info(Caller(who): Caller, Service(files): Service<Files>, Params(file): Params<FileId>) -> Result<Json<FileInfo>, Problem> {
    Ok(Json(files.info(who.user, file).await?))
}

pub async fn usage(Caller(who): Caller, Service(files): Service<Files>) -> Result<Json<StorageUsage>, Problem> {
    Ok(Json(files.usage(who.user).await?))
}
