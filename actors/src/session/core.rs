//! Pure. A session's decisions: the effects of each input on the user's rooms, connections, presence and stored rows.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use schema::client::Status;
use schema::draft::Precondition;
use schema::error::{ErrorEvent, RequestError};
use schema::peer::{DraftState, ReadMarker, SessionRoom, SessionSnapshot, UserState};
use schema::server::{Done, Draft, Notify, Read, ReadMark};
use schema::{ConnectionId, ErrorCode, Role, RoomId, ServerEvent, UserId, limits};

pub use super::connections::Attachment;
use super::connections::Connections;
use super::presence::PresenceState;
use super::replay::RecentMentions;
use super::rooms::{ReadChange, Rooms};

pub(crate) fn beyond_head_error() -> RequestError {
    RequestError::new(ErrorCode::BadRequest, "fields `seq`, `ordinal`: must not exceed the room's head")
}

fn draft_changed_error() -> RequestError {
    RequestError::new(ErrorCode::IdConflict, "field `replaces`: the draft has changed; merge it and retry")
}

/// The state that a session starts with, from the store and the node.
#[derive(Debug, Default)]
pub struct Loaded {
    pub attachments: Vec<Attachment>,
    /// The rooms that the presence table lists for the user.
    pub presence_rooms: HashSet<RoomId>,
    /// When the last connection closed, if the user is still shown as online, in milliseconds since the node started.
    pub disconnected_at: Option<u64>,
    /// The user's role in each room, and the seq that set it.
    pub rooms: BTreeMap<RoomId, (Role, u64)>,
    pub mentions: HashMap<RoomId, BTreeSet<u64>>,
    pub user_state: UserState,
}

#[derive(Debug)]
pub enum Input {
    Attached(Attachment),
    /// A connection reattached. It has its rooms, but may have missed recent mentions.
    Reattached(Attachment),
    Detached(ConnectionId),
    Joined {
        room: RoomId,
        role: Role,
        seq: u64,
    },
    Left {
        room: RoomId,
        seq: u64,
    },
    Mentioned {
        room: RoomId,
        seq: u64,
        by: UserId,
    },
    Read {
        connection: Option<ConnectionId>,
        id: u32,
        room: RoomId,
        seq: u64,
        ordinal: u64,
    },
    /// A read marker that was resent after the session moved. It does not undo the user's later changes.
    ResentMarker {
        room: RoomId,
        marker: ReadMarker,
    },
    /// A marker beyond the room's head. A non-member gets `not_found`, which does not reveal that the room exists.
    MarkerBeyondHead {
        connection: ConnectionId,
        id: u32,
        room: RoomId,
    },
    Unread {
        connection: ConnectionId,
        id: u32,
        room: RoomId,
        from: Option<u64>,
    },
    Draft {
        connection: ConnectionId,
        id: u32,
        room: RoomId,
        text: String,
        /// Set for a conditional write, which is refused if the draft has changed.
        precondition: Option<Precondition>,
    },
    Presence {
        connection: ConnectionId,
        id: u32,
        status: Status,
    },
    /// Reports changed markers and recomputes presence.
    Tick,
}

impl Input {
    /// A marker from REST, which has no connection and is stored already.
    pub(crate) fn stored_marker(room: RoomId, marker: ReadMarker) -> Self {
        Self::Read { connection: None, id: 0, room, seq: marker.seq, ordinal: marker.ordinal }
    }

    /// The room whose membership or marker it may change.
    fn room(&self) -> Option<RoomId> {
        match *self {
            Self::Joined { room, .. } | Self::Left { room, .. } | Self::Read { room, .. } | Self::ResentMarker { room, .. } => Some(room),
            _ => None,
        }
    }

