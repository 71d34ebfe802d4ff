//! `/v1/push`, alerts for open pages, and the explanation of a notification.

use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use hubbub_edge::handshake::bearer;
use schema::authz::Action;
use schema::rest::{
    Alert, CreatePushSubscription, NotifyCapabilities, NotifyExplanation, PushSubscriptionInfo, PushSubscriptions, PushTestResult,
    ReportAttention, RequestAlert,
};
use schema::{ErrorCode, RoomId, UserId};
use serde::Deserialize;
use store::ephemeral::Budget;

use super::Notifications;
use crate::request::{Body, Caller, Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

const TESTS: Budget = Budget { name: "push_test", burst: 20, interval_ms: 5_000 };

pub async fn capabilities(Service(notifier): Notifications) -> Result<Json<NotifyCapabilities>, Problem> {
    Ok(Json(notifier.capabilities().await?))
}

pub async fn list(Caller(who): Caller, Service(notifier): Notifications) -> Result<Json<PushSubscriptions>, Problem> {
    Ok(Json(PushSubscriptions { subscriptions: notifier.list_subscriptions(who.user).await? }))
}

pub async fn subscribe(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
    headers: HeaderMap,
    Body(request): Body<CreatePushSubscription>,
) -> Result<Json<PushSubscriptionInfo>, Problem> {
    let token = bearer(&headers).ok_or(ErrorCode::Unauthenticated)?;
    let key = http.0.auth.tokens.check_access(token).await?.lease.key;
    Ok(Json(notifier.add_subscription(who.user, who.login, key, request).await?))
}

pub async fn unsubscribe(Caller(who): Caller, Service(notifier): Notifications, Params(id): Params<String>) -> Result<StatusCode, Problem> {
    notifier.unsubscribe(who.user, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn test(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
) -> Result<Json<PushTestResult>, Problem> {
    http.0.auth.limiter.count(TESTS, who.user.as_bytes()).await?;
    Ok(Json(PushTestResult { deliveries: notifier.test(who.user).await? }))
}

pub async fn attention(
    Caller(who): Caller,
    Service(notifier): Notifications,
    Body(report): Body<ReportAttention>,
) -> Result<StatusCode, Problem> {
    notifier.report_attention(who.user, who.login, report.active).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn alert(
    Caller(who): Caller,
    Service(notifier): Notifications,
    Params(room): Params<RoomId>,
    Body(request): Body<RequestAlert>,
) -> Result<Json<Alert>, Problem> {
    Ok(Json(notifier.alert(who.user, room, request).await?))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recipient {
    user: Option<UserId>,
}

pub async fn explain(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(notifier): Notifications,
    Params((room, seq)): Params<(RoomId, u64)>,
    QueryParams(recipient): QueryParams<Recipient>,
) -> Result<Json<NotifyExplanation>, Problem> {
    let user = recipient.user.unwrap_or(who.user);
    if user == who.user {
        http.0.node.authorize(user, room, Action::Read).await?;
    } else if !http.0.auth.tokens.is_admin_session(who).await? {
        return Err(Problem::new(ErrorCode::Forbidden, "only an administrator can ask about another user"));
    }
    Ok(Json(notifier.explain(user, room, seq).await?))
}
