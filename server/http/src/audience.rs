//! `/v1/rooms/{room}/access` and `/online`: who may view a room, and which of its members are online.

use axum::Json;
use axum::extract::State;
use schema::access::{ViewerPolicy, ViewerSettings};
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::rest::{OnlineMembers, RoomAccessSettings};
use schema::{ErrorCode, RoomId, UserId};
use store::code_of;

use super::moderation::audit;
use super::request::{Body, Caller, Key, List, Params, QueryParams, cursor_after};
use super::{Ack, Http, Problem};

pub async fn access(State(http): State<Http>, Params(room): Params<RoomId>) -> Result<Json<RoomAccessSettings>, Problem> {
    let (access, settings) = http.0.node.reader().access_settings(room).await.map_err(code_of)?;
    Ok(Json(RoomAccessSettings::new(access, settings.unwrap_or_default())))
}

/// An open room publishes its history and admits connections without an account, so an owner alone can only close one.
pub async fn set_access(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    key: Key,
    Body(body): Body<RoomAccessSettings>,
) -> Result<Ack, Problem> {
    let access = body.access();
    let settings = body.settings();
    if access.is_open() && !http.0.auth.tokens.is_admin_session(who).await? {
        http.permit(who.user, room, Action::SetAccess).await?;
        return Err(Problem::new(ErrorCode::Forbidden, "only a server administrator or an API key can open a room to viewers"));
    }
    audit_access(body);
    let key = key.fixed();
    if access.is_open() || settings != ViewerSettings::default() {
        // The room decides only after the settings are stored, which not every user may cause.
        if !access.is_open() {
            http.permit(who.user, room, Action::SetAccess).await?;
        }
        let staged = http.0.node.reader().stage_viewer_settings(room, key.cmid(who.user, room, None), settings).await;
        staged?;
    }
    http.commit(who, room, key, None, RoomCommand::SetAccess(access)).await
}

pub async fn online(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    QueryParams(list): QueryParams<List>,
) -> Result<Json<OnlineMembers>, Problem> {
    let limit = list.limit()?;
    let after = list.after()?.map(UserId);
    let (users, last) = http.0.node.online_members(who.user, room, after, limit).await?;
    Ok(Json(OnlineMembers { users, cursor: last.map(|user| cursor_after(user.0)) }))
}

/// Adds the policy to the request's audit entry.
pub(super) fn audit_access(access: RoomAccessSettings) {
    let viewers = match access.viewers {
        ViewerPolicy::Closed => "closed",
        ViewerPolicy::Token => "token",
        ViewerPolicy::SignedIn => "signed_in",
        ViewerPolicy::Anyone => "anyone",
    };
    audit::target("viewers", viewers);
    audit::target("post", access.post);
    audit::target("react", access.react);
    if access.show_custom {
        audit::target("show_custom", true);
    }
    if access.show_attachments {
        audit::target("show_attachments", true);
    }
}