    /// The connection and request ID to respond to, if any.
    pub fn requester(&self) -> Option<(ConnectionId, u32)> {
        match *self {
            Self::Read { connection, id, .. } => connection.map(|connection| (connection, id)),
            Self::MarkerBeyondHead { connection, id, .. }
            | Self::Unread { connection, id, .. }
            | Self::Draft { connection, id, .. }
            | Self::Presence { connection, id, .. } => Some((connection, id)),
            _ => None,
        }
    }
}

#[derive(Debug, PartialEq)]
#[expect(clippy::large_enum_variant, reason = "`Send` is the common effect, so a box would add an allocation to most")]
pub enum Effect {
    Send {
        connection: ConnectionId,
        event: ServerEvent,
    },
    /// Store the marker of a room that the user is not in, without a receipt.
    SaveMarker {
        room: RoomId,
        marker: ReadMarker,
    },
    /// Store the marker, and send a read receipt to the room's other members.
    Receipt {
        room: RoomId,
        marker: ReadMarker,
    },
    /// Store the presence status that the user chose.
    SaveStatus(Status),
    /// The markers that have changed since the last tick.
    SaveMarkers(Vec<(RoomId, ReadMarker)>),
    /// Store a room's draft and unread flag.
    SaveDraft {
        room: RoomId,
        draft_state: DraftState,
    },
    ForgetMentions {
        room: RoomId,
        seqs: Vec<u64>,
    },
    /// Subscribe those of these connections that lack a room of the user's, and send them its state.
    SubscribeConnections {
        room: RoomId,
        connections: Vec<ConnectionId>,
    },
    /// Unsubscribe these connections from a room that the user left.
    UnsubscribeConnections {
        room: RoomId,
        connections: Vec<ConnectionId>,
    },
    /// Publish the user's presence.
    PublishPresence(Status),
}

#[derive(Debug)]
pub struct Core {
    user: UserId,
    offline_after_ms: u64,
    rooms: Rooms,
    /// The rooms that the user's connections may have, each with the seq of its last `SubscribeConnections`, or 0 if that predates the activation.
    entered: HashMap<RoomId, u64>,
    /// The rooms whose marker rose while the user was not a member. A join sends the receipt.
    held_receipts: HashSet<RoomId>,
    connections: Connections,
    presence: PresenceState,
    recent_mentions: RecentMentions,
}

impl Core {
    pub fn new(user: UserId, offline_after_ms: u64, loaded: Loaded) -> Self {
        let Loaded {
            attachments,
            presence_rooms,
            disconnected_at,
            rooms,
            mentions,
            user_state: UserState { chosen_status, read_markers, drafts },
        } = loaded;
        let presence = PresenceState { chosen_status, connections: attachments.len(), disconnected_at };
        let rooms = Rooms::new(rooms, read_markers, drafts.into_iter().collect(), mentions);
        Self {
            user,
            offline_after_ms,
            rooms,
            entered: presence_rooms.into_iter().map(|room| (room, 0)).collect(),
            held_receipts: HashSet::new(),
            connections: Connections::new(attachments),
            presence,
            recent_mentions: RecentMentions::default(),
        }
    }

