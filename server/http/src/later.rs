//! `/v1/me/scheduled` and `/v1/me/reminders`.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::later::{Reminders, Scheduled};
use schema::id::ScheduledId;
use schema::record::ScheduledRow;
use schema::rest::{ReminderList, ScheduleMessage, ScheduledFailure, ScheduledMessage, ScheduledMessages, ScheduledState, SetReminder};
use schema::{ErrorCode, RoomId};

use super::identity::recovery::suspended_messages;
use super::request::{Body, Caller, Params};
use super::service::Service;
use super::{Http, Problem};

/// A suspended message is listed as failed, which is what it becomes when it is due.
pub async fn scheduled(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(scheduled): Service<Scheduled>,
) -> Result<Json<ScheduledMessages>, Problem> {
    let mut list = scheduled.list(who.user).await?;
    let suspended = if list.messages.is_empty() { Vec::new() } else { suspended_messages(&http, who.user).await? };
    for message in list.messages.iter_mut().filter(|message| message.state == ScheduledState::Waiting && suspended.contains(&message.id)) {
        message.state = ScheduledState::Failed;
        message.failure = Some(ScheduledFailure { code: ErrorCode::Forbidden, detail: ScheduledRow::SUSPENDED.to_owned() });
    }
    Ok(Json(list))
}

pub async fn schedule(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(id): Params<ScheduledId>,
    Body(body): Body<ScheduleMessage>,
) -> Result<Json<ScheduledMessage>, Problem> {
    let grant = http.0.auth.tokens.item_grant(who).await?;
    Ok(Json(Box::pin(http.service::<Scheduled>()?.put_with(grant, who.user, id, body)).await?))
}

pub async fn cancel(State(http): State<Http>, Caller(who): Caller, Params(id): Params<ScheduledId>) -> Result<StatusCode, Problem> {
    http.service::<Scheduled>()?.cancel(who.user, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn send_now(State(http): State<Http>, Caller(who): Caller, Params(id): Params<ScheduledId>) -> Result<StatusCode, Problem> {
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
    http.service::<Reminders>()?.set(who.user, room, seq, body.at).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn delete_reminder(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((room, seq)): Params<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    http.service::<Reminders>()?.delete(who.user, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}
