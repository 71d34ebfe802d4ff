//! Daily activity, for administrators.

use std::sync::Arc;

use axum::Json;
use features::engagement::Engagement;
use schema::rest::EngagementSummary;

use crate::http::Problem;
use crate::http::request::Admin;
use crate::http::service::Service;

pub async fn summary(_: Admin, Service(engagement): Service<Arc<Engagement>>) -> Result<Json<EngagementSummary>, Problem> {
    Ok(Json(engagement.summary().await?))
}