    pub fn rooms(&self) -> Vec<SessionRoom> {
        self.rooms.all().collect()
    }
    pub fn room(&self, room: RoomId) -> Option<SessionRoom> {
        self.rooms.session_room(room)
    }
    /// Whether a connection may be subscribed to the room.
    pub(crate) fn is_subscribed(&self, room: RoomId) -> bool {
        self.rooms.has(room) || self.entered.contains_key(&room)
    }
    pub fn snapshot(&self) -> SessionSnapshot {
        self.rooms.snapshot(self.presence.chosen_status)
    }
    /// The joins that connections missed while the session was passive, as inputs for it to handle.
    pub(crate) fn missed_joins(&self) -> Vec<Input> {
        let joined = |(room, role, seq)| Input::Joined { room, role, seq };
        let is_missed = |room| self.connections.count() > 0 && !self.entered.contains_key(&room);
        self.rooms.roles().filter(|(room, ..)| is_missed(*room)).map(joined).collect()
    }
    /// The session's rooms that are missing from `current`, each with a seq at which to leave it.
    pub(crate) fn departed(&self, current: &BTreeMap<RoomId, (Role, u64)>) -> BTreeMap<RoomId, u64> {
        self.rooms.roles().filter(|(room, ..)| !current.contains_key(room)).map(|(room, _, seq)| (room, seq + 1)).collect()
    }
    /// Whether the session has the room, with this role since this seq.
    pub(super) fn has_membership(&self, room: RoomId, role: Role, seq: u64) -> bool {
        self.rooms.membership(room) == Some((role, seq))
    }
    pub(super) fn marker_seq(&self, room: RoomId) -> u64 {
        self.rooms.marker(room).seq
    }
    pub(super) fn load_marker(&mut self, room: RoomId, marker: ReadMarker) {
        self.rooms.load_marker(room, marker);
    }
    /// Takes the user's own state from the store, which must hold every draft and status of this session. It notifies no connection.
    pub(super) fn load_own_state(&mut self, UserState { chosen_status, read_markers, drafts }: UserState) {
        self.presence.chosen_status = chosen_status;
        read_markers.into_iter().for_each(|(room, marker)| self.rooms.load_marker(room, marker));
        self.rooms.load_drafts(drafts);
    }
    /// Whether the session may passivate: every changed marker has been reported, and no offline timer is running.
    pub fn is_idle(&self, elapsed_ms: u64) -> bool {
        let settled = self.presence.connections > 0 || self.presence.status(elapsed_ms, self.offline_after_ms) == Status::Offline;
        settled && !self.rooms.is_dirty()
    }

    pub fn handle(&mut self, input: Input, elapsed_ms: u64, effects: &mut Vec<Effect>) {
        let before = input.room().filter(|_| cfg!(debug_assertions)).map(|room| (room, self.rooms.versions(room)));
        self.apply(input, elapsed_ms, effects);
        if let Some((room, before)) = before {
            let after = self.rooms.versions(room);
            debug_assert!(before.iter().zip(&after).all(|(old, new)| old <= new), "a marker or membership fell: {before:?} to {after:?}");
        }
    }

    fn apply(&mut self, input: Input, elapsed_ms: u64, effects: &mut Vec<Effect>) {
        self.recent_mentions.expire(elapsed_ms);
        match input {
            Input::Attached(attachment) => {
                self.connections.attach(attachment);
                self.update_presence(elapsed_ms, effects);
            }
            Input::Reattached(attachment) => {
                self.handle(Input::Attached(attachment), elapsed_ms, effects);
                let connection = attachment.connection;
                let mentions = self.recent_mentions.all().map(|mention| ServerEvent::Notify(mention.clone()));
                effects.extend(mentions.map(|event| Effect::Send { connection, event }));
            }
            Input::Detached(connection) => {
                self.connections.detach(connection);
                // Counts the closed connection even if the session was activated only to handle its closing.
                self.presence.connections = self.connections.count() + 1;
                self.update_presence(elapsed_ms, effects);
            }
            Input::Joined { room, role, seq } => self.handle_joined(room, role, seq, effects),
            Input::Left { room, seq } => self.handle_left(room, seq, effects),
            Input::Mentioned { room, seq, by }
                if by != self.user && self.rooms.mention(room, seq) && !self.recent_mentions.contains(room, seq) =>
            {
                let mention = Notify { room, seq, user: by };
                self.recent_mentions.record(mention.clone(), elapsed_ms);
                self.connections.broadcast(None, ServerEvent::Notify(mention), effects);
            }
            // A self-mention, or one that is already read or notified.
            Input::Mentioned { .. } => {}
            Input::Read { connection, id, room, seq, ordinal } => self.handle_read(connection, id, room, seq, ordinal, effects),
            Input::ResentMarker { room, marker } => self.handle_resent_marker(room, marker, effects),
            Input::MarkerBeyondHead { connection, id, room } => {
                let reason = if self.rooms.has(room) { beyond_head_error() } else { ErrorCode::NotFound.into() };
                effects.push(Effect::Send { connection, event: ServerEvent::Error(reason.into_event(id)) });
            }
            Input::Unread { connection, id, room, from } => self.handle_unread(connection, id, room, from, effects),
            Input::Draft { connection, id, room, text, precondition } => {
                self.handle_draft(connection, id, room, text, precondition, effects);
            }
            Input::Presence { connection, id, status } => {
                // A user cannot choose `Offline`, which only results from closing the last connection.
                let chosen = if status == Status::Offline { Status::Invisible } else { status };
                if std::mem::replace(&mut self.presence.chosen_status, chosen) != chosen {
                    effects.push(Effect::SaveStatus(chosen));
                }
                acknowledge(connection, id, effects);
                self.update_presence(elapsed_ms, effects);
            }
            Input::Tick => {
                let markers = self.rooms.take_dirty();
                if !markers.is_empty() {
                    effects.push(Effect::SaveMarkers(markers));
                }
                self.update_presence(elapsed_ms, effects);
            }
        }
    }

