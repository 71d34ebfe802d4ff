//! `GET /v1/search`.

use axum::Json;
use axum::extract::State;
use features::search::{Expression, Found, Has, Position, Rank, Search, Selection};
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
    let limit = page_limit(limit.or(Some(LIMIT_DEFAULT)))?;
    let is_first_page = cursor.is_empty();
    let (cursor, rank) = match sort {
        Sort::Newest => (parse_cursor(&cursor, Position::from_cursor)?, None),
        Sort::Relevance => (None, Some(parse_cursor(&cursor, Rank::from_cursor)?.unwrap_or_default())),
    };
    let parse = if typing { Expression::parse_unfinished } else { Expression::parse };
    let query = parse(&q, &tz, features::now_ms());
    let mut interpretations: Vec<Expression> = query.interpretations().cloned().collect();
    if kind == Kind::Files {
        interpretations.iter_mut().for_each(|query| query.has.push(Has::File));
    }
    interpretations.retain(|query| !query.clauses.is_empty() || query.has_filters());
    let backend = search.backend();
    let indexed_percent = search.indexed_percent();
    let mut results = SearchResults { messages: Vec::new(), users: Vec::new(), rooms: Vec::new(), backend, indexed_percent, cursor: None };
    if interpretations.is_empty() {
        return Ok(Json(results));
    }
    let names = Names::new(&http, who).with_channels(&search);
    if is_first_page && !query.has_filters() {
        let text = query.words.join(" ");
        if matches!(kind, Kind::All | Kind::Users) {
            results.users = names.find_users(&text, limit).await?;
        }
        if matches!(kind, Kind::All | Kind::Rooms) {
            results.rooms = names.find_rooms(&text, limit).await?;
        }
    }
    if matches!(kind, Kind::Users | Kind::Rooms) {
        return Ok(Json(results));
    }
    let mut selections = Vec::new();
    for query in interpretations {
        selections.extend(select(&names, query).await?);
    }
    if selections.is_empty() {
        return Ok(Json(results));
    }
    Ok(Json(match rank {
        None => with_messages(results, search.find_newest_of(who.user, selections, cursor, limit).await?, Position::to_cursor),
        Some(rank) => with_messages(results, search.find_relevant_of(who.user, selections, None, limit, rank).await?, Rank::to_cursor),
    }))
}

/// Resolves the query's filters. `None` if they name no author or no room that the caller knows.
async fn select(names: &Names<'_>, mut query: Expression) -> Result<Option<Selection>, Problem> {
    let authors = names.users(&query.from).await?;
    if authors.is_empty() && !query.from.is_empty() {
        return Ok(None);
    }
    let rooms = names.rooms(&query.rooms).await?;
    let unjoined = names.unjoined_rooms(&query.rooms).await?;
    if rooms.is_empty() && unjoined.is_empty() {
        return Ok(None);
    }
    names.resolve(&mut query).await?;
    Ok(Some(Selection { query, authors, rooms, unjoined }))
}

fn with_messages<Cursor>(results: SearchResults, found: Found<Cursor>, encode: fn(Cursor) -> String) -> SearchResults {
    SearchResults { messages: found.hits, backend: found.backend, cursor: found.cursor.map(encode), ..results }
}
