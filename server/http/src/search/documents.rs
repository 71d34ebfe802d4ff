//! `GET /v1/search/documents`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use features::documents::Documents;
use features::search::Expression;
use schema::rest::DocumentHits;
use schema::{DocumentId, RoomId};
use serde::Deserialize;

use super::names::Names;
use super::parse_cursor;
use crate::request::{Caller, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Parameters {
    q: String,
    tz: String,
    cursor: String,
}

pub async fn search(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(documents): Service<Arc<Documents>>,
    QueryParams(Parameters { q, tz, cursor }): QueryParams<Parameters>,
) -> Result<Json<DocumentHits>, Problem> {
    let cursor = parse_cursor(&cursor, |text| text.parse().ok().map(DocumentId))?;
    let query = Expression::parse(&q, &tz, features::now_ms());
    let names = Names::new(&http, who);
    if query.has_clause_filters() || !documents.finder.can_match(&query) {
        return Ok(Json(DocumentHits { hits: Vec::new(), cursor: None }));
    }
    let creators = names.users(&query.from).await?;
    let rooms: Vec<RoomId> = names.rooms(&query.rooms).await?.iter().map(|state| state.room).collect();
    Ok(Json(documents.finder.find(who.user, query, &creators, &rooms, cursor).await?))
}
