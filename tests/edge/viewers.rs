//! Viewers on an I/O worker: anonymous connections, their limits, and the end of subscriptions.

use actors::worker_queue::{EncodedEvent, Lease, ViewerCommand, WorkerCommand};
use hubbub_config::limits::Limits;
use hubbub_edge::{ViewerEvent, WorkerEvent};
use schema::access::ViewerPolicy;
use schema::server::{Behind, Signal};
use schema::snapshot::ReactionTotals;
use schema::viewer::{ALL_VIEWERS, FLOATING_REACTIONS, Subscribed, SubscriptionStart, UnsubscribeReason, Unsubscribed};
use schema::wire::Format;
use schema::{CloseCode, ConnectionId, ErrorCode, Event, EventBody, RoomId, ServerEvent, UserId};
use serde_json::json;

use crate::edge::heartbeats::expect_heartbeat;
use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, Received};

/// Grants the next `subscribe` request, for room 1.
fn grant(edge: &TestEdge, has_token: bool) {
    grant_lease(edge, has_token.then(Lease::default));
}

pub(super) fn grant_lease(edge: &TestEdge, lease: Option<Lease>) -> ConnectionId {
    let event = std::iter::repeat_with(|| edge.next_worker_event()).find(|event| !matches!(event, WorkerEvent::Closed { .. }));
    let Some(WorkerEvent::Viewer(ViewerEvent::Subscribe { connection, request, .. })) = event else { panic!("no request") };
    let subscribed = EncodedEvent::new(ServerEvent::Subscribed(Box::new(Subscribed {
        room: room(1),
        installation: Default::default(),
        heartbeat_ms: 30_000,
        settings: Default::default(),
        access: Default::default(),
        viewers: 0,
        head: 0,
        ordinal: 0,
        start: SubscriptionStart::Recent,
        from: 1,
        events: Vec::new(),
        marks: Vec::new(),
        authors: Vec::new(),
    })));
    edge.send_command(WorkerCommand::Viewer(ViewerCommand::Start { connection, id: request.id, lease, subscribed }));
    connection
}

fn subscribe(edge: &TestEdge, mut client: Client, has_token: bool) -> Client {
    client.send_text(&json!({ "subscribe": { "id": 7, "room": room(1) } }).to_string());
    grant(edge, has_token);
    assert!(matches!(client.event(), ServerEvent::Ok(done) if done.id == 7));
    assert!(matches!(client.event(), ServerEvent::Subscribed(_)));
    client
}

pub(super) fn anonymous(edge: &TestEdge, has_token: bool) -> Client {
    subscribe(edge, Client::connect(edge.address, Format::Json), has_token)
}

fn refusal(client: &mut Client, request: serde_json::Value) -> ErrorCode {
    client.send_text(&request.to_string());
    match client.event() {
        ServerEvent::Error(refusal) => refusal.code,
        other => panic!("expected an error, got {other:?}"),
    }
}

/// The seqs that have arrived, and the reason if the subscription has ended. The caller must know that the worker has written them.
fn received(client: &mut Client) -> (Vec<u64>, Option<UnsubscribeReason>) {
    client.send_text(r#"{"ping":{"id":1}}"#);
    let (mut seqs, mut ended) = (Vec::new(), None);
    loop {
        match client.event() {
            ServerEvent::Event(event) => seqs.push(event.seq),
            ServerEvent::Unsubscribed(Unsubscribed { reason, .. }) => ended = Some(reason),
            ServerEvent::Pong(_) => return (seqs, ended),
            other => panic!("unexpected {other:?}"),
        }
    }
}

#[test]
fn each_viewer_stays_until_the_policy_or_a_ban_excludes_it_and_gets_no_signals() {
    let edge = TestEdge::new();
    let [banned, signed_in] = [1, 2].map(|n| subscribe(&edge, edge.member(user(n), &[]).0, false));
    let mut viewers = [anonymous(&edge, false), banned, signed_in, anonymous(&edge, true)];
    let mut member = subscribe(&edge, edge.member(user(3), &[room(1)]).0, false);
    let restrict = |policy| ViewerCommand::Restrict { room: room(1), policy };
    let ban = ViewerCommand::Ban { room: room(1), user: user(1) };
    let signal = ServerEvent::Signal(Signal { room: room(1), user: user(3), kind: "members".into(), data: String::new() });
    edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: EncodedEvent::new(signal.clone()), except: None });
    for (seq, command) in (1..).zip([restrict(ViewerPolicy::SignedIn), ban, restrict(ViewerPolicy::Token), restrict(ViewerPolicy::Closed)])
    {
        edge.broadcast(room(1), vec![message(room(1), seq, "text")]);
        edge.send_command(WorkerCommand::Viewer(command));
    }
    edge.broadcast(room(1), vec![message(room(1), 5, "for members")]);
    assert_eq!(member.event(), signal);
    let members_frames: Vec<ServerEvent> = (0..6).map(|_| member.event()).collect();
    let seqs = members_frames.iter().filter_map(|frame| if let ServerEvent::Event(event) = frame { Some(event.seq) } else { None });
    assert!(seqs.eq(1..=5), "a member who also views gets each event once: {members_frames:?}");
    let (closed, banned) = (Some(UnsubscribeReason::Closed), Some(UnsubscribeReason::Banned));
    let expected = [(vec![1], closed), (vec![1, 2], banned), (vec![1, 2, 3], closed), (vec![1, 2, 3, 4], closed)];
    assert_eq!(viewers.each_mut().map(received), expected);
}

