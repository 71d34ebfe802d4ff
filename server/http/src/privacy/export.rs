//! Data export for users and for the server API.

use axum::Json;
use axum::extract::State;
use features::platform::credentials::code_grant;
use features::privacy::Exports;
use schema::UserId;
use schema::record::Grant;
use schema::rest::{DataExport, ExportState};

use crate::integration::ServerKey;
use crate::request::{Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

type Response = Result<Json<DataExport>, Problem>;

pub async fn start_own(State(http): State<Http>, Caller(who): Caller, Service(exports): Service<Exports>) -> Response {
    start(&http, &exports, who.user, http.0.auth.tokens.item_grant(who).await?).await
}

pub async fn show_own(State(http): State<Http>, Caller(who): Caller, Service(exports): Service<Exports>) -> Response {
    show(&http, &exports, who.user).await
}

/// The grant names no account, so that a backend can disable a user while it exports their data.
pub async fn start_for_user(
    State(http): State<Http>,
    key: ServerKey,
    Service(exports): Service<Exports>,
    Params(user): Params<UserId>,
) -> Response {
    http.0.auth.accounts.profile(user).await?;
    start(&http, &exports, user, code_grant(None, key.delegation().issuer)).await
}

pub async fn show_for_user(State(http): State<Http>, Service(exports): Service<Exports>, Params(user): Params<UserId>) -> Response {
    http.0.auth.accounts.profile(user).await?;
    show(&http, &exports, user).await
}

/// The grant is stored last, when the previous archive can no longer be downloaded.
async fn start(http: &Http, exports: &Exports, user: UserId, grant: Grant) -> Response {
    let status = exports.start(user).await?;
    http.0.auth.sign_in.grant_export(user, grant).await?;
    Ok(Json(status))
}

/// A suspended export reads as none, so that clients offer to start another.
async fn show(http: &Http, exports: &Exports, user: UserId) -> Response {
    let status = exports.status(user).await?;
    if status.state == ExportState::Ready && http.0.auth.sign_in.is_export_suspended(user).await? {
        return Ok(Json(DataExport { state: ExportState::None, percent: 0, size: None, expires_at: None, url: None }));
    }
    Ok(Json(status))
}
