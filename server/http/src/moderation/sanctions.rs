//! Timeouts and bans.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::moderation::{Moderation, SERVER};
use features::tenants::Tenants;
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::error::Reason;
use schema::rest::{PutSanction, Sanction, SanctionKind, Sanctions};
use schema::{ErrorCode, Role, RoomId, UserId};
use uuid::Uuid;

use super::access::Moderator;
use super::audit;
use crate::request::{Body, Key, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn list(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(scope): Params<String>,
) -> Result<Json<Sanctions>, Problem> {
    let (scope, channel) = who.scope_or_channel(&http, &scope, Action::ReviewModeration).await?;
    let mut sanctions = moderation.settings.sanctions(scope).await?;
    // A workspace's list includes its channels. The server's omits groups, which only their own moderators manage.
    if channel.is_some() || scope == SERVER {
        sanctions.retain(|sanction| sanction.channel == channel);
    }
    Ok(Json(Sanctions { sanctions }))
}

/// The sanction is stored before the removal, so the user cannot rejoin in between. A retry completes an interrupted ban.
pub async fn put(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params((scope, user)): Params<(String, UserId)>,
    Body(body): Body<PutSanction>,
) -> Result<Json<Sanction>, Problem> {
    let (scope, channel) = who.scope_or_channel(&http, &scope, Action::ReviewModeration).await?;
    let room = channel.unwrap_or(scope);
    if channel.is_some() {
        moderation.settings.check_restrictable(room, who.user).await?;
    }
    check_rank(&http, who, scope, room, user).await?;
    audit::target("kind", format!("{:?}", body.kind).to_lowercase());
    if let Some(seconds) = body.seconds {
        audit::target("seconds", seconds);
    }
    let sanction = moderation.settings.impose(scope, channel, user, who.user, body).await?;
    match sanction.kind {
        SanctionKind::Timeout => {}
        SanctionKind::Ban if room == SERVER => http.0.auth.sign_in.set_banned(user, true).await?,
        SanctionKind::Ban => {
            let key = Key::internal(Uuid::now_v7().to_string());
            if let Err(problem) = http.submit(who.user, room, key, None, RoomCommand::Kick { user }).await
                && problem.code != ErrorCode::NotFound
            {
                return Err(problem);
            }
        }
    }
    Ok(Json(sanction))
}

pub async fn lift(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params((scope, user)): Params<(String, UserId)>,
) -> Result<StatusCode, Problem> {
    let (scope, channel) = who.scope_or_channel(&http, &scope, Action::ReviewModeration).await?;
    let sanction = moderation.settings.sanction(scope, channel, user).await?.ok_or(ErrorCode::NotFound)?;
    // A moderator may lift a rule's sanction on themselves: a rule can time out an owner or administrator, whom no user outranks.
    if user == who.user && sanction.by != UserId::SYSTEM {
        return Err(Problem::new(ErrorCode::Forbidden, "you cannot lift your own sanction"));
    }
    let room = channel.unwrap_or(scope);
    if user != who.user {
        let target = if room == SERVER { None } else { http.0.node.role(room, user).await? };
        who.check(&http, room, Action::LiftSanction { target: target.unwrap_or(Role::Guest) }).await?;
    }
    if room == SERVER && sanction.kind == SanctionKind::Ban {
        http.0.auth.sign_in.set_banned(user, false).await?;
    }
    moderation.settings.lift(scope, sanction).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// `room` is what the sanction applies to: the scope itself, or one of its rooms. A viewer ranks as a guest.
pub(super) async fn check_rank(http: &Http, who: Moderator, scope: RoomId, room: RoomId, user: UserId) -> Result<(), Problem> {
    let node = &http.0.node;
    let protected = || Problem::from(Reason::ProtectedRole);
    let account = http.0.auth.accounts.user(user).await?.ok_or_else(|| Problem::new(ErrorCode::NotFound, "no such user"))?;
    if room == SERVER {
        return if account.admin { Err(protected()) } else { Ok(()) };
    }
    // Another tenant's user cannot write here, and a sanction would reach them as a signal and outlast their erasure.
    if who.user != UserId::SYSTEM && http.service::<Tenants>()?.is_foreign(user, room).await? && node.role(room, user).await?.is_none() {
        return Err(Problem::new(ErrorCode::NotFound, "no such user"));
    }
    let in_workspace = if scope == SERVER { None } else { node.role(scope, user).await? };
    let target = node.role(room, user).await?.unwrap_or(Role::Guest);
    let in_workspace = in_workspace.unwrap_or(Role::Guest);
    match who.check(http, room, Action::Sanction { target, in_workspace }).await {
        Err(problem) if problem.code == ErrorCode::Forbidden && problem.reason.is_none() => Err(protected()),
        decision => decision,
    }
}
