//! `/v1/rooms/{room}/threads` and `/v1/me/threads`.

use axum::Json;
use axum::http::StatusCode;
use axum::response::Response;
use features::threads::Threads;
use schema::rest::{FollowedThreads, ReadThread, ThreadReceipts, ThreadSummaries};
use schema::{RoomId, UserId};
use serde::Deserialize;

use super::numeric_cursor;
use crate::Problem;
use crate::history::permitted_json;
use crate::request::{Body, Caller, List, Params, QueryParams, cursor_after, page_limit};
use crate::service::Service;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Roots {
    from: u64,
    to: u64,
}

pub async fn summaries(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params(room): Params<RoomId>,
    QueryParams(roots): QueryParams<Roots>,
) -> Result<Json<ThreadSummaries>, Problem> {
    Ok(Json(ThreadSummaries { threads: threads.summaries(who.user, room, roots.from, roots.to).await? }))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RepliesQuery {
    cursor: String,
    limit: Option<usize>,
    totals: bool,
}

pub async fn page(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, root)): Params<(RoomId, u64)>,
    QueryParams(query): QueryParams<RepliesQuery>,
) -> Result<Response, Problem> {
    let limit = page_limit(query.limit)? as u64;
    let (page, permit) = threads.page(who.user, (room, root), numeric_cursor(&query.cursor)?, limit, query.totals).await?;
    Ok(permitted_json(&page, permit))
}

pub async fn follow(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, root)): Params<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    threads.follow(who.user, room, root).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn unfollow(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, root)): Params<(RoomId, u64)>,
) -> Result<StatusCode, Problem> {
    threads.unfollow(who.user, room, root).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Reading does not count against the posting rate limit.
pub async fn read(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, root)): Params<(RoomId, u64)>,
    Body(body): Body<ReadThread>,
) -> Result<StatusCode, Problem> {
    if body.unread {
        threads.mark_unread(who.user, room, root, body.seq).await?;
    } else {
        threads.mark_read(who.user, room, root, body.seq).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub async fn read_all(Caller(who): Caller, Service(threads): Service<Threads>) -> Result<StatusCode, Problem> {
    threads.mark_all_read(who.user).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn receipts(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    Params((room, root)): Params<(RoomId, u64)>,
    QueryParams(list): QueryParams<List>,
) -> Result<Json<ThreadReceipts>, Problem> {
    let (receipts, next) = threads.receipts(who.user, room, root, list.after()?.map(UserId), list.limit()?).await?;
    Ok(Json(ThreadReceipts { receipts, cursor: next.map(|user| cursor_after(user.0)) }))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    unread: bool,
    latest: bool,
    cursor: String,
    limit: Option<usize>,
}

pub async fn followed(
    Caller(who): Caller,
    Service(threads): Service<Threads>,
    QueryParams(filter): QueryParams<Filter>,
) -> Result<Json<FollowedThreads>, Problem> {
    let offset = numeric_cursor(&filter.cursor)?.unwrap_or(0) as usize;
    let mut page = threads.followed(who.user, filter.unread, offset, page_limit(filter.limit)?).await?;
    if filter.latest {
        threads.add_latest(who.user, &mut page.threads).await?;
    }
    Ok(Json(page))
}
