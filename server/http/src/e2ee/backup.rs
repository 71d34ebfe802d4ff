//! The caller's encrypted key backup.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::e2ee::KeyServer;
use schema::rest::{AppendKeyBackup, CreateKeyBackup, CurrentKeyBackup, KeyBackup, KeyBackupPage, Reauthentication};
use serde::Deserialize;

use crate::request::{Body, Caller, Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Position {
    after: u64,
}

pub async fn show(Caller(who): Caller, Service(keys): Service<KeyServer>) -> Result<Json<CurrentKeyBackup>, Problem> {
    Ok(Json(CurrentKeyBackup { backup: keys.backup(who.user).await? }))
}

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(body): Body<CreateKeyBackup>,
) -> Result<Json<KeyBackup>, Problem> {
    let replaces = keys.backup(who.user).await?.is_some();
    if replaces {
        http.0.auth.sign_in.confirm_destruction(who, &body.proof.clone().unwrap_or_default()).await?;
    }
    Ok(Json(keys.create_backup(who.user, body, replaces).await?))
}

pub async fn delete(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Body(proof): Body<Reauthentication>,
) -> Result<StatusCode, Problem> {
    http.0.auth.sign_in.confirm_destruction(who, &proof).await?;
    keys.delete_backup(who.user).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn append(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(version): Params<u64>,
    Body(body): Body<AppendKeyBackup>,
) -> Result<StatusCode, Problem> {
    keys.append_backup(who.user, version, body).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn read(
    Caller(who): Caller,
    Service(keys): Service<KeyServer>,
    Params(version): Params<u64>,
    QueryParams(position): QueryParams<Position>,
) -> Result<Json<KeyBackupPage>, Problem> {
    Ok(Json(keys.read_backup(who.user, version, position.after).await?))
}
