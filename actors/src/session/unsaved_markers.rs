//! The read markers of this node's sessions, active or passive, that the store has not accepted yet. They share their store calls.
//!
//! Invariant: whoever loads a session from the store first takes its markers from here, because a save removes them.

use std::sync::Arc;
use std::time::Duration;

use schema::peer::ReadMarker;
use schema::record::Marker;
use schema::{RoomId, SlotId, UserId};
use store::Write;
use tokio::time::Instant;

use super::Sessions;
use crate::delivery::write_buffer::Position;
use crate::telemetry::metrics::metrics;

/// Entry nodes resend only recent markers to a session's next owner. One that is stored later needs a confirmation like any other write.
const OVERDUE: Duration = Duration::from_secs(8);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UnsavedMarker {
    marker: ReadMarker,
    /// The grant and the time of the oldest marker that this one has replaced.
    grant: u64,
    since: Instant,
}

impl Position for UnsavedMarker {
    type Key = (UserId, RoomId);
    const NAME: &'static str = "read markers";
    /// Leaves the save itself one of the 5 s that the protocol guide states.
    const SAVE_INTERVAL: Duration = Duration::from_secs(4);

    fn partition((user, _): &Self::Key) -> &[u8; 16] {
        user.as_bytes()
    }

    fn merge(&mut self, later: Self) {
        if later.marker.seq > self.marker.seq {
            self.marker = later.marker;
        }
    }

    fn on_earlier_stored(&mut self, selected_at: Instant) {
        self.since = self.since.max(selected_at);
    }

    fn rows(self, (user, room): Self::Key) -> impl Iterator<Item = Write> {
        std::iter::once(marker_row(user, room, self.marker))
    }
}

pub(super) fn marker_row(user: UserId, room: RoomId, ReadMarker { seq, ordinal, .. }: ReadMarker) -> Write {
    Write::put(&Marker { user, room, seq, ordinal }, seq)
}

impl Sessions {
    /// Schedules the save of a marker that the session has accepted under `grant`.
    pub(super) fn save_marker(&self, user: UserId, grant: u64, room: RoomId, marker: ReadMarker) {
        // The marker is acknowledged, so it must not be dropped. The users' memberships limit the number.
        self.background_saves.markers.add((user, room), UnsavedMarker { marker, grant, since: Instant::now() }, usize::MAX);
    }

    /// Like `save_marker`, and sends the receipt.
    pub(super) fn publish_marker(&self, user: UserId, grant: u64, room: RoomId, marker: ReadMarker) {
        self.save_marker(user, grant, room, marker);
        self.delivery.send_unless_concealed(room, user, marker.seq, marker.delivered);
        self.tails.commits.notify(|listener| listener.marker_moved(user, room, marker.seq));
    }

    pub(super) fn unsaved_markers_of(&self, user: UserId) -> Vec<(RoomId, ReadMarker)> {
        let unsaved = self.background_saves.markers.range((user, RoomId::default())..=(user, RoomId::from_bytes([u8::MAX; 16])));
        unsaved.into_iter().map(|((_, room), unsaved)| (room, unsaved.marker)).collect()
    }

    /// Makes one attempt to store the markers of a slot's sessions, or of all. Returns whether it succeeded.
    pub(crate) async fn save_markers(self: Arc<Self>, slot: Option<SlotId>) -> bool {
        let is_selected = |(user, _)| slot.is_none_or(|slot| self.env.router.session_slot(user) == slot);
        let is_saved =
            self.background_saves.markers.save(&*self.env.records, is_selected, |stored| self.confirm_late_markers(stored)).await;
        if slot.is_none() {
            metrics().sessions_unsaved.set(if is_saved { 0.0 } else { self.background_saves.markers.count_partitions() as f64 });
        }
        is_saved
    }

    pub(crate) fn start_saving_markers(self: &Arc<Self>) {
        let this = Arc::downgrade(self);
        tokio::spawn(self.background_saves.markers.clone().run(move || this.upgrade().map(|this| this.save_markers(None))));
    }

    /// Another owner may have loaded a session without these markers. Returns false if too many confirmations are pending.
    fn confirm_late_markers(self: &Arc<Self>, stored: &[((UserId, RoomId), UnsavedMarker)]) -> bool {
        if !self.env.peers.is_clustered() {
            return true;
        }
        let now = Instant::now();
        let is_late = |user, unsaved: &UnsavedMarker| now >= unsaved.since + OVERDUE || !self.env.router.owns_session(user, unsaved.grant);
        let late = stored.iter().filter(|((user, _), unsaved)| is_late(*user, unsaved));
        let mut sessions: Vec<(UserId, u64)> = late.map(|((user, _), unsaved)| (*user, unsaved.grant)).collect();
        sessions.dedup();
        sessions.is_empty() || self.confirm_later(sessions)
    }
}
