//! `/v1/me/saved`: saved messages.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::threads::Threads;
use schema::RoomId;
use schema::rest::{SavedInRoom, SavedMessages};

use super::numeric_cursor;
use crate::http::request::{Asked, At, Caller, List};
use crate::http::service::Service;
use crate::http::{Http, Problem};

pub async fn list(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Asked(list): Asked<List>,
) -> Result<Json<SavedMessages>, Problem> {
    Ok(Json(threads.saved(who.user, numeric_cursor(&list.cursor)?, list.limit()?).await?))
}

pub async fn in_room(Caller(who): Caller, Service(threads): Service<Threads>, At(room): At<RoomId>) -> Result<Json<SavedInRoom>, Problem> {
    Ok(Json(SavedInRoom { seqs: threads.saved_in(who.user, room).await? }))
}

pub async fn save(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    At((room, seq)): At<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    http.admit(who.user)?;
    threads.save(who.user, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn remove(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    At((room, seq)): At<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    http.admit(who.user)?;
    threads.unsave(who.user, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}
