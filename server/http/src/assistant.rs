//! `/v1/assistant` and `/v1/rooms/{room}/assistant`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::assistant::Assistant;
use schema::rest::{AssistantAnswer, AssistantAnswers, AssistantInfo, RoomAssistant, StartSummary, UpdateRoomAssistant};
use schema::{JobId, RoomId, UserId};

use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

type Configured = Service<Arc<Assistant>>;

pub async fn info(State(http): State<Http>, _: Caller) -> Result<Json<AssistantInfo>, Problem> {
    let Ok(assistant) = http.service::<Arc<Assistant>>() else {
        return Ok(Json(AssistantInfo { available: false, user: UserId::ASSISTANT, model: String::new() }));
    };
    Ok(Json(assistant.info().await?))
}

pub async fn show(
    Caller(who): Caller,
    Service(assistant): Configured,
    Params(room): Params<RoomId>,
) -> Result<Json<RoomAssistant>, Problem> {
    Ok(Json(assistant.room_settings(who.user, room).await?))
}

pub async fn update(
    Caller(who): Caller,
    Service(assistant): Configured,
    Params(room): Params<RoomId>,
    Body(update): Body<UpdateRoomAssistant>,
) -> Result<Json<RoomAssistant>, Problem> {
    Ok(Json(assistant.update_room(who.user, room, update).await?))
}

pub async fn answers(
    Caller(who): Caller,
    Service(assistant): Configured,
    Params(room): Params<RoomId>,
) -> Result<Json<AssistantAnswers>, Problem> {
    Ok(Json(AssistantAnswers { answers: assistant.list_answers(who.user, room).await? }))
}

pub async fn stop(
    Caller(who): Caller,
    Service(assistant): Configured,
    Params((room, id)): Params<(RoomId, JobId)>,
) -> Result<StatusCode, Problem> {
    assistant.stop(who.user, room, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn summarize(
    Caller(who): Caller,
    Service(assistant): Configured,
    Params(room): Params<RoomId>,
    Body(request): Body<StartSummary>,
) -> Result<Json<AssistantAnswer>, Problem> {
    Ok(Json(assistant.summarize(who.user, room, request).await?))
}
