//! `/v1/rooms/{room}/retention`.

use axum::Json;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use features::retention::Retention;
use schema::rest::{ApiScope, RetentionPolicy, UpdateRetention};
use schema::{RoomId, UserId};

use crate::integration::{ServerKey, api_key};
use crate::moderation::audit;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

/// A signed-in user, or the system user for an API key with the `privacy` scope.
pub struct Requester(UserId);

impl FromRequestParts<Http> for Requester {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Problem> {
        if api_key(&parts.headers).is_none() {
            return Ok(Self(Caller::from_request_parts(parts, http).await?.0.user));
        }
        ServerKey::from_request_parts(parts, http).await?.require(ApiScope::Privacy)?;
        Ok(Self(UserId::SYSTEM))
    }
}

pub async fn show(
    Requester(user): Requester,
    Service(retention): Service<Retention>,
    Params(room): Params<RoomId>,
) -> Result<Json<RetentionPolicy>, Problem> {
    Ok(Json(retention.policy(user, room).await?))
}

pub async fn update(
    Requester(user): Requester,
    Service(retention): Service<Retention>,
    Params(room): Params<RoomId>,
    Body(update): Body<UpdateRetention>,
) -> Result<Json<RetentionPolicy>, Problem> {
    for (name, seconds) in [("max_age_s", update.max_age_s), ("disappear_after_s", update.disappear_after_s)] {
        if let Some(seconds) = seconds {
            audit::target(name, seconds);
        }
    }
    Ok(Json(retention.update(user, room, update).await?))
}
