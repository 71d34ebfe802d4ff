//! `/v1/rooms/{room}/streams`: messages that a bot streams. Also clicks on a bot's buttons.

use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use features::bots::Bots;
use features::streams::{Request, Response, Streams};
use schema::rest::{AppendToStream, ButtonClick, ClickButton, FinishStream, OpenStream};
use schema::{JobId, RoomId};

use crate::Problem;
use crate::request::{Body, Caller, Key, Params};
use crate::service::Service;

type Api = Service<Arc<Streams>>;

pub async fn list(Caller(who): Caller, Service(streams): Api, Params(room): Params<RoomId>) -> Result<Json<Response>, Problem> {
    Ok(Json(streams.call(who.user, room, Request::List).await?))
}

pub async fn open(
    Caller(who): Caller,
    Service(streams): Api,
    Params(room): Params<RoomId>,
    Body(body): Body<OpenStream>,
) -> Result<Json<Response>, Problem> {
    Ok(Json(streams.call(who.user, room, Request::Open(body)).await?))
}

pub async fn append(
    Caller(who): Caller,
    Service(streams): Api,
    Params((room, id)): Params<(RoomId, JobId)>,
    Body(AppendToStream { text, offset }): Body<AppendToStream>,
) -> Result<Json<Response>, Problem> {
    Ok(Json(streams.call(who.user, room, Request::Append { id, text, offset }).await?))
}

pub async fn finish(
    Caller(who): Caller,
    Service(streams): Api,
    Params((room, id)): Params<(RoomId, JobId)>,
    Body(FinishStream { text, custom }): Body<FinishStream>,
) -> Result<Json<Response>, Problem> {
    Ok(Json(streams.call(who.user, room, Request::Finish { id, text, custom }).await?))
}

pub async fn cancel(
    Caller(who): Caller,
    Service(streams): Api,
    Params((room, id)): Params<(RoomId, JobId)>,
) -> Result<StatusCode, Problem> {
    streams.call(who.user, room, Request::Cancel { id }).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn click(
    Caller(who): Caller,
    Service(bots): Service<Bots>,
    Params((room, seq)): Params<(RoomId, u64)>,
    key: Key,
    Body(body): Body<ClickButton>,
) -> Result<Json<ButtonClick>, Problem> {
    Ok(Json(bots.click(who.user, room, seq, body.button, key.cmid(who.user, room, None)).await?))
}
