//! A room's posting limits, and bulk deletion.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::moderation::Moderation;
use features::tenants::Tenants;
use schema::authz::Action;
use schema::rest::{BulkDelete, BulkDeleted, PostingLimits, PostingStatus, Sanction, SanctionKind};
use schema::{ErrorCode, RoomId};
use store::code_of;

use super::access::Moderator;
use super::audit;
use crate::request::{Body, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn posting(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(room): Params<RoomId>,
) -> Result<Json<PostingStatus>, Problem> {
    let node = &http.0.node;
    if http.service::<Tenants>()?.hides(who.user, room).await? {
        return Err(ErrorCode::NotFound.into());
    }
    let status = moderation.settings.posting_status(room, who.user).await?;
    // A ban removes the user, who must still be able to read its reason. A workspace's ban does not reveal its channels.
    let is_banned_here = match &status.sanction {
        Some(Sanction { kind: SanctionKind::Ban, channel: Some(channel), .. }) => *channel == room,
        Some(Sanction { kind: SanctionKind::Ban, .. }) => moderation.settings.sanction(room, None, who.user).await?.is_some(),
        _ => false,
    };
    if !is_banned_here
        && node.authorize(who.user, room, Action::Read).await.is_err()
        && !node.reader().access(room).await.map_err(code_of)?.admits_signed_in()
    {
        node.authorize(who.user, room, Action::ReviewModeration).await?;
    }
    let denied = crate::rights::denied(&http, &moderation, who.user, room).await?;
    Ok(Json(PostingStatus { denied, ..status }))
}

pub async fn set_posting(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(room): Params<RoomId>,
    Body(limits): Body<PostingLimits>,
) -> Result<StatusCode, Problem> {
    who.check(&http, room, Action::Moderate).await?;
    if limits.slow_mode_seconds > 0 || limits.announcement_only {
        moderation.settings.check_restrictable(room, who.user).await?;
    }
    audit::target("slow_mode_seconds", limits.slow_mode_seconds);
    audit::target("announcement_only", limits.announcement_only);
    moderation.settings.set_limits(room, limits).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn bulk_delete(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(room): Params<RoomId>,
    Body(body): Body<BulkDelete>,
) -> Result<Json<BulkDeleted>, Problem> {
    who.check(&http, room, Action::BulkDelete).await?;
    if let Some(user) = body.user {
        audit::target("user", user);
    }
    let result = moderation.bulk_delete(room, who.user, body).await?;
    audit::target("deleted", result.deleted);
    Ok(Json(result))
}
