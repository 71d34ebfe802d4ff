//! The rooms that strangers added the caller to.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::files::Files;
use features::moderation::Blocks;
use features::{Host, derive_cmid};
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::event::SettingsUpdate;
use schema::record::AssetScope;
use schema::rest::{CreatedReport, MessageReport, ReportUser, RoomRequests};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use uuid::Uuid;

use super::profiles;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

/// Replaces the cleared name of a channel or workspace, which must have one.
const UNNAMED: &str = "unnamed";

pub async fn list(Caller(who): Caller, Service(blocks): Service<Blocks>) -> Result<Json<RoomRequests>, Problem> {
    Ok(Json(RoomRequests { requests: blocks.requests(who.user).await? }))
}

pub async fn accept(Caller(who): Caller, Service(blocks): Service<Blocks>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    blocks.accept(who.user, room).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn decline(Caller(who): Caller, Service(blocks): Service<Blocks>, Params(room): Params<RoomId>) -> Result<StatusCode, Problem> {
    blocks.decline(who.user, room).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn report(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(blocks): Service<Blocks>,
    Params(room): Params<RoomId>,
    Body(body): Body<ReportUser>,
) -> Result<Json<CreatedReport>, Problem> {
    let request = blocks.requests(who.user).await?.into_iter().find(|request| request.room == room);
    let request = request.ok_or_else(|| Problem::new(ErrorCode::NotFound, "this room is not one of your requests"))?;
    profiles::file(&http, who.user, request.from, Some(room), body).await.map(Json)
}

/// Declines a reported request for its reporters, and removes the room's name, topic and picture.
pub(super) async fn clear(http: &Http, moderator: UserId, report: &MessageReport) -> Result<(), Problem> {
    // The room's type can refuse this, so it comes first.
    clear_room(http, moderator, report.room).await?;
    let blocks = http.service::<Blocks>()?;
    for reporter in &report.reporters {
        // `NotFound` means that the reporter has accepted the request since.
        if let Err(error) = blocks.decline(reporter.user, report.room).await
            && error.code != ErrorCode::NotFound
        {
            return Err(error.into());
        }
    }
    Ok(())
}

async fn clear_room(http: &Http, moderator: UserId, room: RoomId) -> Result<(), Problem> {
    let host = Host::new(http.0.node.clone());
    if room.is_direct() || host.is_deleted(room).await? {
        return Ok(());
    }
    host.read_barrier(room).await?;
    let view = http.view(room).await?;
    let name = if view.kind == RoomKind::Group { "" } else { UNNAMED };
    // An archived room accepts a change only while it is being restored.
    let cleared = SettingsUpdate { name: Some(name.to_owned()), topic: Some(String::new()), public: None, archived: Some(false) };
    let archived = view.settings.archived.then(|| SettingsUpdate { archived: Some(true), ..SettingsUpdate::default() });
    for update in [Some(cleared), archived].into_iter().flatten() {
        let cmid = derive_cmid(&[Uuid::now_v7().as_bytes()]);
        host.submit_for(moderator, Action::ChangeSettings, room, cmid, RoomCommand::UpdateSettings(Box::new(update))).await?;
    }
    Ok(http.service::<Files>()?.remove_picture(AssetScope::RoomPicture(room)).await?)
}
