//! `/v1/notifications`: a user's preferences.

use axum::Json;
use schema::RoomId;
use schema::rest::{NotifyPreferences, SetThreadLevel, UpdateNotifyPreferences, UpdateRoomPreference};

use super::Notifications;
use crate::Problem;
use crate::request::{Body, Caller, Params};
use crate::service::Service;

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
    Caller(who): Caller,
    Service(notifier): Notifications,
    Params(room): Params<RoomId>,
    Body(update): Body<UpdateRoomPreference>,
) -> Result<Json<NotifyPreferences>, Problem> {
    Ok(Json(notifier.update_room(who.user, room, update).await?))
}

pub async fn set_thread(
    Caller(who): Caller,
    Service(notifier): Notifications,
    Params((room, root)): Params<(RoomId, u64)>,
    Body(request): Body<SetThreadLevel>,
) -> Result<Json<NotifyPreferences>, Problem> {
    Ok(Json(notifier.set_thread_level(who.user, room, root, request.level).await?))
}
