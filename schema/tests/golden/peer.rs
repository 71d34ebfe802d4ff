//! What nodes say to each other: in MessagePack alone, and to a node of the release before.

use schema::client::{Act, ClientEvent, Order, Read, Status};
use schema::peer::trace::{Followed, Noted, Parent, Step, Trace, Which, Whose};
use schema::peer::{Answer, AwakeRoom, Change, Forwarded, Known, Left, Mark, Outcome, OwnRoom, Personal, Question, RoomView, Told, Word};
use schema::rest::Landed;
use schema::server::{Done, Refusal, UserStatus};
use schema::{ConnectionId, ErrorCode, EventBody, Role, RoomKind, ServerEvent, SlotId};

use super::event::settings;
use super::sample::*;
use super::{files, samples};

const CONNECTION: ConnectionId = ConnectionId { lot: 3, generation: 2, index: 70_000 };

fn own_room() -> OwnRoom {
    let mark = Mark { seq: 12, ordinal: 9, delivered: 14 };
    OwnRoom { room: room(), role: Role::Moderator, since: 0, mark, unread_from: Some(3), mentions: vec![13], draft: "unsent".into() }
}

fn view() -> RoomView {
    let (kind, pair, settings) = (RoomKind::Direct, Some((ann(), bob())), settings());
    RoomView { kind, pair, settings, members: 2, head: 41, ordinal: 30, at: AT, removed: None, online: 0, encrypted_since: None }
}

fn awake() -> AwakeRoom {
    let events = vec![event(9, 8, EventBody::Pin { target: 7, on: true })];
    AwakeRoom { kind: RoomKind::Group, settings: settings(), members: vec![(ann(), Role::Owner, 1)], events }
}

fn known() -> Known {
    let left = Left { text: "unsent".into(), unread_from: Some(3) };
    let marks = vec![(room(), own_room().mark)];
    let told = Told { roles: vec![(room(), Role::Moderator, 4)], mentions: vec![(room(), vec![13])] };
    Known { personal: Personal { chosen: Status::Busy, marks, left: vec![(room(), left)] }, told: Some(told) }
}

fn parent() -> Parent {
    Parent { trace: room().0, span: 7 }
}

fn steps() -> Vec<Step> {
    let steps = samples!(Step {
        Received "received" => Step::Received {},
        Passed "passed" => Step::Passed { to: 3 },
        Taken "taken" => Step::Taken { from: 1 },
        Admitted "admitted" => Step::Admitted {},
        Appending "appending" => Step::Appending { events: 12 },
        Durable "durable" => Step::Durable {},
        Shown "shown" => Step::Shown { nodes: vec![1, 17] },
        Answered "answered" => Step::Answered { refused: None },
        Answered "answered_refused" => Step::Answered { refused: Some(ErrorCode::Busy) },
        Written "written" => Step::Written { lot: 1, connections: 9, waiting: 1, users: vec![ann(), bob()] },
        Read "read" => Step::Read { user: bob() },
    });
    steps.into_iter().map(|(_, step)| step).collect()
}

