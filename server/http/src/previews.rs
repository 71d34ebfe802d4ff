//! Handlers for link previews.

use axum::Json;
use features::previews::Previews;
use features::tenants::Tenants;
use schema::rest::{LinkPreviewRequest, LinkPreviewResult};

use super::Problem;
use super::request::{Body, Caller};
use super::service::Service;

pub async fn get(
    Caller(who): Caller,
    Service(previews): Service<Previews>,
    Service(tenants): Service<Tenants>,
    Body(body): Body<LinkPreviewRequest>,
) -> Result<Json<LinkPreviewResult>, Problem> {
    Ok(Json(previews.get_for_tenant(tenants.of_user(who.user).await?, who.user, &body.url).await?))
}
