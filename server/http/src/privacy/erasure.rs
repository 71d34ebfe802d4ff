//! Account deletion by the user, an administrator or the server API, and its receipts.

use axum::Json;
use axum::extract::State;
use features::privacy::Erasures;
use schema::error::Reason;
use schema::rest::{ErasureReceipt, ErasureReceipts, ErasureRequester, Reauthentication};
use schema::{ErrorCode, UserId};

use crate::integration::refuse_admin;
use crate::request::{Admin, Body, Caller, List, Params, QueryParams, cursor};
use crate::service::Service;
use crate::{Http, Problem};

type Response = Result<Json<ErasureReceipt>, Problem>;

pub async fn erase_own(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(erasures): Service<Erasures>,
    Body(proof): Body<Reauthentication>,
) -> Response {
    http.0.auth.sign_in.confirm_destruction(who, &proof).await?;
    if http.0.auth.accounts.is_last_administrator(who.user).await? {
        return Err(Problem::from(Reason::OnlyAdministrator));
    }
    Ok(Json(http.0.auth.sign_in.request_erasure(&erasures, who.user, ErasureRequester::User).await?))
}

pub async fn erase_as_admin(
    State(http): State<Http>,
    Admin(admin): Admin,
    Service(erasures): Service<Erasures>,
    Params(user): Params<UserId>,
) -> Response {
    if user == admin {
        return Err(Problem::new(ErrorCode::Forbidden, "use `DELETE /v1/me` to delete your own account"));
    }
    Ok(Json(http.0.auth.sign_in.request_erasure(&erasures, user, ErasureRequester::Admin).await?))
}

pub async fn erase_with_key(State(http): State<Http>, Service(erasures): Service<Erasures>, Params(user): Params<UserId>) -> Response {
    refuse_admin(http.0.auth.accounts.profile(user).await?.admin)?;
    Ok(Json(http.0.auth.sign_in.request_erasure(&erasures, user, ErasureRequester::ApiKey).await?))
}

pub async fn show(Service(erasures): Service<Erasures>, Params(receipt): Params<String>) -> Response {
    Ok(Json(erasures.receipt(&receipt).await?))
}

pub async fn list(Service(erasures): Service<Erasures>, QueryParams(page): QueryParams<List>) -> Result<Json<ErasureReceipts>, Problem> {
    let after = page.after()?;
    let limit = page.limit()?;
    let all = erasures.all().await?;
    let skipped = all.iter().position(|receipt| Some(receipt.user.0) == after).map_or(0, |last| last + 1);
    let erasures: Vec<ErasureReceipt> = all.into_iter().skip(skipped).take(limit).collect();
    Ok(Json(ErasureReceipts { cursor: cursor(erasures.last().map(|last| last.user.0), erasures.len(), limit), erasures }))
}
