//! Removes an erased user from a room, and hands the room over or deletes it if the user was the last one who could.

use std::cmp::Reverse;

use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::ErasureRow;
use schema::rest::ErasureStage;
use schema::{EventBody, Role, RoomId, RoomKind, UserId};

use crate::Host;

const PAGE: usize = 1_000;

/// Does nothing if the room belongs to another stage. The members of a direct room never change.
///
/// The user need never have been a member: viewers and the authors of imported messages also write to rooms.
pub async fn leave(host: &Host, room: RoomId, erasure: &mut ErasureRow) -> anyhow::Result<()> {
    let (user, Some(view)) = (erasure.user, host.room(room).await?) else { return Ok(()) };
    let stage = if view.kind == RoomKind::Workspace { ErasureStage::Workspaces } else { ErasureStage::Rooms };
    if stage != erasure.stage {
        return Ok(());
    }
    if view.kind == RoomKind::Direct {
        let Some(peer) = view.peer(user) else { return Ok(()) };
        let is_bot = peer == UserId::ASSISTANT || host.is_bot(peer).await?;
        return if is_bot { delete_answers(host, room, view.head).await } else { Ok(()) };
    }
    // A refusal fails the step, and the retry decides again from current state.
    let submit = |command: RoomCommand| host.submit_new(UserId::SYSTEM, room, command);
    let is_deleted = host.is_deleted(room).await?;
    let role = host.role(room, user).await?;
    if let Some(role) = role {
        if role == Role::Owner && !is_deleted && hand_over(host, room).await? {
            erasure.rooms_handed_over += 1;
        }
        submit(RoomCommand::Kick { user }).await?;
        erasure.rooms_left += 1;
    } else if host.room_access(room).await?.is_open() {
        // The user was only a viewer, and the others still read the room.
        return Ok(());
    }
    // Nobody could ever read or delete such a room. A channel belongs to its workspace, and a room with a derived id to its backend.
    let is_abandoned = !is_deleted && view.kind != RoomKind::Channel && room.is_client_generated();
    if is_abandoned
        && host.members_unchecked(room, None, 2).await?.iter().all(|(member, _)| [user, UserId::ASSISTANT].contains(member))
        && (role.is_some() || has_left(host, room, user, view.head).await?)
    {
        submit(RoomCommand::DeleteRoom).await?;
    }
    Ok(())
}

/// Makes the senior member an owner, unless an enabled person owns the room already. Returns whether it did.
pub(crate) async fn hand_over(host: &Host, room: RoomId) -> Result<bool, RequestError> {
    let Some((successor, Role::Member | Role::Moderator)) = senior_member(host, room).await? else { return Ok(false) };
    host.submit_new(UserId::SYSTEM, room, RoomCommand::Role { user: successor, role: Role::Owner }).await?;
    Ok(true)
}

/// Whether the room's history has the user's removal. It reads the newest events first.
async fn has_left(host: &Host, room: RoomId, user: UserId, head: u64) -> Result<bool, store::Error> {
    for to in (1..=head).rev().step_by(PAGE) {
        let events = host.surviving_events_unchecked(room, to.saturating_sub(PAGE as u64) + 1, to).await?;
        if events.iter().any(|event| matches!(event.body, EventBody::Member { user: removed, role: None, .. } if removed == user)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The answers in a private chat with the assistant or another bot repeat what the user told it.
async fn delete_answers(host: &Host, room: RoomId, head: u64) -> anyhow::Result<()> {
    for from in (1..=head).step_by(PAGE) {
        let events = host.events_unchecked(room, from, head.min(from + PAGE as u64 - 1)).await?;
        let answers: Vec<u64> = events.iter().filter(|event| event.body.is_message()).map(|event| event.seq).collect();
        host.delete_messages(room, &answers, None).await?;
    }
    Ok(())
}

/// The enabled person with the highest role. Ids rise with time, so the oldest account wins a tie.
async fn senior_member(host: &Host, room: RoomId) -> Result<Option<(UserId, Role)>, store::Error> {
    let mut members = host.all_members_unchecked(room).await?;
    members.sort_by_key(|(user, role)| (Reverse(*role), *user));
    for (user, role) in members {
        if !host.is_disabled(user).await? && !host.is_bot(user).await? {
            return Ok(Some((user, role)));
        }
    }
    Ok(None)
}
