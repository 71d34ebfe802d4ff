//! `/v1/server`: what a client needs to know before sign-in.

use axum::Json;
use axum::extract::State;
use schema::rest::ServerInfo;

use super::{Http, Problem};

pub(crate) async fn info(State(http): State<Http>) -> Result<Json<ServerInfo>, Problem> {
    Ok(Json(ServerInfo {
        setup_required: http.0.auth.sign_in.is_setup_required().await?,
        signup: http.0.auth.invitations.signup_mode().await?,
        directory: http.0.directory,
        sso: http.0.auth.sign_in.sso().cloned(),
    }))
}