#[test]
fn viewers_get_only_the_backends_signals_and_floating_reactions_unless_excluded() {
    let edge = TestEdge::new();
    let mut viewer = anonymous(&edge, false);
    let [mut member, mut showing] = [1, 2].map(|n| edge.member(user(n), &[room(1)]).0);
    showing.send_text(&json!({ "show": { "rooms": [room(1)] } }).to_string());
    edge.next_client_event();
    let signals = [
        (UserId::SYSTEM, "app.score", None),
        (UserId::SYSTEM, FLOATING_REACTIONS, None),
        (UserId::SYSTEM, "app.score", Some(ALL_VIEWERS)),
        (UserId::SYSTEM, FLOATING_REACTIONS, Some(ALL_VIEWERS)),
        (UserId::SYSTEM, "call", None),
        (user(3), "app.score", None),
        (UserId::SYSTEM, "app.end", None),
    ];
    for (index, (user, kind, except)) in signals.into_iter().enumerate() {
        let signal = ServerEvent::Signal(Signal { room: room(1), user, kind: kind.into(), data: index.to_string() });
        edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: EncodedEvent::new(signal), except });
    }
    for (client, expected) in [(&mut viewer, "016"), (&mut member, "02456"), (&mut showing, "0123456")] {
        let mut indexes = String::new();
        while !indexes.ends_with('6') {
            let ServerEvent::Signal(signal) = client.event() else { panic!("expected a signal") };
            indexes += &signal.data;
        }
        assert_eq!(indexes, expected);
    }
}

#[test]
fn the_close_of_an_anonymous_connection_is_reported() {
    let edge = TestEdge::new();
    drop(anonymous(&edge, true));
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Closed { user: None, .. }));
}

#[test]
fn anonymous_connection_only_reads_the_rooms_it_views_within_its_address_limits() {
    let edge = TestEdge::with(Limits { anonymous_per_address_max: 2, anonymous_requests_per_minute: 1, ..Limits::default() });
    let [mut first, mut second] = [(); 2].map(|()| anonymous(&edge, false));
    let history = |n| json!({ "history": { "id": 1, "room": room(n) } });
    assert_eq!(refusal(&mut first, history(2)), ErrorCode::NotFound);
    assert_eq!(
        refusal(&mut first, json!({ "post": { "id": 1, "room": room(1), "cmid": room(1), "text": "hi" } })),
        ErrorCode::Unauthenticated
    );
    first.send_text(&history(1).to_string());
    assert!(matches!(edge.next_worker_event(), WorkerEvent::Viewer(ViewerEvent::Read { .. })));
    assert_eq!(refusal(&mut second, history(1)), ErrorCode::RateLimited);

    let mut third = Client::connect(edge.address, Format::Json);
    assert_eq!(refusal(&mut third, json!({ "subscribe": { "id": 1, "room": room(1) } })), ErrorCode::TooManyConnections);
    assert_eq!(third.close_code(), CloseCode::Busy.number());
    second.send_text(&json!({ "unsubscribe": { "id": 2, "room": room(1) } }).to_string());
    assert!(matches!(second.event(), ServerEvent::Ok(done) if done.id == 2));
    assert_eq!(refusal(&mut second, history(1)), ErrorCode::NotFound);
    second.write(&crate::support::ws_client::frame(0x88, &1000u16.to_be_bytes()));
    second.close_code();
    anonymous(&edge, false);
}

#[test]
fn viewer_that_is_behind_skips_ahead_by_subscribing_again() {
    let edge = TestEdge::new();
    let mut viewer = anonymous(&edge, false);
    edge.broadcast(room(1), vec![message(room(1), 1, "one")]);
    assert!(matches!(viewer.event(), ServerEvent::Event(_)));
    edge.broadcast(room(1), vec![message(room(1), 900, "after a gap")]);
    assert!(matches!(viewer.event(), ServerEvent::Behind(behind) if behind.head == 900));
    let mut viewer = subscribe(&edge, viewer, false);
    edge.broadcast(room(1), vec![message(room(1), 901, "live again")]);
    assert!(matches!(viewer.event(), ServerEvent::Event(event) if event.seq == 901));
}

