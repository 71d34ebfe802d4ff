//! `/v1/rooms/{room}/call`. The room's owner node authorises and serves each request.

use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use features::calls::{Calls, Request};
use schema::rest::{CallHeartbeat, CallSignal, JoinCall, LeaveCall, RunningCalls};
use schema::{ErrorCode, RoomId};
use serde::Deserialize;
use serde_json::Value;

use super::Problem;
use super::request::{Body, Caller, Params, QueryParams};
use super::service::Service;

const ROOMS_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunningQuery {
    rooms: String,
}

pub async fn running(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    QueryParams(query): QueryParams<RunningQuery>,
) -> Result<Json<RunningCalls>, Problem> {
    let rooms: Option<Vec<RoomId>> = query.rooms.split(',').map(|room| room.parse().ok()).collect();
    let Some(rooms) = rooms.filter(|rooms| rooms.len() <= ROOMS_MAX) else {
        return Err(Problem::new(ErrorCode::BadRequest, "parameter `rooms`: must be 1 to 100 room ids, separated by commas"));
    };
    Ok(Json(calls.running(who.user, &rooms).await?))
}

pub async fn get(Caller(who): Caller, Service(calls): Service<Arc<Calls>>, Params(room): Params<RoomId>) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Get).await?))
}

pub async fn options(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Options).await?))
}

pub async fn join(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<JoinCall>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Join(body)).await?))
}

pub async fn heartbeat(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<CallHeartbeat>,
) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Heartbeat(body)).await?))
}

pub async fn whip(Caller(who): Caller, Service(calls): Service<Arc<Calls>>, Params(room): Params<RoomId>) -> Result<Json<Value>, Problem> {
    Ok(Json(calls.request(who.user, room, Request::Whip).await?))
}

pub async fn signal(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<CallSignal>,
) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::Signal(body)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn leave(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
    Body(body): Body<LeaveCall>,
) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::Leave(body)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn decline(
    Caller(who): Caller,
    Service(calls): Service<Arc<Calls>>,
    Params(room): Params<RoomId>,
) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::Decline).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn end(Caller(who): Caller, Service(calls): Service<Arc<Calls>>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    calls.request(who.user, room, Request::End).await?;
    Ok(StatusCode::NO_CONTENT)
}
