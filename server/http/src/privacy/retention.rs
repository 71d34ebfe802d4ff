//! `/v1/rooms/{room}/retention`.

use axum::Json;
use features::retention::Retention;
use schema::RoomId;
use schema::rest::{RetentionPolicy, UpdateRetention};

use crate::Problem;
use crate::moderation::audit;
use crate::request::{Body, Caller, Params};
use crate::service::Service;

pub async fn show(
    Caller(who): Caller,
    Service(retention): Service<Retention>,
    Params(room): Params<RoomId>,
) -> Result<Json<RetentionPolicy>, Problem> {
    Ok(Json(retention.policy(who.user, room).await?))
}

pub async fn update(
    Caller(who): Caller,
    Service(retention): Service<Retention>,
    Params(room): Params<RoomId>,
    Body(update): Body<UpdateRetention>,
) -> Result<Json<RetentionPolicy>, Problem> {
    for (name, seconds) in [("max_age_s", update.max_age_s), ("disappear_after_s", update.disappear_after_s)] {
        if let Some(seconds) = seconds {
            audit::target(name, seconds);
        }
    }
    Ok(Json(retention.update(who.user, room, update).await?))
}
