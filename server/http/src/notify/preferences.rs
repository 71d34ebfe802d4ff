//! `/v1/notifications`: a user's preferences.

use axum::Json;
use axum::extract::State;
use schema::RoomId;
use schema::authz::Action;
use schema::rest::{NotifyPreferences, SetThreadLevel, UpdateNotifyPreferences, UpdateRoomPreference};

use super::Notifications;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn get(Caller(who): Caller, Service(notifier): Notifications) -> Result<Json<NotifyPreferences>, Problem> {
    Ok(Json(notifier.preferences(who.user).await?))
}

pub async fn update(
    Caller(who): Caller,
    Service(notifier): Notifications,
    Body(update): Body<UpdateNotifyPreferences>,
) -> Result<Json<NotifyPreferences>, Problem> {
    Ok(Json(notifier.update_preferences(who.user, update).await?))
}

pub async fn update_room(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
    Params(room): Params<RoomId>,
    Body(update): Body<UpdateRoomPreference>,
) -> Result<Json<NotifyPreferences>, Problem> {
    http.0.node.authorize(who.user, room, Action::Read).await?;
    Ok(Json(notifier.update_room(who.user, room, update).await?))
}

pub async fn set_thread(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
    Params((room, root)): Params<(RoomId, u64)>,
    Body(request): Body<SetThreadLevel>,
) -> Result<Json<NotifyPreferences>, Problem> {
    http.0.node.authorize(who.user, room, Action::Read).await?;
    Ok(Json(notifier.set_thread_level(who.user, room, root, request.level).await?))
}
