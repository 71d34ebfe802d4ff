//! The last step for a room: it is archived if its source was, and its imported history counts as read.

use futures_util::future::try_join_all;
use schema::client::RoomCommand;
use schema::{RoomKind, RoomSettings, UserId};

use super::target::Target;
use crate::transfer::model::Room;
use crate::{Host, threads};

const MEMBERS_AT_ONCE: usize = 32;

/// A rerun completes this step for an interrupted import. `has_old_threads`: an earlier import added replies, perhaps as unread.
pub async fn finish(host: &Host, room: &Room, mut target: Target, has_old_threads: bool) -> anyhow::Result<()> {
    store::retry_unknown(|| host.read_barrier(target.id)).await?;
    // Read first, so that the target knows of every live message up to this head.
    let Some(view) = host.room(target.id).await? else { return Ok(()) };
    target.catch_up().await?;
    if room.archived && room.kind != RoomKind::Direct && target.live.last_message == 0 && !target.live.has_settings_change {
        let owner = target.members.iter().max_by_key(|(_, role)| **role).map_or(UserId::SYSTEM, |(user, _)| *user);
        target.change(owner, RoomCommand::Settings { settings: RoomSettings { archived: true, ..(*view.settings).clone() } }).await?;
    }
    mark_read(host, &target, view.head, view.ordinal, has_old_threads).await
}

/// Moves the markers of the members who have read every live message to `head`, up to which the target must have caught up.
pub(super) async fn mark_read(host: &Host, target: &Target, head: u64, ordinal: u64, has_old_threads: bool) -> anyhow::Result<()> {
    let id = target.id;
    let live = &target.live;
    let mark_read = |user: UserId| async move {
        if live.last_message == 0 || host.has_read_through(user, id, live.last_message_for(user)).await {
            host.mark_read(user, id, head, ordinal).await;
        }
        if has_old_threads { threads::mark_room_read(host, user, id, head, &live.threads).await } else { Ok(()) }
    };
    let members: Vec<UserId> = target.members.iter().filter_map(|(user, role)| role.map(|_| *user)).collect();
    for users in members.chunks(MEMBERS_AT_ONCE) {
        let marks: Vec<_> = users.iter().copied().map(mark_read).collect();
        try_join_all(marks).await?;
    }
    Ok(())
}
