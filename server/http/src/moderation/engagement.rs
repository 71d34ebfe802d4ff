//! Daily activity, for administrators.

use std::sync::Arc;

use axum::Json;
use features::engagement::Engagement;
use schema::rest::EngagementSummary;

use crate::Problem;
use crate::service::Service;

pub async fn summary(Service(engagement): Service<Arc<Engagement>>) -> Result<Json<EngagementSummary>, Problem> {
    Ok(Json(engagement.summary().await?))
}
