//! `/v1/admin/search`: the state of the index.

use axum::Json;
use axum::http::StatusCode;
use features::search::Search;
use schema::rest::SearchStatus;

use crate::Problem;
use crate::service::Service;

pub async fn status(Service(search): Service<Search>) -> Json<SearchStatus> {
    Json(search.status().await)
}

pub async fn rebuild(Service(search): Service<Search>) -> Result<StatusCode, Problem> {
    search.rebuild().await?;
    Ok(StatusCode::NO_CONTENT)
}
