//! Pure. Shortens `ready` for a client that asked for its recent rooms only. The connection stays subscribed to all rooms.

use std::cmp::Reverse;
use std::collections::HashSet;

use actors::worker_queue::EncodedEvent;
use schema::client::Resume;
use schema::server::{Ready, RoomState};
use schema::{RoomId, RoomKind, ServerEvent};

/// From this protocol level on, the query parameter `recent` applies.
pub(crate) const RECENT_LEVEL: u8 = 6;

#[derive(Debug)]
pub(crate) struct RecentRooms {
    count: usize,
    /// The client concludes that it has left a resumed room that `ready` omits.
    resumed: Vec<RoomId>,
}

impl RecentRooms {
    pub fn new(count: u32) -> Self {
        Self { count: count as usize, resumed: Vec::new() }
    }

    pub fn resume(&mut self, positions: &[Resume]) {
        self.resumed = positions.iter().map(|position| position.room).collect();
    }

    /// `sync` is `ready` and the frames that follow it.
    pub fn shorten(self, sync: &mut [EncodedEvent]) {
        let Some((first, following)) = sync.split_first_mut() else { return };
        let ServerEvent::Ready(ready) = first.event() else { return };
        let mut listed: HashSet<RoomId> = self.resumed.into_iter().collect();
        for frame in following {
            // Whether an unavailable room is recent or unread is unknown.
            if let ServerEvent::Behind(behind) = frame.event() {
                listed.insert(behind.room);
            }
        }
        let mut newest: Vec<&RoomState> = ready.rooms.iter().filter(|state| state.kind != RoomKind::Workspace).collect();
        if self.count < newest.len() {
            newest.select_nth_unstable_by_key(self.count, |state| Reverse((state.at, state.room)));
            newest.truncate(self.count);
        }
        listed.extend(newest.into_iter().map(|state| state.room));
        let rooms = ready.rooms.iter().filter(|state| is_always_listed(state) || listed.contains(&state.room)).cloned().collect();
        let ready = Ready { rooms, limits: ready.limits.clone(), nodes: ready.nodes.clone(), ..*ready };
        *first = EncodedEvent::new(ServerEvent::Ready(ready));
    }
}

/// A room that is omitted adds nothing to the unread total. The inbox cannot page workspaces.
fn is_always_listed(state: &RoomState) -> bool {
    let is_unread = state.ordinal > state.read_ordinal || state.unread_from.is_some() || !state.mentions.is_empty();
    is_unread || !state.draft.is_empty() || state.kind == RoomKind::Workspace
}
