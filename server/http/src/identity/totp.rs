//! Enables, disables and resets two-factor authentication.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::request::Parts;
use schema::rest::{BeginRequiredTotp, ConfirmRequiredTotp, ConfirmTotp, Reauthentication, RecoveryCodes, TotpEnrollment};
use schema::{ErrorCode, UserId};

use crate::request::{Admin, Body, Caller, Params};
use crate::{Http, Peer, Problem};

pub async fn begin(
    State(http): State<Http>,
    Caller(who): Caller,
    Body(proof): Body<Reauthentication>,
) -> Result<Json<TotpEnrollment>, Problem> {
    Ok(Json(http.0.auth.sign_in.begin_totp(who, &proof).await?))
}

pub async fn confirm(State(http): State<Http>, Caller(who): Caller, Body(body): Body<ConfirmTotp>) -> Result<Json<RecoveryCodes>, Problem> {
    Ok(Json(http.0.auth.sign_in.confirm_totp(who, &body.code).await?))
}

pub async fn begin_required(
    State(http): State<Http>,
    parts: Parts,
    Body(body): Body<BeginRequiredTotp>,
) -> Result<Json<TotpEnrollment>, Problem> {
    Ok(Json(http.0.auth.sign_in.begin_required_totp(&body.name, &body.password, Peer::of(&parts, &http).address).await?))
}

pub async fn confirm_required(
    State(http): State<Http>,
    parts: Parts,
    Body(body): Body<ConfirmRequiredTotp>,
) -> Result<Json<RecoveryCodes>, Problem> {
    let (user, codes) =
        http.0.auth.sign_in.confirm_required_totp(&body.name, &body.password, &body.code, Peer::of(&parts, &http).address).await?;
    tracing::info!(%user, "required two-factor authentication was set up");
    Ok(Json(codes))
}

pub async fn renew_recovery_codes(
    State(http): State<Http>,
    Caller(who): Caller,
    Body(proof): Body<Reauthentication>,
) -> Result<Json<RecoveryCodes>, Problem> {
    Ok(Json(http.0.auth.sign_in.renew_recovery_codes(who, &proof).await?))
}

pub async fn disable(State(http): State<Http>, Caller(who): Caller, Body(proof): Body<Reauthentication>) -> Result<StatusCode, Problem> {
    http.0.auth.sign_in.reauthenticate(who, &proof).await?;
    http.0.auth.sign_in.remove_totp(who.user).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn reset(State(http): State<Http>, Admin(admin): Admin, Params(user): Params<UserId>) -> Result<StatusCode, Problem> {
    if admin == user {
        return Err(Problem::new(ErrorCode::Forbidden, "use `POST /v1/me/totp/disable` for your own account"));
    }
    http.0.auth.accounts.user(user).await?.ok_or(ErrorCode::NotFound)?;
    http.0.auth.sign_in.remove_totp(user).await?;
    Ok(StatusCode::NO_CONTENT)
}
