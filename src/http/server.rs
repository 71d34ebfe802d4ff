//! `/v1/server`: what a client needs to know before sign-in.

use axum::Json;
use axum::extract::State;
use schema::rest::{ServerInfo, SignUpMode};

use super::{Http, Problem};
use crate::auth::SignUpPolicy;

pub async fn info(State(http): State<Http>) -> Result<Json<ServerInfo>, Problem> {
    let signup = match http.0.auth.signup_policy() {
        SignUpPolicy::Open => SignUpMode::Open,
        SignUpPolicy::Invite => SignUpMode::Invite,
        SignUpPolicy::Closed => SignUpMode::Closed,
    };
    Ok(Json(ServerInfo {
        setup_required: http.0.auth.is_setup_required().await?,
        signup,
        directory: http.0.directory,
        sso: http.0.auth.sso().cloned(),
    }))
}
