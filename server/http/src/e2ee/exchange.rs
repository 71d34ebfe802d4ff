//! What users exchange: public keys, signatures and to-device messages.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::e2ee::KeyServer;
use schema::ErrorCode;
use schema::rest::{
    ClaimKeys, ClaimedKeys, PutKeyIdentity, QueriedKeys, QueryKeys, SendToDevices, SentToDevices, UploadSignature, UserKeys,
};

use crate::request::{Body, Caller};
use crate::service::Service;
use crate::{Http, Problem, tenants};

/// A user whom the caller may not look up appears to have no keys.
pub async fn query(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<QueryKeys>,
) -> Result<Json<QueriedKeys>, Problem> {
    let mut users = keys.query(who.user, body.users.clone()).await?;
    let visible = tenants::visible(&http, who, &body.users).await?;
    for hidden in users.iter_mut().filter(|keys| !visible.contains(&keys.user)) {
        *hidden = UserKeys { user: hidden.user, devices: Vec::new(), master: None, self_signing: None, user_signing: None };
    }
    Ok(Json(QueriedKeys { users }))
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
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<PutKeyIdentity>,
) -> Result<StatusCode, Problem> {
    if body.replace {
        http.0.auth.sign_in.confirm_destruction(who, &body.proof.clone().unwrap_or_default()).await?;
    }
    keys.put_identity(who.user, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn sign(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<UploadSignature>,
) -> Result<StatusCode, Problem> {
    if tenants::visible(&http, who, &[body.user]).await?.is_empty() {
        return Err(ErrorCode::NotFound.into());
    }
    keys.add_signature(who.user, body).await?;
    Ok(StatusCode::NO_CONTENT)
}
