//! `/v1/server/tenants/{room}`: suspends, resumes and erases a tenant.

use axum::Json;
use features::offboarding::Offboarding;
use schema::rest::{ApiScope, TenantStatus, UpdateTenant};
use schema::routes::Route;
use schema::{ErrorCode, RoomId};

use crate::integration::ServerKey;
use crate::moderation::audit;
use crate::request::{Body, Params};
use crate::service::Service;
use crate::{Http, Problem};

type Response = Result<Json<TenantStatus>, Problem>;

pub async fn show(Service(offboarding): Service<Offboarding>, Params(workspace): Params<RoomId>) -> Response {
    Ok(Json(offboarding.status(workspace).await?))
}

pub async fn update(
    key: ServerKey,
    Service(offboarding): Service<Offboarding>,
    Params(workspace): Params<RoomId>,
    Body(body): Body<UpdateTenant>,
) -> Response {
    require_operator(&key)?;
    audit::target("suspended", body.suspended);
    Ok(Json(if body.suspended { offboarding.suspend(workspace).await? } else { offboarding.resume(workspace).await? }))
}

pub async fn erase(key: ServerKey, Service(offboarding): Service<Offboarding>, Params(workspace): Params<RoomId>) -> Response {
    require_operator(&key)?;
    key.require(ApiScope::Privacy)?;
    Ok(Json(offboarding.erase(workspace).await?))
}

fn require_operator(key: &ServerKey) -> Result<(), Problem> {
    if key.workspace().is_some() {
        let detail = "a tenant cannot suspend, resume or erase itself; use an unlimited key without `Hubbub-Workspace`";
        return Err(Problem::new(ErrorCode::Forbidden, detail));
    }
    Ok(())
}

/// A suspended tenant's key can only read, export and remove its data.
pub(crate) async fn admit_key(http: &Http, route: &Route, key: &ServerKey) -> Result<(), Problem> {
    if matches!(route.method, "get" | "delete") || matches!(route.name, "serverStartExport" | "disconnectUser") {
        return Ok(());
    }
    require_active(http, key.workspace()).await
}

/// Errors: `forbidden` if the tenant is suspended.
pub async fn require_active(http: &Http, workspace: Option<RoomId>) -> Result<(), Problem> {
    let (Some(workspace), Some(offboarding)) = (workspace, http.enabled::<Offboarding>()) else { return Ok(()) };
    Ok(Box::pin(offboarding.require_active(workspace)).await?)
}

/// Makes the suspension take effect before the deletion is acknowledged. The room's purge repeats it, so a failure only delays it.
pub async fn after_deletion(http: &Http, room: RoomId) {
    if let Some(offboarding) = http.enabled::<Offboarding>()
        && let Err(error) = Box::pin(offboarding.after_deletion(room)).await
    {
        tracing::warn!(%room, %error, "cannot check yet whether a deleted room has a tenant to suspend; its purge retries");
    }
}
