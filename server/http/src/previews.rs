//! Handlers for link previews.

use axum::Json;
use features::previews::Previews;
use schema::rest::{LinkPreviewRequest, LinkPreviewResult};

use super::Problem;
use super::request::{Body, Caller};
use super::service::Service;

pub async fn get(
    Caller(who): Caller,
    Service(previews): Service<Previews>,
    Body(body): Body<LinkPreviewRequest>,
) -> Result<Json<LinkPreviewResult>, Problem> {
    Ok(Json(previews.get(who.user, &body.url).await?))
}
