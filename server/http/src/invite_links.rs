//! `/v1/workspaces/{room}/invites`: creating, listing and revoking invitation links.

use std::collections::HashSet;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::record::InviteLink;
use schema::rest::{CreateWorkspaceInvite, CreatedWorkspaceInvite, WorkspaceInvite, WorkspaceInvites};
use schema::{ErrorCode, InviteId, Role, RoomId, RoomKind, UserId};
use store::code_of;

use super::request::{Body, Caller, Params};
use super::{Http, Problem};

const CHANNELS_MAX: usize = 50;

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(workspace): Params<RoomId>,
    Body(mut request): Body<CreateWorkspaceInvite>,
) -> Result<Json<CreatedWorkspaceInvite>, Problem> {
    require_manager(&http, who.user, workspace).await?;
    let role = request.role.unwrap_or(Role::Member);
    http.permit(who.user, workspace, Action::Invite { role }).await?;
    if role == Role::Owner {
        return Err(Problem::new(ErrorCode::BadRequest, "a link cannot grant the role `owner`; promote the user after they join"));
    }
    let mut seen = HashSet::new();
    request.channels.retain(|channel| seen.insert(*channel));
    if request.channels.len() > CHANNELS_MAX {
        return Err(Problem::new(ErrorCode::BadRequest, format!("`channels` accepts at most {CHANNELS_MAX} channels")));
    }
    for channel in &request.channels {
        check_channel(&http, who.user, workspace, *channel).await?;
    }
    let ceiling = http.0.auth.tokens.session(who).await?.ceiling;
    let (link, code) = http.0.auth.invitations.create_link(ceiling, who.user, workspace, request).await?;
    Ok(Json(CreatedWorkspaceInvite { code, invite: describe(&http, link).await? }))
}

pub async fn list(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(workspace): Params<RoomId>,
) -> Result<Json<WorkspaceInvites>, Problem> {
    require_manager(&http, who.user, workspace).await?;
    let mut invites = Vec::new();
    for link in http.0.auth.invitations.links(workspace).await? {
        if !link.is_used_up() && retain_if_authorized(&http, &link).await? {
            invites.push(describe(&http, link).await?);
        }
    }
    Ok(Json(WorkspaceInvites { invites }))
}

pub async fn revoke(
    State(http): State<Http>,
    Caller(who): Caller,
    Params((workspace, id)): Params<(RoomId, InviteId)>,
) -> Result<StatusCode, Problem> {
    require_manager(&http, who.user, workspace).await?;
    let link = http.0.auth.invitations.link(workspace, id).await?;
    http.0.auth.invitations.delete_link(&link).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Whether the creator may still grant the link's role. If not, the link is deleted, so that a later promotion does not
/// revive a link that moderators believe is gone. Archiving the workspace, or a timeout, only suspends it.
pub(crate) async fn retain_if_authorized(http: &Http, link: &InviteLink) -> Result<bool, Problem> {
    http.0.node.reader().read_barrier(link.workspace).await.map_err(code_of)?;
    let role = http.0.node.role(link.workspace, link.created_by).await?;
    let context = Context { kind: Some(RoomKind::Workspace), ..Context::member(role) };
    let may_invite = decide(Principal::User, Action::Invite { role: link.role }, &Facts::of(context)).is_ok();
    let is_valid = may_invite && http.0.auth.invitations.is_link_valid(link).await?;
    if !is_valid {
        http.0.auth.invitations.delete_link(link).await?;
    }
    Ok(is_valid)
}

async fn require_manager(http: &Http, user: UserId, workspace: RoomId) -> Result<(), Problem> {
    http.0.node.authorize(user, workspace, Action::ManageInvites).await?;
    if http.view(workspace).await?.kind != RoomKind::Workspace {
        return Err(ErrorCode::NotFound.into());
    }
    Ok(())
}

async fn check_channel(http: &Http, user: UserId, workspace: RoomId, channel: RoomId) -> Result<(), Problem> {
    match http.0.node.authorize(user, channel, Action::Invite { role: Role::Member }).await {
        Ok(()) if http.view(channel).await?.settings.workspace == Some(workspace) => Ok(()),
        Err(code) if code.is_temporary() => Err(code.into()),
        _ => {
            let detail = format!("`channels`: {channel} is not an active channel of this workspace that you can invite to");
            Err(Problem::new(ErrorCode::BadRequest, detail))
        }
    }
}

async fn describe(http: &Http, link: InviteLink) -> Result<WorkspaceInvite, Problem> {
    // The link is for other people, wherever its creator is.
    let allows_signup = http.0.auth.invitations.link_allows_signup(&link).await?;
    let InviteLink { workspace, id, role, channels, note, created_by, created_at, expires_at, uses_max, used_by, code_hash: _ } = link;
    let uses = u32::try_from(used_by.len()).unwrap_or(uses_max);
    Ok(WorkspaceInvite { id, workspace, role, channels, note, created_by, created_at, expires_at, uses, uses_max, allows_signup })
}
