//! The caller's own devices: their keys and inboxes.

use axum::Json;
use axum::http::StatusCode;
use features::e2ee::{KeyServer, OwnDevice};
use hubbub_auth::Identity;
use schema::DeviceId;
use schema::rest::{AcknowledgeInbox, DeviceInbox, PreKeyCounts, RegisterKeyDevice, UploadPreKeys};

use crate::Problem;
use crate::request::{Body, Caller, Params};
use crate::service::Service;

fn own(who: Identity, device: DeviceId) -> OwnDevice {
    OwnDevice { user: who.user, login: who.login, device }
}

pub async fn register(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(device): Params<DeviceId>,
    Body(body): Body<RegisterKeyDevice>,
) -> Result<StatusCode, Problem> {
    keys.register(own(who, device), body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn remove(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(device): Params<DeviceId>,
) -> Result<StatusCode, Problem> {
    keys.remove_device(who.user, device).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn upload(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(device): Params<DeviceId>,
    Body(body): Body<UploadPreKeys>,
) -> Result<Json<PreKeyCounts>, Problem> {
    Ok(Json(keys.upload_pre_keys(own(who, device), body).await?))
}

pub async fn inbox(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(device): Params<DeviceId>,
) -> Result<Json<DeviceInbox>, Problem> {
    Ok(Json(keys.inbox(own(who, device)).await?))
}

pub async fn acknowledge(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(device): Params<DeviceId>,
    Body(body): Body<AcknowledgeInbox>,
) -> Result<StatusCode, Problem> {
    keys.acknowledge(own(who, device), body.seq).await?;
    Ok(StatusCode::NO_CONTENT)
}
