//! Where a read marker or an unread flag enters the node: it is validated, recorded, and passed to the user's session.

use schema::client::{Read, Unread};
use schema::error::RequestError;
use schema::peer::ReadMarker;
use schema::{ClientEvent, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};
use store::code_of;

use super::Node;
use super::client_events::SessionRequest;
use crate::delivery::unavailable;
use crate::history::{Confirmation, View};
use crate::session::core::beyond_head_error;
use crate::telemetry::metrics::metrics;

impl Node {
    pub(super) fn handle_read(&self, user: UserId, connection: ConnectionId, read: Read) {
        let Read { id, room, seq, ordinal } = read;
        let subscribers = &self.services.subscribers;
        // Only a room with subscribers has a view. The session checks membership.
        let view = subscribers.view(room);
        if self.may_be_ahead_of_view(user, room, seq, view.as_ref()) {
            return self.refuse_beyond_view(connection, id, room, seq);
        }
        let validated = view.map_or(Some((seq, ordinal)), |view| validate_marker(&view, seq, ordinal));
        let is_beyond_head = validated.is_none();
        let (seq, ordinal) = validated.unwrap_or((seq, ordinal));

        subscribers.record_own_marker(connection, room);
        let peers = &self.services.env.peers;
        // Without local subscribers the marker could not be validated, so it is not retained for resending.
        if peers.is_clustered() && !is_beyond_head && subscribers.audience(room) > 0 {
            peers.record_marker(user, room, ReadMarker { seq, ordinal, delivered: seq });
        }

        let request = SessionRequest::new(user, connection, id, ClientEvent::Read(Read { id, room, seq, ordinal }));
        self.submit_to_session(SessionRequest { is_beyond_head, may_be_batched: true, ..request });
    }

    pub(super) fn handle_unread(&self, user: UserId, connection: ConnectionId, unread: Unread) {
        let Unread { id, room, from } = unread;
        let view = self.services.subscribers.view(room);
        if let Some(seq) = from
            && self.may_be_ahead_of_view(user, room, seq, view.as_ref())
        {
            return self.refuse_beyond_view(connection, id, room, seq);
        }
        let is_beyond_head = from.zip(view).is_some_and(|(seq, view)| seq == 0 || seq > view.head);
        self.services.subscribers.record_own_marker(connection, room);
        let request = SessionRequest::new(user, connection, id, ClientEvent::Unread(unread));
        self.submit_to_session(SessionRequest { is_beyond_head, ..request });
    }

    /// Sets a read marker without a connection, for REST. The marker is stored before this returns, because no client would resend it.
    /// Errors: `not_found`, `bad_request` beyond the head, `unavailable`.
    pub async fn read(&self, user: UserId, room: RoomId, seq: u64, ordinal: u64) -> Result<(), RequestError> {
        self.check_member(room, user).await?;
        let view = self.services.reader.view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?;
        let (seq, ordinal) = validate_marker(&view, seq, ordinal).ok_or_else(beyond_head_error)?;
        let marker = ReadMarker { seq, ordinal, delivered: seq };
        Ok(self.services.sessions.store_marker(user, room, marker).await.map_err(code_of)?)
    }

    /// Whether a member may have received `seq` from another node, before this one has.
    fn may_be_ahead_of_view(&self, user: UserId, room: RoomId, seq: u64, view: Option<&View>) -> bool {
        view.is_some_and(|view| seq > view.head) && self.services.env.peers.is_clustered() && self.services.presence.lists_room(user, room)
    }

    /// The client may have events from another node that this one lacks, so only the room's owner can make the refusal final.
    fn refuse_beyond_view(&self, connection: ConnectionId, id: u32, room: RoomId, seq: u64) {
        if self.admit_ephemeral().is_err() {
            return self.services.subscribers.send(connection, unavailable(id));
        }
        let services = self.services.clone();
        tokio::spawn(async move {
            let response = match services.reader.head(room, Confirmation::Now).await {
                Ok(head) if head < seq => ServerEvent::Error(beyond_head_error().into_event(id)),
                _ => unavailable(id),
            };
            services.subscribers.send(connection, response);
        });
    }
}

/// Returns the marker to store, or `None` beyond the head. At the head the room's ordinal wins, because a wrong one skews the unread count.
fn validate_marker(view: &View, seq: u64, ordinal: u64) -> Option<(u64, u64)> {
    if seq == view.head {
        metrics().unread_mismatches.increment(u64::from(ordinal != view.ordinal));
        return Some((seq, view.ordinal));
    }
    (seq < view.head && ordinal <= view.ordinal).then_some((seq, ordinal))
}
