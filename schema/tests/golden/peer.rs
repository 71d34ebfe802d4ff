//! Samples of peer messages. They use only MessagePack and must stay compatible with the previous release.

use schema::client::{ClientEvent, Read, RequestHeader, RoomCommand, Status};
use schema::error::ErrorEvent;
use schema::peer::trace::{Parent, Step, Trace, TraceQuery, TraceStep, TraceTarget, TracedMessage};
use schema::peer::{
    DraftState, FallbackRequest, FallbackResponse, Forwarded, JoinedRoom, MessageReceipts, Outcome, PeerMessage, PeerRequest, PeerResponse,
    Position, ReadMarker, ReceiptAdvance, ReceiptBatch, RoomJoin, RoomSnapshot, RoomUpdates, RoomView, SessionRoom, SessionSnapshot, Topic,
    TopicChange, UserChange, UserState,
};
use schema::rest::Committed;
use schema::server::{Done, UserStatus};
use schema::{ConnectionId, ErrorCode, EventBody, Role, RoomKind, ServerEvent, SlotId};

use super::event::{access, settings};
use super::sample::*;
use super::{files, samples};

const CONNECTION: ConnectionId = ConnectionId { worker: 3, generation: 2, index: 70_000 };

fn session_room() -> SessionRoom {
    let marker = ReadMarker { seq: 12, ordinal: 9, delivered: 14 };
    SessionRoom { room: room(), role: Role::Moderator, since: 0, marker, unread_from: Some(3), mentions: vec![13], draft: "unsent".into() }
}

fn view() -> RoomView {
    let (kind, pair, settings) = (RoomKind::Direct, Some((ann(), bob())), settings());
    RoomView { kind, pair, settings, members: 2, head: 41, ordinal: 30, at: AT, removed: None, online: 0, encrypted_since: None }
}

fn room_snapshot() -> RoomSnapshot {
    let events = vec![event(9, 8, EventBody::Pin { target: 7, on: true })];
    RoomSnapshot { kind: RoomKind::Group, settings: settings(), members: vec![(ann(), Role::Owner, 1)], events }
}

fn session_snapshot() -> SessionSnapshot {
    let draft = DraftState { text: "unsent".into(), unread_from: Some(3) };
    let read_markers = vec![(room(), session_room().marker)];
    let updates = RoomUpdates { roles: vec![(room(), Role::Moderator, 4)], mentions: vec![(room(), vec![13])] };
    SessionSnapshot {
        user_state: UserState { chosen_status: Status::Busy, read_markers, drafts: vec![(room(), draft)] },
        room_updates: Some(updates),
    }
}

fn parent() -> Parent {
    Parent { trace: room().0, span: 7 }
}

fn steps() -> Vec<Step> {
    let steps = samples!(Step {
        Received "received" => Step::Received {},
        Forwarded "passed" => Step::Forwarded { to: 3 },
        ReceivedByOwner "taken" => Step::ReceivedByOwner { from: 1 },
        Admitted "admitted" => Step::Admitted {},
        Appending "appending" => Step::Appending { events: 12 },
        Durable "durable" => Step::Durable {},
        Broadcast "shown" => Step::Broadcast { nodes: vec![1, 17] },
        Responded "answered" => Step::Responded { refused: None },
        Responded "answered_refused" => Step::Responded { refused: Some(ErrorCode::Busy) },
        Written "written" => Step::Written { worker: 1, connections: 9, waiting: 1, users: vec![ann(), bob()] },
        Read "read" => Step::Read { user: bob() },
    });
    steps.into_iter().map(|(_, step)| step).collect()
}

