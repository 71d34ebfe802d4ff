//! Removes an erased user from a room, after handing the room over if they were its only active owner.

use std::cmp::Reverse;

use schema::client::Act;
use schema::record::{Disabled, ErasureRow};
use schema::rest::ErasureStage;
use schema::{Cmid, Role, RoomId, RoomKind, UserId};
use uuid::Uuid;

use crate::{Host, bots};

const PAGE: usize = 1_000;

/// Does nothing if the room belongs to another stage. The members of a direct room never change.
pub async fn leave(host: &Host, room: RoomId, erasure: &mut ErasureRow) -> anyhow::Result<()> {
    let stage = match host.room(room).await?.map(|view| view.kind) {
        None | Some(RoomKind::Direct) => return Ok(()),
        Some(RoomKind::Group | RoomKind::Channel) => ErasureStage::Rooms,
        Some(RoomKind::Workspace) => ErasureStage::Workspaces,
    };
    let user = erasure.user;
    let Some(role) = host.roles(room, &[user]).await?.pop().flatten().filter(|_| stage == erasure.stage) else { return Ok(()) };
    // A refusal fails the step, and the retry decides again from current state.
    let submit = |act: Act| host.submit(UserId::SYSTEM, room, Cmid(Uuid::new_v8(Uuid::new_v4().into_bytes())), act);
    if role == Role::Owner
        && !host.is_deleted(room).await?
        && let Some((successor, Role::Member | Role::Moderator)) = senior_member(host, room).await?
    {
        submit(Act::Role { user: successor, role: Role::Owner }).await?;
        erasure.rooms_handed_over += 1;
    }
    submit(Act::Kick { user }).await?;
    erasure.rooms_left += 1;
    Ok(())
}

/// The enabled person with the highest role. Ids rise with time, so the oldest account wins a tie.
async fn senior_member(host: &Host, room: RoomId) -> Result<Option<(UserId, Role)>, store::Error> {
    let mut members: Vec<(UserId, Role)> = Vec::new();
    loop {
        let page = host.members(room, members.last().map(|(user, _)| *user), PAGE).await?;
        if page.is_empty() {
            break;
        }
        members.extend(page);
    }
    members.sort_by_key(|(user, role)| (Reverse(*role), *user));
    for (user, role) in members {
        if host.records().get(Disabled::key_of(user)).await?.is_none() && !bots::is_bot(host.records(), user).await? {
            return Ok(Some((user, role)));
        }
    }
    Ok(None)
}