    fn update_presence(&mut self, elapsed_ms: u64, effects: &mut Vec<Effect>) {
        self.presence.set_connections(self.connections.count(), elapsed_ms);
        effects.push(Effect::PublishPresence(self.presence.status(elapsed_ms, self.offline_after_ms)));
    }

    /// Any change may be a return whose removal the session never heard of, even one that it has loaded already.
    fn handle_joined(&mut self, room: RoomId, role: Role, seq: u64, effects: &mut Vec<Effect>) {
        if self.rooms.join(room, role, seq) && self.entered.insert(room, seq) != Some(seq) {
            effects.push(Effect::SubscribeConnections { room, connections: self.connections.all() });
        }
        if self.held_receipts.remove(&room) {
            self.report_marker(room, effects);
        }
    }

    fn handle_left(&mut self, room: RoomId, seq: u64, effects: &mut Vec<Effect>) {
        if self.rooms.leave(room, seq) {
            self.entered.remove(&room);
            self.recent_mentions.forget_through(room, u64::MAX);
            effects.push(Effect::UnsubscribeConnections { room, connections: self.connections.all() });
        }
    }

    fn handle_read(&mut self, from: Option<ConnectionId>, id: u32, room: RoomId, seq: u64, ordinal: u64, effects: &mut Vec<Effect>) {
        // A marker from REST was authorised by the room's owner, and may arrive before the membership.
        if let Some(connection) = from.filter(|_| !self.rooms.has(room)) {
            return refuse(connection, id, ErrorCode::NotFound, effects);
        }
        let mut change = self.rooms.read(room, seq, ordinal);
        // A marker from REST is stored first, so a session that activates for it has loaded it without sending a receipt.
        change.has_advanced |= from.is_none() && seq > 0 && self.rooms.marker(room).seq == seq;
        effects.extend(change.draft_state.clone().map(|draft_state| Effect::SaveDraft { room, draft_state }));
        from.into_iter().for_each(|connection| acknowledge(connection, id, effects));
        self.publish_read(from, room, change, effects);
    }

    /// The user may not be a member: a new member's marker precedes the join, and a resent one may follow a removal.
    fn handle_resent_marker(&mut self, room: RoomId, ReadMarker { seq, ordinal, delivered }: ReadMarker, effects: &mut Vec<Effect>) {
        let change = self.rooms.raise(room, seq, ordinal);
        if seq > 0 && self.rooms.marker(room).seq == seq {
            // The session may have loaded this marker, although its connections or the room's owner have missed it.
            self.publish_read(None, room, ReadChange { has_advanced: true, ..change }, effects);
        } else if seq > 0 {
            self.report_marker(room, effects);
        }
        if self.rooms.deliver(room, delivered) {
            self.report_marker(room, effects);
        }
    }

