//! Uploads a file for a message of a batch. Its owner needs no role in the room, so that a former member's history can keep its files.

use axum::Json;
use axum::extract::State;
use features::files::{Destination, Files, NewUpload};
use schema::rest::FileInfo;
use schema::{RoomId, UserId};
use serde::Deserialize;

use super::{Api, ServerKey, users};
use crate::files::FileBody;
use crate::request::{Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UploadQuery {
    name: String,
}

pub async fn upload(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    Service(files): Service<Files>,
    Params((room, owner)): Params<(RoomId, UserId)>,
    QueryParams(query): QueryParams<UploadQuery>,
    body: FileBody,
) -> Result<Json<FileInfo>, Problem> {
    key.check_user(&http, owner).await?;
    users::find(&http, owner).await?;
    users::refuse_erased(&api, owner).await?;
    api.rooms.get(room).await?;
    let FileBody { declared_type, length, content } = body;
    let new = NewUpload { owner, destination: Destination::Room(room), name: &query.name, declared_type: &declared_type, length };
    Ok(Json(files.describe(&files.upload(new, content).await?)))
}
