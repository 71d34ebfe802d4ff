//! `/v1/invites`: invitations to sign up, for administrators.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::{InviteId, rest};

use super::request::{Admin, At, Body};
use super::{Http, Problem};

pub async fn list(State(http): State<Http>, _: Admin) -> Result<Json<rest::Invites>, Problem> {
    Ok(Json(http.0.auth.invites().await?))
}

pub async fn make(
    State(http): State<Http>,
    Admin(by): Admin,
    Body(body): Body<rest::MakeInvite>,
) -> Result<Json<rest::MadeInvite>, Problem> {
    let made = http.0.auth.make_invite(Some(by), body).await?;
    super::moderation::audit::target("invite", made.invite.id);
    Ok(Json(made))
}

pub async fn take_back(State(http): State<Http>, _: Admin, At(invite): At<InviteId>) -> Result<StatusCode, Problem> {
    http.0.auth.take_back_invite(invite).await?;
    Ok(StatusCode::NO_CONTENT)
}
