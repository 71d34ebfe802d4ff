//! What users exchange: public keys, signatures and to-device messages.

use axum::Json;
use axum::http::StatusCode;
use features::e2ee::KeyServer;
use schema::rest::{ClaimKeys, ClaimedKeys, PutKeyIdentity, QueriedKeys, QueryKeys, SendToDevices, SentToDevices, UploadSignature};

use crate::http::Problem;
use crate::http::request::{Body, Caller};
use crate::http::service::Service;

pub async fn query(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<QueryKeys>,
) -> Result<Json<QueriedKeys>, Problem> {
    Ok(Json(QueriedKeys { users: keys.query(who.user, body.users).await? }))
}

pub async fn claim(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<ClaimKeys>,
) -> Result<Json<ClaimedKeys>, Problem> {
    Ok(Json(ClaimedKeys { keys: keys.claim(who.user, body).await? }))
}

pub async fn send(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<SendToDevices>,
) -> Result<Json<SentToDevices>, Problem> {
    Ok(Json(keys.send(who.user, body).await?))
}

pub async fn put_identity(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<PutKeyIdentity>,
) -> Result<StatusCode, Problem> {
    keys.put_identity(who.user, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn sign(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<UploadSignature>,
) -> Result<StatusCode, Problem> {
    keys.add_signature(who.user, body).await?;
    Ok(StatusCode::NO_CONTENT)
}