fn words() -> Vec<(&'static str, Word)> {
    let (room, user) = (room(), ann());
    let order = Order { id: 7, room, cmid: cmid(), after: 41, prev: Some(prev()) };
    let act = Act::Post { text: TEXT.into(), reply: Some(7), origin: None };
    let request = Forwarded { token: 9, user, order, act };
    let followed = Followed { cmid: cmid(), parent: Some(parent()) };
    let landed = Landed { room, cmid: cmid(), seq: 42, ordinal: 31, at: AT };
    let refused = Outcome::Refused(Refusal {
        message: "the room has more waiting than it may: resend later".into(),
        ..Refusal::new(7, ErrorCode::Busy)
    });
    let done = ServerEvent::Ok(Done { id: 7, room: None, seq: None, ordinal: None, at: None });
    let pin = event(9, 8, EventBody::Pin { target: 7, on: true });
    let read = ClientEvent::Read(Read { id: 7, room, seq: 41, ordinal: 30 });
    samples!(Word {
        Begin "begin" => Word::Begin { missed: false },
        Begin "begin_missed" => Word::Begin { missed: true },
        End "end" => Word::End {},
        Requests "requests" => Word::Requests { room, requests: vec![request.clone()], followed: Vec::new() },
        Requests "requests_followed" => Word::Requests { room, requests: vec![request], followed: vec![followed] },
        Answered "answered" => Word::Answered { outcomes: vec![(9, Outcome::Landed(landed)), (10, refused), (11, Outcome::Moved)] },
        Follow "follow" => Word::Follow { room, known: Some(41), ask: 0, view: None },
        Follow "follow_asked" => Word::Follow { room, known: Some(41), ask: 7, view: None },
        Follow "follow_viewed" => Word::Follow { room, known: Some(41), ask: 7, view: Some(view()) },
        Unfollow "unfollow" => Word::Unfollow { room },
        Following "following" => Word::Following { room, view: view(), ask: 0 },
        Following "following_asked" => Word::Following { room, view: view(), ask: 7 },
        Following "following_removed" => Word::Following { room, view: RoomView { removed: Some(7), ..view() }, ask: 7 },
        Following "following_counted" => Word::Following { room, view: RoomView { online: 2, ..view() }, ask: 7 },
        NoRoom "no_room" => Word::NoRoom { room },
        Shown "shown" => Word::Shown { room, events: vec![pin.clone()], followed: Vec::new() },
        Shown "shown_followed" => Word::Shown { room, events: vec![pin], followed: vec![followed] },
        Told "told" => Word::Told { room, event: ServerEvent::Draining {}, except: Some(CONNECTION) },
        Awake "awake" => Word::Awake { room, state: awake() },
        Typing "typing" => Word::Typing { room, user, on: true },
        Signal "signal" => Word::Signal { room, user, kind: "ring".into(), data: "{}".into(), connection: CONNECTION },
        Receipt "receipt" => Word::Receipt { room, user, seq: 41, delivered: 42 },
        Online "online" => Word::Online { room, count: 17 },
        Changed "changed_joined" => Word::Changed { user, room, seq: 42, change: Change::Joined { role: Role::Member } },
        Changed "changed_left" => Word::Changed { user, room, seq: 42, change: Change::Left },
        Changed "changed_mentioned" => Word::Changed { user, room, seq: 42, change: Change::Mentioned { by: bob() } },
        Said "said" => Word::Said { user, connection: CONNECTION, event: read, beyond: true },
        Marked "marked" => Word::Marked { user, room, seq: 41, ordinal: 30, again: false, delivered: 0 },
        Marked "marked_again" => Word::Marked { user, room, seq: 41, ordinal: 30, again: true, delivered: 0 },
        Marked "marked_delivered" => Word::Marked { user, room, seq: 0, ordinal: 0, again: true, delivered: 41 },
        Detached "detached" => Word::Detached { user, connection: CONNECTION },
        Watch "watch" => Word::Watch { users: vec![user, bob()] },
        Unwatch "unwatch" => Word::Unwatch { users: vec![user] },
        Seen "seen" => Word::Seen { user, status: Status::Busy, last_seen: Some(AT), rooms: vec![room] },
        Send "send" => Word::Send { connection: CONNECTION, event: done },
        Enter "enter" => Word::Enter { user, room: own_room(), connections: vec![CONNECTION] },
        Enter "enter_since" => Word::Enter { user, room: OwnRoom { since: 4, ..own_room() }, connections: vec![CONNECTION] },
        Exit "exit" => Word::Exit { user, room, connections: vec![CONNECTION] },
        Notice "notice" => Word::Notice { to: schema::peer::Audience::User(user), kind: "inbox".into(), data: "{}".into() },
        Revoked "revoked" => Word::Revoked { user, login: login() },
    })
}

fn questions() -> Vec<(&'static str, Question)> {
    let (room, user) = (room(), ann());
    samples!(Question {
        Tail "tail" => Question::Tail { room, after: 41, sure: false },
        Tail "tail_sure" => Question::Tail { room, after: 41, sure: true },
        View "view" => Question::View { room },
        Receipts "receipts" => Question::Receipts { room },
        HandOver "hand_over" => Question::HandOver { slot: SlotId(7) },
        Sessions "sessions" => Question::Sessions { slot: SlotId(7), grant: 70_000 },
        Memberships "memberships" => Question::Memberships { user, others: Vec::new() },
        Memberships "memberships_of_many" => Question::Memberships { user, others: vec![user] },
        Attach "attach" => Question::Attach { user, connection: CONNECTION, login: login(), again: false },
        Attach "attach_again" => Question::Attach { user, connection: CONNECTION, login: login(), again: true },
        Rooms "rooms" => Question::Rooms { user },
        RecentMemberships "recent_memberships" => Question::RecentMemberships { user },
        Presence "presence" => Question::Presence { user, rooms: vec![room], users: vec![bob()] },
        Trace "trace" => Question::Trace { message: Which::Id { cmid: cmid() } },
        Trace "trace_place" => Question::Trace { message: Which::Place { room, seq: 42 } },
        Traces "traces" => Question::Traces { max: 50 },
        Follow "follow_room" => Question::Follow { whose: Whose::Room(room), for_s: 600 },
        Follow "follow_user" => Question::Follow { whose: Whose::User(user), for_s: 600 },
        Rpc "rpc" => Question::Rpc {
            request: schema::peer::RoomRpc { room, user, from_client: true, service: "documents".into(), data: "{}".into() },
        },
        Figures "figures" => Question::Figures { names: vec!["hubbub_edge_connections".into()] },
    })
}

