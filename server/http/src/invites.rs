//! `/v1/invites`: sign-up invitations, for administrators.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::{InviteId, rest};

use super::request::{Admin, Body, Params};
use super::{Http, Problem};

pub async fn list(State(http): State<Http>) -> Result<Json<rest::Invites>, Problem> {
    Ok(Json(http.0.auth.invitations.invites().await?))
}

pub async fn create(
    State(http): State<Http>,
    Admin(by): Admin,
    Body(body): Body<rest::MakeInvite>,
) -> Result<Json<rest::MadeInvite>, Problem> {
    let created = http.0.auth.invitations.create_invite(Some(by), body).await?;
    super::moderation::audit::target("invite", created.invite.id);
    Ok(Json(created))
}

pub async fn revoke(State(http): State<Http>, Params(invite): Params<InviteId>) -> Result<StatusCode, Problem> {
    http.0.auth.invitations.revoke_invite(invite).await?;
    Ok(StatusCode::NO_CONTENT)
}
