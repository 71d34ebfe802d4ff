//! `/v1/rooms/{room}/documents`.

use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use schema::rest::{DocumentFields, DocumentInfo, DocumentList, DocumentState, DocumentText, DocumentVersions};
use schema::{DocumentId, RoomId};
use serde::Deserialize;

use super::Problem;
use super::json::Body;
use super::request::{Caller, Params, QueryParams};
use super::service::Service;

type Documents = Service<Arc<features::documents::Documents>>;
type Document = Params<(RoomId, DocumentId)>;
type Version = Params<(RoomId, DocumentId, u64)>;

pub async fn list(Caller(who): Caller, Service(documents): Documents, Params(room): Params<RoomId>) -> Result<Json<DocumentList>, Problem> {
    Ok(Json(documents.list(who.user, room).await?))
}

/// Other parameters are ignored, as released callers expect.
#[derive(Deserialize)]
pub struct CreateQuery {
    #[serde(default)]
    announce: bool,
}

pub async fn create(
    Caller(who): Caller,
    Service(documents): Documents,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<CreateQuery>,
    Body(fields): Body<DocumentFields>,
) -> Result<Json<DocumentInfo>, Problem> {
    let document = documents.create(who.user, room, fields).await?;
    if query.announce {
        documents.announce(&document).await;
    }
    Ok(Json(document))
}

pub async fn text(Caller(who): Caller, Service(documents): Documents, Params((room, id)): Document) -> Result<Json<DocumentText>, Problem> {
    Ok(Json(documents.text(who.user, room, id).await?.1))
}

pub async fn update(
    Caller(who): Caller,
    Service(documents): Documents,
    Params((room, id)): Document,
    Body(fields): Body<DocumentFields>,
) -> Result<StatusCode, Problem> {
    documents.update(who.user, room, id, fields).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn delete(Caller(who): Caller, Service(documents): Documents, Params((room, id)): Document) -> Result<StatusCode, Problem> {
    documents.delete(who.user, room, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn export(Caller(who): Caller, Service(documents): Documents, Params((room, id)): Document) -> Result<Response, Problem> {
    let (title, content) = documents.text(who.user, room, id).await?;
    let name = if title.is_empty() { "document".to_owned() } else { title.replace(['/', '\\'], "_") };
    let disposition = format!("attachment; filename=\"document.md\"; filename*=UTF-8''{}.md", utf8_percent_encode(&name, NON_ALPHANUMERIC));
    Ok(([("content-type", "text/markdown; charset=utf-8".to_owned()), ("content-disposition", disposition)], content.text).into_response())
}

pub async fn state(
    Caller(who): Caller,
    Service(documents): Documents,
    Params((room, id)): Document,
) -> Result<Json<DocumentState>, Problem> {
    Ok(Json(documents.state(who.user, room, id).await?))
}

pub async fn versions(
    Caller(who): Caller,
    Service(documents): Documents,
    Params((room, id)): Document,
) -> Result<Json<DocumentVersions>, Problem> {
    Ok(Json(documents.versions(who.user, room, id).await?))
}

pub async fn save_version(
    Caller(who): Caller,
    Service(documents): Documents,
    Params((room, id)): Document,
) -> Result<Json<DocumentVersions>, Problem> {
    Ok(Json(documents.save_version(who.user, room, id).await?))
}

pub async fn version(
    Caller(who): Caller,
    Service(documents): Documents,
    Params((room, id, revision)): Version,
) -> Result<Json<DocumentText>, Problem> {
    Ok(Json(documents.version(who.user, room, id, revision).await?))
}

pub async fn restore(
    Caller(who): Caller,
    Service(documents): Documents,
    Params((room, id, revision)): Version,
) -> Result<StatusCode, Problem> {
    documents.restore(who.user, room, id, revision).await?;
    Ok(StatusCode::NO_CONTENT)
}
