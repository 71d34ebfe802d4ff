//! `/v1/activity`: the inbox of mentions, replies and reactions.

use axum::Json;
use axum::http::StatusCode;
use features::notify::InboxQuery;
use schema::rest::{ActivityKind, ActivityPage, MarkActivityRead};
use serde::Deserialize;

use super::Notifications;
use crate::Problem;
use crate::request::{Body, Caller, QueryParams, page_limit};
use crate::service::Service;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    kind: Option<ActivityKind>,
    unread: bool,
    cursor: String,
    limit: Option<usize>,
}

pub async fn list(
    Caller(who): Caller,
    Service(notifier): Notifications,
    QueryParams(filter): QueryParams<Filter>,
) -> Result<Json<ActivityPage>, Problem> {
    let query = InboxQuery { kind: filter.kind, unread: filter.unread, cursor: filter.cursor, limit: page_limit(filter.limit)? };
    Ok(Json(notifier.inbox(who.user, query).await?))
}

pub async fn mark_read(
    Caller(who): Caller,
    Service(notifier): Notifications,
    Body(request): Body<MarkActivityRead>,
) -> Result<StatusCode, Problem> {
    notifier.mark_inbox_read(who.user, request.until).await?;
    Ok(StatusCode::NO_CONTENT)
}