fn answers() -> Vec<(&'static str, Answer)> {
    let status = UserStatus { user: bob(), status: Status::Away, last_seen: None };
    let steps = steps().into_iter().zip(1..).map(|(step, n)| Noted { at_us: AT * 1000 + n, step }).collect();
    let trace = Trace { cmid: cmid(), room: room(), user: ann(), seq: Some(42), parent: Some(parent()), steps };
    samples!(Answer {
        Tail "tail" => Answer::Tail { events: vec![event(9, 8, EventBody::Erased)], more: true, head: None },
        Tail "tail_head" => Answer::Tail { events: Vec::new(), more: false, head: Some(9) },
        View "view" => Answer::View { view: view() },
        Receipts "receipts" => Answer::Receipts { receipts: vec![(ann(), 40, 41), (bob(), 0, 7)] },
        HandOver "hand_over" => Answer::HandOver { block: 12, heads: vec![(room(), 42)], watermark: None },
        HandOver "hand_over_watermark" => Answer::HandOver { block: 12, heads: Vec::new(), watermark: Some(9) },
        Sessions "sessions" => Answer::Sessions { sessions: vec![(ann(), known()), (bob(), Known { told: None, ..known() })], awaited_ms: None },
        Sessions "sessions_awaited" => Answer::Sessions { sessions: vec![], awaited_ms: Some(15_000) },
        Memberships "memberships" => Answer::Memberships { changes: vec![(room(), Some(Role::Owner), 1), (workspace(), None, 5)], served: None, others: Vec::new(), named: None },
        Memberships "memberships_served" => Answer::Memberships { changes: Vec::new(), served: Some(vec![1 << 63, 5]), others: Vec::new(), named: None },
        Memberships "memberships_named" => Answer::Memberships { changes: Vec::new(), served: None, others: Vec::new(), named: Some((5, vec![ann()])) },
        Memberships "memberships_of_many" => Answer::Memberships { changes: Vec::new(), served: None, others: vec![vec![(room(), None, 5)]], named: None },
        Rooms "rooms" => Answer::Rooms { rooms: vec![own_room()] },
        Rooms "rooms_since" => Answer::Rooms { rooms: vec![OwnRoom { since: 4, ..own_room() }] },
        Presence "presence" => Answer::Presence { users: vec![status] },
        Traces "traces" => Answer::Traces { traces: vec![trace.clone()] },
        Trace "trace" => Answer::Trace { trace: Some(trace) },
        Trace "trace_none" => Answer::Trace { trace: None },
        Follows "follows" => Answer::Follows,
        Rpc "rpc" => Answer::Rpc { data: "{}".into() },
        RpcFailed "rpc_failed" => Answer::RpcFailed { refusal: Refusal { message: "no".into(), ..Refusal::new(0, ErrorCode::Forbidden) } },
        Figures "figures" => Answer::Figures { figures: vec![("hubbub_edge_connections".into(), 17.0)], rooms: vec![(room(), 12)] },
        Elsewhere "elsewhere" => Answer::Elsewhere,
        Unavailable "unavailable" => Answer::Unavailable,
    })
}

macro_rules! are_those_of_the_files {
    ($kind:literal, $type:ty, $samples:expr) => {
        let samples = $samples;
        samples.iter().for_each(|(name, sample)| files::check_msgpack($kind, name, sample));
        files::all_read::<$type>($kind, &samples.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    };
}

#[test]
fn what_nodes_say_is_what_the_files_hold() {
    are_those_of_the_files!("peer_word", Word, words());
    are_those_of_the_files!("peer_question", Question, questions());
    are_those_of_the_files!("peer_answer", Answer, answers());
}
