//! Sends the signal `profile` after a change of a user's names, status or picture.
//!
//! Each recipient may fetch the profile again, so both the audience and the rate are bounded. Clients that miss a signal rely on the expiry
//! of their cache.

use std::collections::HashSet;
use std::time::Duration;

use schema::record::BlockList;
use schema::{RoomId, UserId};
use store::RecordsExt;

use crate::Host;
use crate::platform::host::next_notice;

const TOPIC: &str = "people.changes";
const SIGNAL: &str = "profile";
/// A user's changes within this time share one signal.
const INTERVAL: Duration = Duration::from_secs(1);
const ROOMS_READ_MAX: usize = 500;
/// The sum of the members of the signalled rooms.
const RECIPIENTS_MAX: u32 = 2_000;

/// Must follow the write. The user's session owner does the work, so that changes through different nodes are merged too.
pub fn publish(host: &Host, user: UserId) {
    host.labels_changed(user.0);
    host.send_to_session_owners([user], TOPIC, &user.to_string());
}

pub(crate) async fn run(host: Host) {
    let mut changes = host.subscribe(TOPIC);
    while let Some(first) = next_notice(&mut changes).await {
        let queued = (0..changes.len()).filter_map(|_| changes.try_recv().ok());
        let users: HashSet<UserId> = queued.chain([first]).filter_map(|user| user.parse().ok()).collect();
        for user in users {
            if let Err(error) = signal(&host, user).await {
                tracing::debug!(%user, %error, "cannot announce a profile change");
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// A signal shows that the user is active, so it skips unaccepted rooms and direct rooms with blocked users.
async fn signal(host: &Host, user: UserId) -> Result<(), store::Error> {
    host.signal_user(user, SIGNAL, user.to_string());
    let stored = host.records().fetch::<BlockList>(BlockList::key_of(user)).await?;
    let blocked = stored.map(|(list, _)| list.blocked).unwrap_or_default();
    let mut rooms = Vec::new();
    for id in host.visible_rooms(user).await?.into_iter().take(ROOMS_READ_MAX) {
        let Some(view) = host.cached_room(id).await? else { continue };
        let is_blocked = view.peer(user).is_some_and(|peer| blocked.binary_search(&peer).is_ok());
        if !is_blocked && !host.is_concealed_in(user, id).await {
            // A signal to the workspace does not reach the customers in its channels.
            let workspace = view.settings.workspace.filter(|_| !host.has_customers());
            rooms.push(Room { id, workspace, members: view.members });
        }
    }
    for room in audience(rooms) {
        host.signal_room(room, SIGNAL, user.to_string());
    }
    Ok(())
}

struct Room {
    id: RoomId,
    workspace: Option<RoomId>,
    members: u32,
}

/// Prefers small rooms. Channels come last, because a signal to their workspace already reaches their members.
fn audience(mut rooms: Vec<Room>) -> Vec<RoomId> {
    rooms.sort_by_key(|room| (room.workspace.is_some(), room.members));
    let mut chosen = Vec::new();
    let mut remaining = RECIPIENTS_MAX;
    for room in rooms {
        if room.members <= remaining && room.workspace.is_none_or(|workspace| !chosen.contains(&workspace)) {
            remaining -= room.members;
            chosen.push(room.id);
        }
    }
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(number: u8) -> RoomId {
        RoomId::from_bytes([number; 16])
    }

    fn room(number: u8, workspace: Option<u8>, members: u32) -> Room {
        Room { id: id(number), workspace: workspace.map(id), members }
    }

    #[test]
    fn channels_are_signalled_only_if_their_workspace_is_too_large() {
        let rooms = vec![room(1, Some(2), 5), room(2, None, 50), room(3, None, 90_000), room(4, Some(3), 8), room(5, Some(3), 90_000)];
        assert_eq!(audience(rooms), [id(2), id(4)]);
    }

    #[test]
    fn the_recipient_limit_spans_all_rooms_and_favours_small_ones() {
        let half = RECIPIENTS_MAX / 2;
        assert_eq!(audience(vec![room(1, None, half), room(2, None, half), room(3, None, 2)]), [id(3), id(1)]);
    }
}