#[test]
fn stalled_room_is_reported_to_members_and_viewers_without_pausing_its_events() {
    let edge = TestEdge::new();
    let mut clients = [anonymous(&edge, false), edge.member(user(1), &[room(1)]).0];
    let behind = ServerEvent::Behind(Behind { room: room(1), head: 0 });
    edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: EncodedEvent::new(behind.clone()), except: None });
    for client in &mut clients {
        assert_eq!(client.event(), behind);
    }
    edge.broadcast(room(1), vec![message(room(1), 1, "served again")]);
    for client in &mut clients {
        assert!(matches!(client.event(), ServerEvent::Event(event) if event.seq == 1));
    }
}

#[test]
fn an_address_cannot_open_anonymous_connections_without_limit() {
    let edge = TestEdge::with(Limits { anonymous_per_address_max: 1, anonymous_requests_per_minute: 1, ..Limits::default() });
    for _ in 0..4 {
        let mut client = anonymous(&edge, false);
        client.write(&crate::support::ws_client::frame(0x88, &1000u16.to_be_bytes()));
        client.close_code();
    }
    let mut fifth = Client::connect(edge.address, Format::Json);
    assert_eq!(refusal(&mut fifth, json!({ "subscribe": { "id": 1, "room": room(1) } })), ErrorCode::RateLimited);
}

#[test]
fn an_anonymous_viewer_of_level_5_gets_a_heartbeat_at_once_and_may_answer() {
    let edge = TestEdge::with(Limits { heartbeat_ms: 600_000, ..Limits::default() });
    for level in [4, 5] {
        let mut viewer = subscribe(&edge, Client::connect_at(edge.address, &format!("/v1/ws?level={level}"), Format::Json), false);
        if level == 5 {
            expect_heartbeat(&mut viewer);
            viewer.send_text(r#"{"heartbeat":{}}"#);
        }
        viewer.send_text(r#"{"ping":{"id":1}}"#);
        assert!(matches!(viewer.event(), ServerEvent::Pong(_)));
    }
}

#[test]
fn subscribe_reports_the_connections_user_and_level() {
    let edge = TestEdge::new();
    let mut clients = [4, 5].map(|level| (level, edge.member_at(&format!("/v1/ws?level={level}"), Format::Json, user(1), &[]).0));
    for (expected_level, client) in &mut clients {
        client.send_text(&json!({ "subscribe": { "id": 7, "room": room(1) } }).to_string());
        let WorkerEvent::Viewer(ViewerEvent::Subscribe { user: viewer, level, .. }) = edge.next_worker_event() else {
            panic!("no request")
        };
        assert_eq!((viewer, level), (Some(user(1)), *expected_level));
    }
}

#[test]
fn each_connection_gets_reactions_as_events_or_as_totals_by_its_level_and_role() {
    let edge = TestEdge::new();
    let connect = |level: u8, n: u8, rooms: &[RoomId]| edge.member_at(&format!("/v1/ws?level={level}"), Format::Json, user(n), rooms);
    let mut clients = [
        subscribe(&edge, connect(4, 1, &[]).0, false),
        subscribe(&edge, connect(5, 2, &[]).0, false),
        connect(5, 3, &[room(1)]).0,
        subscribe(&edge, connect(5, 4, &[room(1)]).0, false),
    ];

    let body = EventBody::React { target: 1, emoji: "👍".into(), on: true };
    let like = Event { room: room(1), seq: 2, ordinal: 1, at: 2, user: user(9), cmid: Default::default(), body };
    let totals = ServerEvent::ReactionTotals(ReactionTotals { room: room(1), from: 2, to: 2, totals: Vec::new() });
    edge.broadcast(room(1), vec![message(room(1), 1, "goal"), EncodedEvent::new(ServerEvent::Event(like))]);
    edge.broadcast(room(1), vec![EncodedEvent::new(totals), message(room(1), 3, "last")]);
    let read = |client: &mut Client| {
        let mut frames = Vec::new();
        while frames.last() != Some(&json!(3)) {
            let Received::Text(bytes) = client.next() else { panic!("expected a text frame") };
            let frame: serde_json::Value = serde_json::from_slice(&bytes).unwrap();
            frames.push(if frame["reaction_totals"]["to"] == 2 { json!("totals") } else { frame["event"]["seq"].clone() });
        }
        serde_json::Value::from(frames)
    };
    let expected = [json!([1, 2, 3]), json!([1, "totals", 3]), json!([1, 2, 3]), json!([1, 2, "totals", 3])];
    assert_eq!(clients.each_mut().map(read), expected);
}