    /// Has the marker stored. Only a member's is shown to the room.
    fn report_marker(&mut self, room: RoomId, effects: &mut Vec<Effect>) {
        let marker = self.rooms.marker(room);
        if self.rooms.has(room) {
            effects.push(Effect::Receipt { room, marker });
        } else {
            self.held_receipts.insert(room);
            effects.push(Effect::SaveMarker { room, marker });
        }
    }

    fn publish_read(&mut self, from: Option<ConnectionId>, room: RoomId, change: ReadChange, effects: &mut Vec<Effect>) {
        if !change.has_advanced && change.draft_state.is_none() {
            return;
        }
        if self.rooms.has(room) {
            self.broadcast_marker(from, room, effects);
        }
        if change.has_advanced {
            self.report_marker(room, effects);
        }
        if !change.mentions.is_empty() {
            effects.push(Effect::ForgetMentions { room, seqs: change.mentions });
        }
    }

    fn handle_unread(&mut self, connection: ConnectionId, id: u32, room: RoomId, from: Option<u64>, effects: &mut Vec<Effect>) {
        let Some(draft_state) = self.rooms.update_draft_state(room, |draft_state| draft_state.unread_from = from) else {
            return refuse(connection, id, ErrorCode::NotFound, effects);
        };
        effects.push(Effect::SaveDraft { room, draft_state });
        acknowledge(connection, id, effects);
        self.broadcast_marker(None, room, effects);
    }

    fn handle_draft(
        &mut self,
        connection: ConnectionId,
        id: u32,
        room: RoomId,
        text: String,
        precondition: Option<Precondition>,
        effects: &mut Vec<Effect>,
    ) {
        if !self.rooms.has(room) {
            return refuse(connection, id, ErrorCode::NotFound, effects);
        }
        if let Some(precondition) = precondition
            && let Some(current) = self.room(room).map(|entry| entry.draft)
            && !precondition.allows(&current, &text)
        {
            // The current draft comes first, because the connection may have missed its broadcast.
            effects.push(Effect::Send { connection, event: ServerEvent::Draft(Draft { room, text: current }) });
            effects.push(Effect::Send { connection, event: ServerEvent::Error(draft_changed_error().into_event(id)) });
            return;
        }
        if text.len() > limits::TEXT_BYTES_MAX {
            return refuse(connection, id, ErrorCode::TooLong, effects);
        }
        let draft_state = self.rooms.update_draft_state(room, |draft_state| draft_state.text.clone_from(&text));
        effects.extend(draft_state.map(|draft_state| Effect::SaveDraft { room, draft_state }));
        acknowledge(connection, id, effects);
        self.connections.broadcast(Some(connection), ServerEvent::Draft(Draft { room, text }), effects);
    }

    fn broadcast_marker(&mut self, except: Option<ConnectionId>, room: RoomId, effects: &mut Vec<Effect>) {
        let marker = self.rooms.marker(room);
        let unread_from = self.rooms.unread_from(room);
        let marker = ReadMark { user: self.user, seq: marker.seq, delivered: marker.delivered, ordinal: marker.ordinal, unread_from };
        self.recent_mentions.forget_through(room, marker.seq);
        self.connections.broadcast(except, ServerEvent::Read(Read { room, marks: vec![marker] }), effects);
    }
}

fn acknowledge(connection: ConnectionId, id: u32, effects: &mut Vec<Effect>) {
    let done = Done { id, room: None, seq: None, ordinal: None, at: None };
    effects.push(Effect::Send { connection, event: ServerEvent::Ok(done) });
}
fn refuse(connection: ConnectionId, id: u32, code: ErrorCode, effects: &mut Vec<Effect>) {
    effects.push(Effect::Send { connection, event: ServerEvent::Error(ErrorEvent::new(id, code)) });
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
