//! `GET /v1/search`.

use axum::Json;
use axum::extract::State;
use features::search::{Has, Position, Query, Request, Search};
use schema::rest::SearchResults;
use serde::Deserialize;

use super::names::Names;
use super::parse_cursor;
use crate::http::request::{Caller, QueryParams, page_limit};
use crate::http::service::Service;
use crate::http::{Http, Problem};

const LIMIT_DEFAULT: usize = 20;

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    #[default]
    All,
    Messages,
    Files,
    Users,
    Rooms,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Parameters {
    q: String,
    #[serde(rename = "type")]
    kind: Kind,
    tz: String,
    limit: Option<usize>,
    cursor: String,
}

pub async fn search(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(search): Service<Search>,
    QueryParams(Parameters { q, kind, tz, limit, cursor }): QueryParams<Parameters>,
) -> Result<Json<SearchResults>, Problem> {
    let (limit, cursor) = (page_limit(limit.or(Some(LIMIT_DEFAULT)))?, parse_cursor(&cursor, Position::from_cursor)?);
    let mut query = Query::parse(&q, &tz, features::now_ms());
    if kind == Kind::Files {
        query.has.push(Has::File);
    }
    let (backend, indexed_percent) = (search.backend(), search.indexed_percent());
    let mut results = SearchResults { messages: Vec::new(), users: Vec::new(), rooms: Vec::new(), backend, indexed_percent, cursor: None };
    if query.words.is_empty() && !query.has_filters() {
        return Ok(Json(results));
    }
    let names = Names::of(&http, who).await?;
    if cursor.is_none() && !query.has_filters() {
        let text = query.words.join(" ");
        if matches!(kind, Kind::All | Kind::Users) {
            results.users = names.find_users(&text, limit).await?;
        }
        if matches!(kind, Kind::All | Kind::Rooms) {
            results.rooms = names.find_rooms(&text, limit).await?;
        }
    }
    let (authors, rooms) = (names.users(&query.from).await?, names.rooms(&query.rooms).await?);
    let is_unknown_author = authors.is_empty() && !query.from.is_empty();
    if matches!(kind, Kind::Users | Kind::Rooms) || rooms.is_empty() || is_unknown_author {
        return Ok(Json(results));
    }
    names.resolve_mentions(&mut query).await?;
    let found = search.find(Request { user: who.user, query, authors, rooms, cursor, limit }).await?;
    Ok(Json(SearchResults { messages: found.hits, backend: found.backend, cursor: found.cursor.map(Position::to_cursor), ..results }))
}
