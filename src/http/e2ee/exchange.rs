//! What users exchange: public keys, signatures and to-device messages.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::e2ee::KeyServer;
use schema::rest::{ClaimKeys, ClaimedKeys, PutKeyIdentity, QueriedKeys, QueryKeys, SendToDevices, SentToDevices, UploadSignature};

use crate::http::request::{Body, Caller};
use crate::http::service::Service;
use crate::http::{Http, Problem};

pub async fn query(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<QueryKeys>,
) -> Result<Json<QueriedKeys>, Problem> {
    Ok(Json(QueriedKeys { users: keys.query(who.user, body.users).await? }))
}

pub async fn claim(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<ClaimKeys>,
) -> Result<Json<ClaimedKeys>, Problem> {
    http.admit(who.user)?;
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
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<PutKeyIdentity>,
) -> Result<StatusCode, Problem> {
    http.admit(who.user)?;
    keys.put_identity(who.user, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn sign(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<UploadSignature>,
) -> Result<StatusCode, Problem> {
    http.admit(who.user)?;
    keys.add_signature(who.user, body).await?;
    Ok(StatusCode::NO_CONTENT)
}
