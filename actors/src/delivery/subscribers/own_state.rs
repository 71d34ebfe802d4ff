//! Sends local connections their user's own state, and keeps `SentState` in step with what they have been sent.

use std::sync::Arc;

use parking_lot::MutexGuard;
use schema::peer::{ReadMarker, SessionRoom};
use schema::{ConnectionId, RoomId, ServerEvent, SlotId, UserId};

use super::Subscribers;
use super::sent_state::{Changes, SentState};
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand};

/// What is fetched from a session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    /// The state of some rooms, which other membership changes do not affect.
    Rooms,
    RoomList,
}

/// Lasts from before a connection's state is fetched from its session until that state has been sent. If a change passed meanwhile, the
/// end of the fetch schedules a repair.
pub(crate) struct Fetch {
    subscribers: Arc<Subscribers>,
    user: UserId,
    session_slot: SlotId,
    pub connection: ConnectionId,
    scope: Scope,
    /// `None`: the fetched state is known to be outdated.
    start: Option<Changes>,
}

impl Subscribers {
    /// Locked after a room's shard, and held while a frame is queued, so that both happen in the same order.
    fn sent_state(&self, connection: ConnectionId) -> MutexGuard<'_, SentState> {
        self.sent_states.lock_at(connection.index as usize + usize::from(connection.worker))
    }

    pub(crate) fn track_connection(&self, connection: ConnectionId, session_slot: SlotId) {
        self.sent_state(connection).open(connection, session_slot);
    }

    /// `None` if the connection has closed.
    pub(crate) fn session_slot(&self, connection: ConnectionId) -> Option<SlotId> {
        self.sent_state(connection).session_slot(connection)
    }

    pub(crate) fn forget_connection(&self, connection: ConnectionId) {
        self.sent_state(connection).close(connection);
    }

    pub(super) fn send_locally(&self, connection: ConnectionId, mut event: ServerEvent) {
        let is_own_state = matches!(event, ServerEvent::Read(_) | ServerEvent::Draft(_) | ServerEvent::Room(_));
        let mut state = is_own_state.then(|| self.sent_state(connection));
        if let Some(state) = &state {
            state.skip_expired(connection, &mut event);
        }
        match (&mut state, &event) {
            (Some(state), ServerEvent::Draft(draft)) => state.on_draft(connection, draft.room, &draft.text),
            (Some(state), ServerEvent::Room(room)) => state.on_room_state(connection, room.room, &room.draft),
            (Some(state), ServerEvent::Read(read)) => state.on_marker(connection, read.room),
            _ => {}
        }
        self.worker_queue(connection).push(WorkerCommand::Send { connection, event: EncodedEvent::new(event) });
    }

    /// Must be called when a connection is given `shown` in place of an entry with the `stored` marker.
    pub(crate) fn record_skipped(&self, user: UserId, connection: ConnectionId, stored: ReadMarker, shown: &SessionRoom) {
        debug_assert!(shown.marker.seq >= stored.seq, "skipping expired messages lowered a marker");
        if shown.marker.seq > stored.seq {
            self.sent_state(connection).on_skipped(connection, user, shown.room, shown.marker);
        }
    }

    /// A client shows its own change at once, and the session does not repeat it to that client.
    pub(crate) fn record_own_marker(&self, connection: ConnectionId, room: RoomId) {
        self.sent_state(connection).on_marker(connection, room);
    }

    /// Like `record_own_marker`, for a draft.
    pub(crate) fn record_own_draft(&self, connection: ConnectionId, room: RoomId, text: &str) {
        self.sent_state(connection).on_draft(connection, room, text);
    }

    pub(crate) fn start_fetch(self: &Arc<Self>, (user, session_slot): (UserId, SlotId), connection: ConnectionId, scope: Scope) -> Fetch {
        let start = Some(self.sent_state(connection).start_fetch(connection, scope == Scope::RoomList));
        Fetch { subscribers: self.clone(), user, session_slot, connection, scope, start }
    }

    /// Has a repair follow the fetch of the connection's room list. Returns false if there is no such fetch.
    pub(crate) fn outdate_room_list(&self, connection: ConnectionId) -> bool {
        self.sent_state(connection).outdate_room_list(connection)
    }
}

impl Fetch {
    pub(crate) fn mark_outdated(&mut self) {
        self.start = None;
    }

    pub(crate) fn record_initial_sync(&self, rooms: &[SessionRoom]) {
        self.subscribers.sent_state(self.connection).on_initial_sync(self.connection, rooms);
    }

    /// Sends the markers and drafts that the connection may have missed, unless they are outdated already.
    pub(crate) fn send_differences(&mut self, rooms: &[SessionRoom]) {
        let connection = self.connection;
        let mut state = self.subscribers.sent_state(connection);
        let Some(start) = self.start.as_mut().filter(|start| start.own_state == state.changes(connection).own_state) else { return };
        let frames = state.repair(connection, self.user, rooms);
        start.own_state = state.changes(connection).own_state;
        let commands = frames.into_iter().map(|frame| WorkerCommand::Send { connection, event: EncodedEvent::new(frame) });
        self.subscribers.worker_queue(connection).push_all(commands);
    }
}

impl Drop for Fetch {
    fn drop(&mut self) {
        let end = self.subscribers.sent_state(self.connection).end_fetch(self.connection, self.scope == Scope::RoomList);
        let is_current = |start: Changes| start == end || (self.scope == Scope::Rooms && start.own_state == end.own_state);
        if !self.start.is_some_and(is_current) {
            self.subscribers.peers.schedule_repair(self.user, self.session_slot);
        }
    }
}
