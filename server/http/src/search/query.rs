//! `GET /v1/search`.

use axum::Json;
use axum::extract::State;
use features::search::{Expression, Found, Has, Position, Rank, Request, Search};
use schema::rest::SearchResults;
use serde::Deserialize;

use super::names::Names;
use super::parse_cursor;
use crate::request::{Caller, QueryParams, page_limit};
use crate::service::Service;
use crate::{Http, Problem};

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

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Sort {
    #[default]
    Newest,
    Relevance,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Parameters {
    q: String,
    #[serde(rename = "type")]
    kind: Kind,
    sort: Sort,
    typing: bool,
    tz: String,
    limit: Option<usize>,
    cursor: String,
}

pub async fn search(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(search): Service<Search>,
    QueryParams(Parameters { q, kind, sort, typing, tz, limit, cursor }): QueryParams<Parameters>,
) -> Result<Json<SearchResults>, Problem> {
    let (limit, is_first_page) = (page_limit(limit.or(Some(LIMIT_DEFAULT)))?, cursor.is_empty());
    let (cursor, rank) = match sort {
        Sort::Newest => (parse_cursor(&cursor, Position::from_cursor)?, None),
        Sort::Relevance => (None, Some(parse_cursor(&cursor, Rank::from_cursor)?.unwrap_or_default())),
    };
    let parse = if typing { Expression::parse_unfinished } else { Expression::parse };
    let mut query = parse(&q, &tz, features::now_ms());
    if kind == Kind::Files {
        query.has.push(Has::File);
    }
    let (backend, indexed_percent) = (search.backend(), search.indexed_percent());
    let mut results = SearchResults { messages: Vec::new(), users: Vec::new(), rooms: Vec::new(), backend, indexed_percent, cursor: None };
    if query.clauses.is_empty() && !query.has_filters() {
        return Ok(Json(results));
    }
    let names = Names::of(&http, who).await?;
    if is_first_page && !query.has_filters() {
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
    if matches!(kind, Kind::Users | Kind::Rooms) || is_unknown_author {
        return Ok(Json(results));
    }
    let unjoined = names.unjoined_rooms(&query.rooms).await?;
    if rooms.is_empty() && unjoined.is_empty() {
        return Ok(Json(results));
    }
    names.resolve(&mut query).await?;
    let request = Request { user: who.user, query, authors, rooms, cursor, limit };
    Ok(Json(match rank {
        None => with_messages(results, search.find_newest(request, unjoined).await?, Position::to_cursor),
        Some(rank) => with_messages(results, search.find_relevant(request, unjoined, rank).await?, Rank::to_cursor),
    }))
}

fn with_messages<Cursor>(results: SearchResults, found: Found<Cursor>, encode: fn(Cursor) -> String) -> SearchResults {
    SearchResults { messages: found.hits, backend: found.backend, cursor: found.cursor.map(encode), ..results }
}
