//! Pure. The read markers of a channel's new members, who start with nothing unread.

use schema::peer::ReadMarker;
use schema::{Event, EventBody, RoomKind, UserId};

use super::state::State;

/// Only the room can tell a join from a change of role, because both are the same kind of event.
#[derive(Debug, Default)]
pub(super) struct JoinMarkers(Vec<(UserId, ReadMarker)>);

impl JoinMarkers {
    /// `state` must not include `event` yet. Imports and the server API add members as the system user, and set markers themselves.
    pub(super) fn record(&mut self, state: &State, event: &Event) {
        let EventBody::Member { user, role: Some(_), .. } = event.body else { return };
        let has_history = state.kind == Some(RoomKind::Channel) && event.ordinal > 0;
        let is_new = state.members.role(user).is_none();
        if has_history && is_new && event.user != UserId::SYSTEM && user != UserId::ASSISTANT {
            self.0.push((user, ReadMarker { seq: event.seq, ordinal: event.ordinal, delivered: event.seq }));
        }
    }

    pub(super) fn take_through(&mut self, seq: u64) -> Vec<(UserId, ReadMarker)> {
        let count = self.0.partition_point(|(_, marker)| marker.seq <= seq);
        self.0.drain(..count).collect()
    }
}
