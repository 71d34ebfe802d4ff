//! Reads a room's history pages, pinned messages and state hash.

use actors::PageQuery;
use actors::history::ReadPermit;
use axum::Json;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use schema::RoomId;
use schema::rest::Pins;
use schema::wire::Format;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::request::{Caller, List, Params, QueryParams, cursor};
use super::{Http, Problem};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HistoryQuery {
    before: Option<u64>,
    after: Option<u64>,
    around: Option<u64>,
    at: Option<u64>,
    limit: Option<u16>,
    compact: bool,
    totals: bool,
    level: u16,
}

pub async fn page(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(params): QueryParams<HistoryQuery>,
) -> Result<impl IntoResponse, Problem> {
    let HistoryQuery { before, after, around, at, limit, compact, totals, level } = params;
    let node = &http.0.node;
    let query = PageQuery { room, before, after, around, at, limit, totals };
    let bytes = match compact {
        true => {
            let (page, permit) = node.compact_page(who.user, query).await?;
            permit.attach(Format::Json.encode(&page))
        }
        false => node.page(who.user, query, Format::Json).await?.bytes,
    };
    Ok(([(CONTENT_TYPE, "application/json")], schema::placeholder::page_for_level(&bytes, Format::Json, level)))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PinsQuery {
    cursor: String,
    limit: Option<usize>,
    totals: bool,
    level: u16,
}

/// The cursor is the last message's seq.
pub async fn pins(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(query): QueryParams<PinsQuery>,
) -> Result<Response, Problem> {
    let level = query.level.max(1);
    let list = List { cursor: query.cursor, limit: query.limit };
    let limit = list.limit()?;
    let after = list.after()?.map_or(0, |last| last.as_u64_pair().1);
    let pinned = http.0.node.pins(who.user, room, after, limit, query.totals).await?;
    let cursor = pinned.next.and_then(|seq| cursor(Some(Uuid::from_u64_pair(0, seq)), limit, limit));
    let annotations = pinned.annotations.into_iter().filter(|annotation| annotation.body.protocol_level() <= level).collect();
    Ok(permitted_json(&Pins { events: pinned.events, marks: annotations, reactions: pinned.reactions, cursor }, pinned.permit))
}

/// A JSON response that holds its read's memory permit until it is sent.
pub fn permitted_json(body: &impl Serialize, permit: ReadPermit) -> Response {
    ([(CONTENT_TYPE, "application/json")], permit.attach(Format::Json.encode(body))).into_response()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Span {
    from: u64,
    to: u64,
}

/// The WebSocket's `state_hash` response, without the request id.
#[derive(Serialize)]
pub struct StateHash {
    room: RoomId,
    from: u64,
    to: u64,
    hash: String,
}

pub async fn state_hash(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(Span { from, to }): QueryParams<Span>,
) -> Result<Json<StateHash>, Problem> {
    let hash = http.0.node.state_hash(who.user, room, from, to).await?;
    Ok(Json(StateHash { room, from, to, hash }))
}
