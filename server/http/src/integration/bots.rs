//! `/v1/bots`: bot accounts.

use axum::Json;
use axum::extract::{FromRequestParts, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use features::bots::Bots;
use schema::UserId;
use schema::rest::{self, ApiScope, Bot, CreateBot, IssueToken, Tokens};

use super::access::api_key;
use super::{Operator, ServerKey, users};
use crate::moderation::audit;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(State(http): State<Http>, mut parts: Parts) -> Result<Json<rest::Bots>, Problem> {
    let mut bots = http.service::<Bots>()?.list();
    if api_key(&parts.headers).is_some() {
        ServerKey::from_request_parts(&mut parts, &http).await?.require(ApiScope::Bots)?;
    } else {
        let Caller(who) = Caller::from_request_parts(&mut parts, &http).await?;
        let visible = crate::tenants::visible(&http, who, &bots).await?;
        bots.retain(|bot| visible.contains(bot));
    }
    Ok(Json(rest::Bots { bots }))
}

pub async fn create(State(http): State<Http>, Service(bots): Service<Bots>, Body(body): Body<CreateBot>) -> Result<Json<Bot>, Problem> {
    bots.check_capacity()?;
    let user = http.0.auth.accounts.add_managed_user(&body.name, &body.display).await?;
    audit::target("user", user.id);
    bots.register(user.id).await?;
    Ok(Json(Bot { id: user.id, name: user.name, display: user.display }))
}

pub async fn delete(State(http): State<Http>, Service(bots): Service<Bots>, Params(bot): Params<UserId>) -> Result<StatusCode, Problem> {
    bots.require(bot).await?;
    http.0.auth.sign_in.disable_deleted_bot(bot).await?;
    // The bot stays listed until it has left every room, so that a failed request can be repeated.
    Box::pin(bots.leave_rooms(bot)).await?;
    bots.unregister(bot).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn issue_token(
    State(http): State<Http>,
    operator: Operator,
    Service(bots): Service<Bots>,
    Params(bot): Params<UserId>,
    Body(body): Body<IssueToken>,
) -> Result<Json<Tokens>, Problem> {
    bots.require(bot).await?;
    users::tokens(&http, operator.delegation(), bot, body).await.map(Json)
}
