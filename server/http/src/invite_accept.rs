//! Using a workspace invitation link: preview, acceptance and sign-up.
//!
//! Members are added on behalf of the link's creator, so each room applies its usual permission check. The requests carry
//! an idempotency key made of link and user: a retry finishes an interrupted join, but never undoes a later removal.

use axum::Json;
use axum::extract::State;
use features::Host;
use features::moderation::{Blocks, Moderation, waive_request};
use hubbub_auth::{self as auth, Origin, SignedIn};
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::error::{Reason, RequestError};
use schema::record::InviteLink;
use schema::rest::{AcceptedInvite, InviteCode, InvitePreview, SanctionKind, SignUp};
use schema::{ErrorCode, Role, RoomId, UserId};

use super::invite_links::retain_if_authorized;
use super::request::{Body, Caller, Key};
use super::{Http, Problem};

const INVALID: &str = "this invitation link is invalid, expired or used up; ask for a new one";

pub(crate) async fn preview(State(http): State<Http>, Body(body): Body<InviteCode>) -> Result<Json<InvitePreview>, Problem> {
    let (link, workspace_name) = resolve(&http, &body.code).await?;
    if link.is_used_up() {
        return Err(Problem::new(ErrorCode::NotFound, INVALID));
    }
    Ok(Json(InvitePreview {
        workspace: link.workspace,
        workspace_name,
        inviter: http.0.auth.accounts.profile(link.created_by).await?.display,
        role: link.role,
        expires_at: link.expires_at,
        allows_signup: http.0.auth.invitations.link_allows_signup(&link).await?,
    }))
}

pub async fn accept(State(http): State<Http>, Caller(who): Caller, Body(body): Body<InviteCode>) -> Result<Json<AcceptedInvite>, Problem> {
    let (link, _) = resolve(&http, &body.code).await?;
    let is_retry = link.used_by.contains(&who.user);
    if is_retry || grants_more(&http, &link, who.user).await? {
        check_restrictions(&http, &link, who.user).await?;
        http.0.auth.invitations.use_link(&link, who.user).await.map_err(link_problem)?;
        if let Err(problem) = join(&http, &link, who.user).await {
            if !is_retry && !problem.code.is_temporary() {
                http.0.auth.invitations.release_link(&link, who.user).await.map_err(link_problem)?;
            }
            return Err(problem);
        }
    }
    let mut channels = Vec::new();
    for channel in link.channels {
        if is_member(&http, channel, who.user).await? {
            channels.push(channel);
        }
    }
    Ok(Json(AcceptedInvite { workspace: link.workspace, channels }))
}

