//! Routes messages to sessions, activating them or forwarding to their owner as needed.

use std::sync::Arc;

use schema::draft::Precondition;
use schema::peer::{PeerMessage, ReadMarker, SessionRoom, UserChange};
use schema::{ClientEvent, ConnectionId, ErrorCode, Event, RoomId, UserId};
use store::code_of;
use tokio::sync::oneshot;

use crate::confirmations::Confirmations;
use crate::delivery::Delivery;
use crate::delivery::presence::Presence;
use crate::delivery::subscribers::Subscribers;
use crate::env::NodeEnv;
use crate::history::{Confirmation, Reader};
use crate::journal::{SlotMessage, Tails, for_each_change};
use crate::routing::directory::{Directory, SendOutcome};
use crate::session::core::Input;
use crate::session::ownership::SessionOwnership;
use crate::session::pending_response::PendingResponse;
use crate::session::{BackgroundSaves, SessionCache, SessionMessage};
use crate::telemetry::metrics::metrics;

/// This node's sessions, active or cached. Each session actor holds one pointer to it.
pub struct Sessions {
    pub env: Arc<NodeEnv>,
    pub tails: Arc<Tails>,
    pub confirmations: Arc<Confirmations>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub presence: Arc<Presence>,
    pub delivery: Arc<Delivery>,
    pub directory: Directory<UserId, ractor::ActorRef<SessionMessage>>,
    /// The snapshots of passive sessions.
    pub snapshots: SessionCache,
    /// The writes that continue without their sessions' actors.
    pub background_saves: BackgroundSaves,
    /// The grants under which this node owns sessions.
    pub ownership: SessionOwnership,
}

impl Sessions {
    /// Returns the rooms of a user whose session is local: all of them, or those `among` a list.
    pub(crate) async fn session_rooms(&self, user: UserId, among: Option<Vec<RoomId>>) -> Result<Vec<SessionRoom>, ErrorCode> {
        self.confirm_ownership(user).await?;
        let (sender, receiver) = oneshot::channel();
        self.send_to_session(user, SessionMessage::Rooms { among, answer: sender });
        receiver.await.map_err(|_| ErrorCode::Unavailable)
    }
    /// Errors: `unavailable` if another node may own the session by now.
    pub(crate) async fn confirm_ownership(&self, user: UserId) -> Result<(), ErrorCode> {
        match self.reader.confirm_ownership(self.env.router.session_slot(user), Confirmation::Recent).await.map_err(code_of)? {
            true => Ok(()),
            false => Err(ErrorCode::Unavailable),
        }
    }
    /// Sends a read marker to the user's session, wherever it is. It may be late, so it does not clear the unread flag.
    pub(crate) fn resend_marker(&self, user: UserId, room: RoomId, marker: ReadMarker) {
        let ReadMarker { seq, ordinal, delivered } = marker;
        if let Some(owner) = self.env.router.session_owner(user) {
            self.env.peers.send(owner, &PeerMessage::ReadMarker { user, room, seq, ordinal, is_resend: true, delivered });
            return;
        }
        // A session that activates for this finds the marker already stored, and would not report it.
        self.tails.commits.notify(|listener| listener.marker_moved(user, room, seq));
        self.send_to_session(user, SessionMessage::Event(Input::ResentMarker { room, marker }));
    }
    /// Sends the markers of a room's new members, and retains them in case a session moves before it has saved its marker.
    pub(crate) fn send_join_markers(&self, room: RoomId, markers: &[(UserId, ReadMarker)]) {
        for &(user, marker) in markers {
            if self.env.peers.is_clustered() {
                self.env.peers.record_marker(user, room, marker);
            }
            self.resend_marker(user, room, marker);
        }
    }
    /// Drops the message if the session is remote. The sender resends it to the owner once it has the new table.
    pub(crate) fn send_to_session(&self, user: UserId, message: SessionMessage) {
        if self.env.router.session_owner(user).is_some() {
            return;
        }
        if self.directory.send(user, message) == SendOutcome::Wake {
            let _ = self.env.router.slot(self.env.router.session_slot(user)).cast(SlotMessage::WakeSession(user));
        }
    }
    /// Passes an event from a local or remote connection to a local session.
    pub(crate) fn handle_client_event(
        self: &Arc<Self>,
        user: UserId,
        connection: ConnectionId,
        event: ClientEvent,
        is_beyond_head: bool,
        precondition: Option<Precondition>,
    ) {
        match to_input(connection, event, is_beyond_head, precondition) {
            Some(input) if self.handle_passively(user, &input) => {}
            Some(input) => {
                let pending_response =
                    input.requester().map(|(connection, id)| PendingResponse::new(connection, id, self.subscribers.clone()));
                let pending_response =
                    pending_response.map(|pending_response| pending_response.listed(&self.env.peers, self.env.ring.node()));
                self.send_to_session(user, SessionMessage::ClientInput { input, pending_response });
            }
            None => metrics().unknown_peer_messages.increment(1),
        }
    }

