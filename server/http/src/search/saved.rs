//! `/v1/me/saved`: saved messages.

use axum::Json;
use axum::http::StatusCode;
use features::threads::Threads;
use schema::RoomId;
use schema::rest::{SavedInRoom, SavedMessages};

use super::numeric_cursor;
use crate::Problem;
use crate::request::{Caller, List, Params, QueryParams};
use crate::service::Service;

pub async fn list(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    QueryParams(list): QueryParams<List>,
) -> Result<Json<SavedMessages>, Problem> {
    Ok(Json(threads.saved(who.user, numeric_cursor(&list.cursor)?, list.limit()?).await?))
}

pub async fn in_room(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params(room): Params<RoomId>,
) -> Result<Json<SavedInRoom>, Problem> {
    Ok(Json(SavedInRoom { seqs: threads.saved_in(who.user, room).await? }))
}

pub async fn save(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, seq)): Params<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    threads.save(who.user, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn remove(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, seq)): Params<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    threads.unsave(who.user, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}
