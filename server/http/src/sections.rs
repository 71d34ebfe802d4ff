//! `/v1/me/sections`: sidebar sections.

use axum::Json;
use axum::extract::State;
use features::sections::Sections;
use schema::rest::{SetSidebarSections, SidebarSections};

use super::request::{Body, Caller};
use super::service::Service;
use super::{Http, Problem};

pub async fn get(Caller(who): Caller, Service(sections): Service<Sections>) -> Result<Json<SidebarSections>, Problem> {
    Ok(Json(sections.get(who.user).await?))
}

pub async fn set(
    State(http): State<Http>,
    Caller(who): Caller,
    Body(body): Body<SetSidebarSections>,
) -> Result<Json<SidebarSections>, Problem> {
    Ok(Json(http.service::<Sections>()?.set(who.user, body).await?))
}