    /// Notifies the session owners of the matching users whose membership these events change.
    pub(crate) fn notify_members(self: &Arc<Self>, events: &[Arc<Event>], filter: impl Fn(UserId) -> bool) {
        for event in events {
            for_each_change(event, |user, change| {
                if filter(user) {
                    self.notify_membership(user, change);
                }
            });
        }
    }
    pub(crate) fn notify_membership(self: &Arc<Self>, user: UserId, (room, role, seq): crate::journal::MembershipChange) {
        self.notify(user, room, seq, role.map_or(UserChange::Left, |role| UserChange::Joined { role }));
    }
    /// Sends a room's notification to the user's session owner.
    pub(crate) fn notify(self: &Arc<Self>, user: UserId, room: RoomId, seq: u64, change: UserChange) {
        match self.env.router.session_owner(user) {
            None => self.handle_notification(user, room, seq, change),
            Some(owner) => _ = self.env.peers.send(owner, &PeerMessage::Changed { user, room, seq, change }),
        }
    }
    /// Handles a room's notification for a user whose session is local.
    pub(crate) fn handle_notification(self: &Arc<Self>, user: UserId, room: RoomId, seq: u64, change: UserChange) {
        self.init_ownership();
        let input = match change {
            UserChange::Joined { role } => Input::Joined { room, role, seq },
            UserChange::Left => Input::Left { room, seq },
            UserChange::Mentioned { by } => Input::Mentioned { room, seq, by },
        };
        self.send_if_attached(user, input);
    }
    /// Sends the input if the user is connected or the session is active (for REST). Other sessions read the change when they activate.
    pub(crate) fn send_if_attached(&self, user: UserId, input: Input) {
        let is_mention = matches!(input, Input::Mentioned { .. });
        // A user who just disconnected may be on a briefly unreachable node, and one whose session just moved may yet reattach.
        let may_reconnect =
            || self.presence.disconnected_since(user).is_some() || self.ownership.may_reconnect(self.env.router.session_slot(user));
        let should_activate = is_mention && may_reconnect();
        if !self.presence.is_attached(user) && !should_activate {
            self.invalidate_cached_updates(user, is_mention);
            // A user who connected in between may have been synced from the stale snapshot.
            if !self.presence.is_attached(user) {
                self.directory.send_if_active(user, SessionMessage::Event(input));
                return;
            }
        }
        self.send_to_session(user, SessionMessage::Event(input));
    }
}

/// Returns `None` for an event that sessions do not handle. A peer that forwards one runs a newer release.
fn to_input(connection: ConnectionId, event: ClientEvent, is_beyond_head: bool, precondition: Option<Precondition>) -> Option<Input> {
    Some(match event {
        ClientEvent::Read(e) if is_beyond_head => Input::MarkerBeyondHead { connection, id: e.id, room: e.room },
        ClientEvent::Unread(e) if is_beyond_head => Input::MarkerBeyondHead { connection, id: e.id, room: e.room },
        ClientEvent::Read(e) => Input::Read { connection: Some(connection), id: e.id, room: e.room, seq: e.seq, ordinal: e.ordinal },
        ClientEvent::Unread(e) => Input::Unread { connection, id: e.id, room: e.room, from: e.from },
        ClientEvent::Draft(e) => Input::Draft { connection, id: e.id, room: e.room, text: e.text, precondition },
        ClientEvent::Presence(e) => Input::Presence { connection, id: e.id, status: e.status },
        _ => return None,
    })
}
