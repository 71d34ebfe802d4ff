//! `/v1/me/scheduled` and `/v1/me/reminders`.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::later::{Reminders, Scheduled};
use schema::RoomId;
use schema::id::ScheduledId;
use schema::rest::{ReminderList, ScheduleMessage, ScheduledMessage, ScheduledMessages, SetReminder};

use super::messages::require_applications;
use super::request::{Body, Caller, Params};
use super::service::Service;
use super::{Http, Problem};

pub async fn scheduled(Caller(who): Caller, Service(scheduled): Service<Scheduled>) -> Result<Json<ScheduledMessages>, Problem> {
    Ok(Json(scheduled.list(who.user).await?))
}

pub async fn schedule(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(id): Params<ScheduledId>,
    Body(body): Body<ScheduleMessage>,
) -> Result<Json<ScheduledMessage>, Problem> {
    require_applications(&http)?;
    Ok(Json(Box::pin(http.service::<Scheduled>()?.put(who.user, id, body)).await?))
}

pub async fn cancel(State(http): State<Http>, Caller(who): Caller, Params(id): Params<ScheduledId>) -> Result<StatusCode, Problem> {
    require_applications(&http)?;
    http.service::<Scheduled>()?.cancel(who.user, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn send_now(State(http): State<Http>, Caller(who): Caller, Params(id): Params<ScheduledId>) -> Result<StatusCode, Problem> {
    require_applications(&http)?;
    http.service::<Scheduled>()?.send_now(who.user, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn reminders(Caller(who): Caller, Service(reminders): Service<Reminders>) -> Result<Json<ReminderList>, Problem> {
    Ok(Json(reminders.list(who.user).await?))
}

pub async fn set_reminder(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, seq)): Params<(RoomId, u64)>,
    Body(body): Body<SetReminder>,
) -> Result<StatusCode, Problem> {
    require_applications(&http)?;
    http.service::<Reminders>()?.set(who.user, room, seq, body.at).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn delete_reminder(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, seq)): Params<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    require_applications(&http)?;
    http.service::<Reminders>()?.delete(who.user, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}