/// Whether the link gives the user a higher role or another channel. Otherwise accepting it counts no use.
async fn grants_more(http: &Http, link: &InviteLink, user: UserId) -> Result<bool, Problem> {
    if http.0.node.role(link.workspace, user).await? < Some(link.role) {
        return Ok(true);
    }
    for channel in &link.channels {
        if !is_member(http, *channel, user).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The workspace would refuse a banned user too, but would not tell them the moderator's reason.
async fn check_restrictions(http: &Http, link: &InviteLink, user: UserId) -> Result<(), Problem> {
    if let Ok(blocks) = http.service::<Blocks>()
        && blocks.has_blocked(user, link.created_by).await?
    {
        return Err(Reason::BlockedLinkCreator.into());
    }
    if let Some(moderation) = http.enabled::<Moderation>()
        && let Some(sanction) = moderation.settings.sanction(link.workspace, None, user).await?
        && sanction.kind == SanctionKind::Ban
    {
        return Err(RequestError::forbidden(Reason::Banned, Reason::Banned.message_with(&sanction.reason)).into());
    }
    Ok(())
}

/// Creates an account with the link in `request.invite` and adds it to the workspace.
pub async fn sign_up(http: Http, request: SignUp, origin: Origin) -> Result<SignedIn, Problem> {
    // A separate task, so that a client that disconnects does not leave a use reserved.
    let task = features::task::spawn(async move {
        let (link, _) = resolve(&http, request.invite.as_deref().unwrap_or_default()).await?;
        let signed_in = http.0.auth.sign_in.sign_up_by_link(&link, request, origin).await.map_err(link_problem)?;
        // The account exists, so the client needs its tokens. It completes the join by accepting the link.
        if let Err(problem) = join(&http, &link, signed_in.identity.user).await {
            tracing::warn!(workspace = %link.workspace, code = problem.code.text(), "failed to add a new user to their workspace");
        }
        Ok(signed_in)
    });
    task.await.map_err(|_| ErrorCode::Internal)?.map_err(|problem: Problem| match problem.code {
        ErrorCode::NotFound | ErrorCode::Archived => Problem { code: ErrorCode::Forbidden, ..problem },
        _ => problem,
    })
}

/// Returns the link, which may be used up, and the name of its workspace.
async fn resolve(http: &Http, code: &str) -> Result<(InviteLink, String), Problem> {
    let link = http.0.auth.invitations.link_by_code(code).await.map_err(link_problem)?;
    if !retain_if_authorized(http, &link).await? {
        return Err(Problem::new(ErrorCode::NotFound, INVALID));
    }
    let workspace = http.view(link.workspace).await?;
    if workspace.settings.archived {
        return Err(Problem::new(ErrorCode::Archived, "this workspace is archived"));
    }
    // The reason concerns the link's creator, so the invited user does not learn it.
    match http.permit(link.created_by, link.workspace, Action::Invite { role: link.role }).await {
        Err(problem) if problem.code.is_temporary() => Err(problem),
        Err(_) => Err(Problem::new(ErrorCode::NotFound, "this invitation link is suspended; ask another moderator for one")),
        Ok(()) => Ok((link, workspace.settings.name.clone())),
    }
}

async fn join(http: &Http, link: &InviteLink, user: UserId) -> Result<(), Problem> {
    waive_request(&Host::new(http.0.node.clone()), user, link.workspace).await?;
    add_member(http, link, link.workspace, user, link.role).await?;
    if !is_member(http, link.workspace, user).await? {
        return Err(Problem::from(Reason::LinkAlreadyUsed));
    }
    for channel in &link.channels {
        if is_member(http, *channel, user).await? {
            continue;
        }
        // A channel that has since been archived, deleted or closed to the creator is skipped.
        if let Err(problem) = add_member(http, link, *channel, user, link.role.min(Role::Member)).await
            && problem.code.is_temporary()
        {
            return Err(problem);
        }
    }
    Ok(())
}

/// Never lowers a role. It commits an event for an existing member too, so that the link cannot bring them back after a removal.
async fn add_member(http: &Http, link: &InviteLink, room: RoomId, user: UserId, role: Role) -> Result<(), Problem> {
    let host = Host::new(http.0.node.clone());
    let creator = link.created_by;
    // Release 0.2.0 used the unmarked id, and a second id for the same join would undo a removal.
    let unmarked = Key::internal(format!("invite {} {user}", link.id)).cmid(creator, room, None);
    let cmid = unmarked.into_link_join();
    if host.has_committed(creator, room, unmarked).await? {
        return Ok(());
    }
    let current = http.0.node.role(room, user).await?;
    if current.is_some() && host.has_committed(creator, room, cmid).await? {
        return Ok(());
    }
    // An invitation makes a newcomer a member, and leaves any existing role unchanged.
    let is_invitation = current.map_or(role == Role::Member, |current| current >= role);
    let command = if is_invitation { RoomCommand::Invite { user } } else { RoomCommand::Role { user, role } };
    match host.submit(creator, room, cmid, command).await {
        // The link was used before, when the user had another role.
        Err(rejected) if rejected.code == ErrorCode::IdConflict => Ok(()),
        result => result.map(drop).map_err(|rejected| rejected.into()),
    }
}

async fn is_member(http: &Http, room: RoomId, user: UserId) -> Result<bool, Problem> {
    Ok(http.0.node.role(room, user).await?.is_some())
}

fn link_problem(error: auth::Error) -> Problem {
    if error == auth::Error::NotFound { Problem::new(ErrorCode::NotFound, INVALID) } else { error.into() }
}