fn messages() -> Vec<(&'static str, PeerMessage)> {
    let (room, user) = (room(), ann());
    let header = RequestHeader { id: 7, room, cmid: cmid(), after: 41, prev: Some(prev()) };
    let command = RoomCommand::Post { text: TEXT.into(), reply: Some(7), origin: None };
    let request = Forwarded { token: 9, user, header, command };
    let traced = TracedMessage { cmid: cmid(), parent: Some(parent()) };
    let committed = Committed { room, cmid: cmid(), seq: 42, ordinal: 31, at: AT };
    let refused = Outcome::Refused(ErrorEvent {
        message: "the room has more waiting than it may: resend later".into(),
        ..ErrorEvent::new(7, ErrorCode::Busy)
    });
    let done = ServerEvent::Ok(Done { id: 7, room: None, seq: None, ordinal: None, at: None });
    let pin = event(9, 8, EventBody::Pin { target: 7, on: true });
    let read = ClientEvent::Read(Read { id: 7, room, seq: 41, ordinal: 30 });
    let template = request.clone();
    let forwarded = |command| PeerMessage::Requests { room, requests: vec![Forwarded { command, ..template.clone() }], traced: Vec::new() };
    let set_access = Forwarded { command: RoomCommand::SetAccess(access()), ..request.clone() };
    let receipts = || vec![ReceiptAdvance { user: bob(), from: (7, 9), to: (41, 42) }];
    let covered = vec![MessageReceipts { seq: 40, author: user, read: 120, delivered: 300 }];
    samples!(PeerMessage {
        Requests "requests_import_edit" => forwarded(RoomCommand::ImportEdit { target: 3, text: "repaired".into(), as_of: 41 }),
        Requests "requests_import_reaction" => forwarded(RoomCommand::ImportReaction { target: 3, emoji: "👍".into(), on: true }),
        Requests "requests_edit_custom" => forwarded(RoomCommand::EditCustom { target: 3, custom: schema::wire::from_json(br#"{"offer":"accepted"}"#).unwrap() }),
        Requests "requests_update_settings" => forwarded(RoomCommand::UpdateSettings(schema::wire::from_json(br#"{"name":"Sold","archived":true}"#).unwrap())),
        Begin "begin" => PeerMessage::Begin { missed: false },
        Begin "begin_missed" => PeerMessage::Begin { missed: true },
        End "end" => PeerMessage::End {},
        Requests "requests" => PeerMessage::Requests { room, requests: vec![request.clone()], traced: Vec::new() },
        Requests "requests_followed" => PeerMessage::Requests { room, requests: vec![request], traced: vec![traced] },
        Outcomes "answered" => PeerMessage::Outcomes { outcomes: vec![(9, Outcome::Committed(committed)), (10, refused), (11, Outcome::Moved)] },
        Subscribe "follow" => PeerMessage::Subscribe { room, known: Some(41), request_id: 0, view: None },
        Subscribe "follow_asked" => PeerMessage::Subscribe { room, known: Some(41), request_id: 7, view: None },
        Subscribe "follow_viewed" => PeerMessage::Subscribe { room, known: Some(41), request_id: 7, view: Some(view()) },
        Unsubscribe "unfollow" => PeerMessage::Unsubscribe { room },
        Subscribed "following" => PeerMessage::Subscribed { room, view: view(), request_id: 0 },
        Subscribed "following_asked" => PeerMessage::Subscribed { room, view: view(), request_id: 7 },
        Subscribed "following_removed" => PeerMessage::Subscribed { room, view: RoomView { removed: Some(7), ..view() }, request_id: 7 },
        Subscribed "following_counted" => PeerMessage::Subscribed { room, view: RoomView { online: 2, ..view() }, request_id: 7 },
        NoRoom "no_room" => PeerMessage::NoRoom { room },
        Events "shown" => PeerMessage::Events { room, events: vec![pin.clone()], followed: Vec::new() },
        Events "shown_followed" => PeerMessage::Events { room, events: vec![pin], followed: vec![traced] },
        Ephemeral "told" => PeerMessage::Ephemeral { room, event: ServerEvent::Draining {}, except: Some(CONNECTION) },
        RoomHandover "awake" => PeerMessage::RoomHandover { room, state: room_snapshot() },
        Typing "typing" => PeerMessage::Typing { room, user, on: true },
        Signal "signal" => PeerMessage::Signal { room, user, kind: "ring".into(), data: "{}".into(), connection: CONNECTION },
        Receipt "receipt" => PeerMessage::Receipt { room, user, seq: 41, delivered: 42 },
        Online "online" => PeerMessage::Online { room, count: 17 },
        Changed "changed_joined" => PeerMessage::Changed { user, room, seq: 42, change: UserChange::Joined { role: Role::Member } },
        Changed "changed_left" => PeerMessage::Changed { user, room, seq: 42, change: UserChange::Left },
        Changed "changed_mentioned" => PeerMessage::Changed { user, room, seq: 42, change: UserChange::Mentioned { by: bob() } },
        ClientEvent "said" => PeerMessage::ClientEvent { user, connection: CONNECTION, event: read, is_beyond_head: true },
        ReadMarker "marked" => PeerMessage::ReadMarker { user, room, seq: 41, ordinal: 30, is_resend: false, delivered: 0 },
        ReadMarker "marked_again" => PeerMessage::ReadMarker { user, room, seq: 41, ordinal: 30, is_resend: true, delivered: 0 },
        ReadMarker "marked_delivered" => PeerMessage::ReadMarker { user, room, seq: 0, ordinal: 0, is_resend: true, delivered: 41 },
        Detached "detached" => PeerMessage::Detached { user, connection: CONNECTION },
        Watch "watch" => PeerMessage::Watch { users: vec![user, bob()] },
        Unwatch "unwatch" => PeerMessage::Unwatch { users: vec![user] },
        Presence "seen" => PeerMessage::Presence { user, status: Status::Busy, last_seen: Some(AT), rooms: vec![room] },
        Send "send" => PeerMessage::Send { connection: CONNECTION, event: done },
        SubscribeConnections "enter" => PeerMessage::SubscribeConnections { user, room: session_room(), connections: vec![CONNECTION] },
        SubscribeConnections "enter_since" => PeerMessage::SubscribeConnections { user, room: SessionRoom { since: 4, ..session_room() }, connections: vec![CONNECTION] },
        UnsubscribeConnections "exit" => PeerMessage::UnsubscribeConnections { user, room, connections: vec![CONNECTION] },
        Notice "notice" => PeerMessage::Notice { to: schema::peer::Audience::User(user), kind: "inbox".into(), data: "{}".into() },
        Revoked "revoked" => PeerMessage::Revoked { user, login: login() },
        Requests "requests_set_access" => PeerMessage::Requests { room, requests: vec![set_access], traced: Vec::new() },
        Receipts "receipts" => PeerMessage::Receipts {
            room, batch: ReceiptBatch { receipts: receipts(), messages: Some(covered), is_large: true },
        },
        Receipts "receipts_for_all" => PeerMessage::Receipts {
            room, batch: ReceiptBatch { receipts: receipts(), messages: None, is_large: false },
        },
        Viewers "viewers" => PeerMessage::Viewers { room, count: 15_000 },
        ReadCounts "read_counts" => PeerMessage::ReadCounts { room, user, connection: CONNECTION },
        EndViewing "end_viewing" => PeerMessage::EndViewing { user, scope: workspace() },
        Batch "batch" => PeerMessage::Batch { messages: vec![PeerMessage::Unsubscribe { room }, PeerMessage::Online { room, count: 3 }] },
        MuteCounts "mute_counts.4" => PeerMessage::MuteCounts { rooms: vec![room], members: vec![schema::peer::UserFilter::EVERYONE] },
        UnmuteCounts "unmute_counts" => PeerMessage::UnmuteCounts { room },
        Received "received" => PeerMessage::Received { process: 77, through: 512 },
        Renew "renew" => PeerMessage::Renew { topics: topics() },
    })
}

fn requests() -> Vec<(&'static str, PeerRequest)> {
    let (room, user) = (room(), ann());
    let join = RoomJoin { room, subscribe: true, unmute: true, after: Some(40), read_ordinal: None };
    let fallback = |request| PeerRequest::Fallback { stream: "3-a".into(), request };
    samples!(PeerRequest {
        Tail "tail" => PeerRequest::Tail { room, after: 41, must_confirm: false },
        TailExcerpt "tail_excerpt" => PeerRequest::TailExcerpt { room, after: 41, must_confirm: true, messages: (50, 60) },
        Tail "tail_sure" => PeerRequest::Tail { room, after: 41, must_confirm: true },
        View "view" => PeerRequest::View { room },
        Receipts "receipts" => PeerRequest::Receipts { room },
        HandOver "hand_over" => PeerRequest::HandOver { slot: SlotId(7) },
        Sessions "sessions" => PeerRequest::Sessions { slot: SlotId(7), grant: 70_000 },
        Memberships "memberships" => PeerRequest::Memberships { user, others: Vec::new() },
        Memberships "memberships_of_many" => PeerRequest::Memberships { user, others: vec![user] },
        Attach "attach" => PeerRequest::Attach { user, connection: CONNECTION, login: login(), is_reattach: false },
        Attach "attach_again" => PeerRequest::Attach { user, connection: CONNECTION, login: login(), is_reattach: true },
        Rooms "rooms" => PeerRequest::Rooms { user },
        RoomsAfter "rooms_after" => PeerRequest::RoomsAfter { user, after: room },
        RoomsAmong "rooms_among" => PeerRequest::RoomsAmong { user, rooms: vec![room] },
        Activity "activity" => PeerRequest::Activity { rooms: vec![room] },
        RecentMemberships "recent_memberships" => PeerRequest::RecentMemberships { user },
        Presence "presence" => PeerRequest::Presence { user, rooms: vec![room], users: vec![bob()] },
        Trace "trace" => PeerRequest::Trace { message: TraceQuery::Id { cmid: cmid() } },
        Trace "trace_place" => PeerRequest::Trace { message: TraceQuery::Place { room, seq: 42 } },
        Traces "traces" => PeerRequest::Traces { max: 50 },
        StartTracing "follow_room" => PeerRequest::StartTracing { target: TraceTarget::Room(room), duration_s: 600 },
        StartTracing "follow_user" => PeerRequest::StartTracing { target: TraceTarget::User(user), duration_s: 600 },
        Rpc "rpc" => PeerRequest::Rpc {
            request: schema::peer::RoomRpc { room, user, from_client: true, service: "documents".into(), data: "{}".into() },
        },
        NodeReport "node_report" => PeerRequest::NodeReport {},
        Metrics "figures" => PeerRequest::Metrics { names: vec!["hubbub_edge_connections".into()] },
        Fallback "fallback_send" => fallback(FallbackRequest::Send { seq: 1, lines: "{}\n".into() }),
        Fallback "fallback_wait" => fallback(FallbackRequest::Wait { seq: 1 }),
        Fallback "fallback_poll" => fallback(FallbackRequest::Poll { seq: 1 }),
        Fallback "fallback_close" => fallback(FallbackRequest::Close {}),
        Join "join" => PeerRequest::Join { rooms: vec![join] },
        ConfirmChanges "confirm_changes" => PeerRequest::ConfirmChanges { changes: vec![(ann(), room, 5)], slots: vec![SlotId(7)] },
    })
}

fn responses() -> Vec<(&'static str, PeerResponse)> {
    let status = UserStatus { user: bob(), status: Status::Away, last_seen: None };
    let steps = steps().into_iter().zip(1..).map(|(step, n)| TraceStep { at_us: AT * 1000 + n, step }).collect();
    let trace = Trace { cmid: cmid(), room: room(), user: ann(), seq: Some(42), parent: Some(parent()), steps };
    let tail = vec![event(41, 30, EventBody::Erased)];
    let joined = JoinedRoom { head: 41, online: 2, tail, view: Some(Box::new(view())), last_mention: None };
    let fallback = |response| PeerResponse::Fallback { response };
    samples!(PeerResponse {
        Tail "tail" => PeerResponse::Tail { events: vec![event(9, 8, EventBody::Erased)], more: true, head: None },
        Tail "tail_head" => PeerResponse::Tail { events: Vec::new(), more: false, head: Some(9) },
        View "view" => PeerResponse::View { view: view() },
        Receipts "receipts" => PeerResponse::Receipts { receipts: vec![(ann(), 40, 41), (bob(), 0, 7)] },
        HandOver "hand_over" => PeerResponse::HandOver { block: 12, heads: vec![(room(), 42)], watermark: None },
        HandOver "hand_over_watermark" => PeerResponse::HandOver { block: 12, heads: Vec::new(), watermark: Some(9) },
        Sessions "sessions" => PeerResponse::Sessions { sessions: vec![(ann(), session_snapshot()), (bob(), SessionSnapshot { room_updates: None, ..session_snapshot() })], awaited_ms: None },
        Sessions "sessions_awaited" => PeerResponse::Sessions { sessions: vec![], awaited_ms: Some(15_000) },
        Memberships "memberships" => PeerResponse::Memberships { changes: vec![(room(), Some(Role::Owner), 1), (workspace(), None, 5)], served: None, others: Vec::new(), changed_users: None },
        Memberships "memberships_served" => PeerResponse::Memberships { changes: Vec::new(), served: Some(vec![1 << 63, 5]), others: Vec::new(), changed_users: None },
        Memberships "memberships_named" => PeerResponse::Memberships { changes: Vec::new(), served: None, others: Vec::new(), changed_users: Some((5, vec![ann()])) },
        Memberships "memberships_of_many" => PeerResponse::Memberships { changes: Vec::new(), served: None, others: vec![vec![(room(), None, 5)]], changed_users: None },
        Activity "activity" => PeerResponse::Activity { rooms: vec![Some((41, 30, 1_700_000_000_000)), None] },
        RoomsPart "rooms_part" => PeerResponse::RoomsPart { rooms: vec![session_room()] },
        Rooms "rooms" => PeerResponse::Rooms { rooms: vec![session_room()] },
        Rooms "rooms_since" => PeerResponse::Rooms { rooms: vec![SessionRoom { since: 4, ..session_room() }] },
        Presence "presence" => PeerResponse::Presence { users: vec![status] },
        Traces "traces" => PeerResponse::Traces { traces: vec![trace.clone()] },
        Trace "trace" => PeerResponse::Trace { trace: Some(trace) },
        Trace "trace_none" => PeerResponse::Trace { trace: None },
        TracingStarted "follows" => PeerResponse::TracingStarted,
        Rpc "rpc" => PeerResponse::Rpc { data: "{}".into() },
        RpcFailed "rpc_failed" => PeerResponse::RpcFailed { refusal: ErrorEvent { message: "no".into(), ..ErrorEvent::new(0, ErrorCode::Forbidden) } },
        NodeReport "node_report" => PeerResponse::NodeReport { json: "{}".into() },
        Metrics "figures" => PeerResponse::Metrics { metrics: vec![("hubbub_edge_connections".into(), 17.0)], rooms: vec![(room(), 12)] },
        NotOwner "elsewhere" => PeerResponse::NotOwner,
        Unavailable "unavailable" => PeerResponse::Unavailable,
        Fallback "fallback_done" => fallback(FallbackResponse::Done {}),
        Fallback "fallback_piece" => fallback(FallbackResponse::Piece { text: "data: {}".into() }),
        Fallback "fallback_busy" => fallback(FallbackResponse::Busy {}),
        Fallback "fallback_out_of_sequence" => fallback(FallbackResponse::OutOfSequence {}),
        Fallback "fallback_gone" => fallback(FallbackResponse::Gone {}),
        Join "join" => PeerResponse::Join { rooms: vec![Some(joined), None] },
        ConfirmChanges "confirm_changes" => PeerResponse::ConfirmChanges {},
    })
}

fn topics() -> Vec<Topic> {
    let of_rooms = [Topic::Room, Topic::Online, Topic::Viewers].map(|topic| topic(room()));
    let of_users = [Topic::Status(ann()), Topic::Session(ann()), Topic::Connection(CONNECTION), Topic::Detached(ann(), CONNECTION)];
    [Topic::Everything, Topic::Counts].into_iter().chain(of_rooms).chain(of_users).collect()
}

#[test]
fn position_matches_its_golden_file() {
    let changes = vec![(TopicChange::Request(Topic::Room(room())), 510), (TopicChange::Update(Topic::Status(ann())), 512)];
    files::check_msgpack("peer_position", "position", &Position { process: 77, sent: 512, outage_ms: 40, changes });
}

macro_rules! assert_matches_golden_files {
    ($kind:literal, $type:ty, $samples:expr) => {
        let samples = $samples;
        samples.iter().for_each(|(name, sample)| files::check_msgpack($kind, name, sample));
        files::check_all_decode::<$type>($kind, &samples.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    };
}

#[test]
fn peer_messages_match_the_golden_files() {
    assert_matches_golden_files!("peer_word", PeerMessage, messages());
    assert_matches_golden_files!("peer_question", PeerRequest, requests());
    assert_matches_golden_files!("peer_answer", PeerResponse, responses());
}
