//! Transfers, recovers and deletes rooms, and assigns an owner to a workspace that has no enabled one.

use axum::extract::State;
use schema::client::RoomCommand;
use schema::rest::{AssignOwner, TransferRoom};
use schema::{ErrorCode, Role, RoomId, RoomKind, UserId};

use super::request::{Body, Caller, Key, Params};
use super::{Ack, Http, Problem};

const MEMBERS_PAGE: usize = 1_000;

/// Two events. If the second fails, the room has two owners and a retry completes the transfer.
pub async fn transfer(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(room): Params<RoomId>,
    key: Key,
    Body(TransferRoom { user }): Body<TransferRoom>,
) -> Result<Ack, Problem> {
    if user == who.user || http.0.node.role(room, user).await?.is_none() {
        return Err(Problem::new(ErrorCode::BadRequest, "field `user`: the new owner must be another member of the room"));
    }
    http.commit(who, room, key.step("promote"), None, RoomCommand::Role { user, role: Role::Owner }).await?;
    http.commit(who, room, key, None, RoomCommand::Role { user: who.user, role: Role::Moderator }).await
}

pub async fn recover(State(http): State<Http>, Caller(who): Caller, Params(room): Params<RoomId>, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::Role { user: who.user, role: Role::Owner }).await
}

/// Only an existing member qualifies, so that an administrator cannot use this to enter a workspace.
pub async fn assign(
    State(http): State<Http>,
    Params(room): Params<RoomId>,
    key: Key,
    Body(AssignOwner { user }): Body<AssignOwner>,
) -> Result<Ack, Problem> {
    let auth = &http.0.auth;
    let reader = http.0.node.reader();
    if http.view(room).await?.kind != RoomKind::Workspace {
        return Err(ErrorCode::NotFound.into());
    }
    if http.0.node.role(room, user).await?.is_none() || auth.accounts.is_disabled(user).await? {
        return Err(Problem::new(ErrorCode::BadRequest, "field `user`: the new owner must be an enabled member of the workspace"));
    }
    let mut after = None;
    loop {
        let page = reader.members(room, after, MEMBERS_PAGE).await?;
        for (member, role) in &page {
            if *role == Role::Owner && *member != user && !auth.accounts.is_disabled(*member).await? {
                return Err(Problem::new(ErrorCode::Forbidden, "this workspace has an enabled owner, who can transfer it"));
            }
        }
        let Some((last, _)) = page.get(MEMBERS_PAGE - 1) else { break };
        after = Some(*last);
    }
    super::moderation::audit::target("user", user);
    http.submit(UserId::SYSTEM, room, key, None, RoomCommand::Role { user, role: Role::Owner }).await
}

pub async fn delete(State(http): State<Http>, Caller(who): Caller, Params(room): Params<RoomId>, key: Key) -> Result<Ack, Problem> {
    http.commit(who, room, key, None, RoomCommand::DeleteRoom).await
}
