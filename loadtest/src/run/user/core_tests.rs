//! Tests of a virtual user's core: the frames, counts and violations that result from incoming frames.

use schema::client::{RequestHeader, RoomCommand};
use schema::error::ErrorEvent;
use schema::event::{Event, EventBody, Member, RoomSettings};
use schema::server::{Done, Gap, History, Ready, Reconnect};
use schema::{ErrorCode, Role, RoomKind, ServerEvent};

use super::*;
use crate::client::request;
use crate::fixtures::{self, message_body, room};
use crate::report::ViolationKind;

/// User 3 in room 0, with the worker's shared accounting.
struct Fixture {
    core: Core,
    accounting: Accounting,
    now_us: u64,
    /// The room's events on the node. Seq 1 existed before the run.
    log: Vec<Event>,
}

impl Fixture {
    fn new() -> Self {
        let core = Core::new(3, UserId::from_bytes([3; 16]), DeviceId::from_bytes([4; 16]), Format::Json, &[(0, room())], false);
        let members = vec![Member { user: UserId::from_bytes([3; 16]), role: Role::Owner }];
        let body = EventBody::Created { kind: RoomKind::Group, settings: RoomSettings::default(), members };
        let created = Event { room: room(), seq: 1, ordinal: 0, at: 1, user: UserId::default(), cmid: Cmid::default(), body };
        let mut fixture = Self { core, accounting: Accounting::new(&[(room(), 1)], 10_000), now_us: 1_000_000, log: vec![created] };
        fixture.connect();
        fixture
    }

    fn receive(&mut self, event: ServerEvent) -> Vec<ClientEvent> {
        let mut fx = Effects::default();
        self.core.on_frame(self.now_us, &Format::Json.encode(&event), &mut self.accounting, &mut fx);
        fx.send
    }

    /// Sends `hello` and receives `ready`. Returns the resume positions and the requests sent afterwards.
    fn connect(&mut self) -> (Vec<Resume>, Vec<ClientEvent>) {
        let (mut fx, now_us) = (Effects::default(), self.now_us);
        self.core.hello("token".into(), Timing { intended_us: now_us, actual_us: now_us }, &mut fx);
        let ClientEvent::Hello(hello) = &fx.send[0] else { panic!("no hello") };
        let resume = hello.resume.clone();
        let sent = self.receive(ServerEvent::Ready(ready(self.log.len() as u64)));
        (resume, sent)
    }

    fn disconnect(&mut self) {
        self.core.on_disconnect(self.now_us, &mut self.accounting, &mut Effects::default());
    }

    /// Performs an action that is scheduled now and sent 500 µs late.
    fn perform(&mut self, kind: ActionKind) -> Vec<ClientEvent> {
        let mut fx = Effects::default();
        let timing = Timing { intended_us: self.now_us, actual_us: self.now_us + 500 };
        self.core.perform(kind, 0, 80, timing, &mut self.accounting, &mut fx);
        fx.send
    }

    /// Commits a request as the node would, and returns its event.
    fn commit(&mut self, request: &ClientEvent) -> Event {
        let (header, command) = request::parts(request).expect("an ordered request");
        let body = match command {
            RoomCommand::Post { text, .. } => message_body(&text),
            RoomCommand::Edit { target, text } => EventBody::Edit { target, text, silent: false },
            RoomCommand::React { target, emoji, on } => EventBody::React { target, emoji, on },
            _ => panic!("unexpected room command"),
        };
        self.append(UserId::from_bytes([3; 16]), header.cmid, body)
    }
    fn append(&mut self, user: UserId, cmid: Cmid, body: EventBody) -> Event {
        let seq = self.log.len() as u64 + 1;
        let event = Event { room: room(), seq, ordinal: seq - 1, at: seq, user, cmid, body };
        self.log.push(event.clone());
        event
    }
    fn message_from_other_user(&mut self, number: u32) -> Event {
        let marker = Marker { room: 0, sender: 9, number, intended_us: self.now_us - 1_000, lag_us: 200 };
        let cmid = Cmid::from_bytes([number as u8; 16]);
        self.append(UserId::from_bytes([9; 16]), cmid, message_body(&marker.text(64)))
    }

    fn violations(&self) -> Vec<(ViolationKind, &str)> {
        self.accounting.ledger.violations.reported.iter().map(|it| (it.kind, it.description.as_str())).collect()
    }
    fn done(&self, kind: ActionKind) -> u64 {
        self.accounting.tally.of(kind).done
    }
}

fn ready(head: u64) -> Ready {
    let mut ready = fixtures::ready(head, 0);
    ready.limits.requests_in_flight_max = 2;
    ready
}

fn header(request: &ClientEvent) -> RequestHeader {
    request::parts(request).expect("an ordered request").0
}
fn ok(request: &ClientEvent, seq: u64) -> ServerEvent {
    ServerEvent::Ok(Done { id: header(request).id, room: Some(room()), seq: Some(seq), ordinal: Some(seq), at: Some(1) })
}

#[test]
fn requests_and_queries_are_unanswered_until_their_response() {
    let mut fixture = Fixture::new();
    let post = fixture.perform(ActionKind::Post);
    fixture.perform(ActionKind::Page);
    fixture.perform(ActionKind::Typing);
    let kinds = |fixture: &Fixture| fixture.core.unanswered().map(|(kind, _)| kind).collect::<Vec<_>>();
    assert_eq!(kinds(&fixture), [ActionKind::Post, ActionKind::Page]);
    let event = fixture.commit(&post[0]);
    fixture.receive(ServerEvent::Event(event));
    fixture.receive(ok(&post[0], 2));
    assert_eq!(kinds(&fixture), [ActionKind::Page]);
}

#[test]
fn the_shown_room_follows_actions_and_is_repeated_after_ready() {
    let mut fixture = Fixture::new();
    let show = ClientEvent::Show(client::Show { rooms: vec![room()] });
    assert!(!fixture.perform(ActionKind::Typing).contains(&show));
    fixture.core.shown = Some(1);
    assert_eq!(fixture.perform(ActionKind::Typing)[0], show);
    assert!(!fixture.perform(ActionKind::Typing).contains(&show));
    for (level, expected) in [(4, vec![show]), (3, Vec::new())] {
        fixture.disconnect();
        assert_eq!(fixture.receive(ServerEvent::Ready(Ready { level, ..ready(1) })), expected);
    }
}

#[test]
fn only_an_sdk_user_sends_receipts_and_batches_read_markers() {
    let markers_after = |fixture: &mut Fixture, us: u64| {
        let mut fx = Effects::default();
        fixture.now_us += us;
        fixture.core.send_markers(fixture.now_us, &mut fixture.accounting, &mut fx);
        fx.send
    };
    let mut fixture = Fixture::new();
    let event = fixture.message_from_other_user(1);
    fixture.receive(ServerEvent::Event(event));
    assert_eq!(fixture.core.due_us(), None);

    fixture.core.sdk = Some(Box::new(SdkTimers::new(1)));
    let event = fixture.message_from_other_user(2);
    fixture.receive(ServerEvent::Event(event));
    assert_eq!(fixture.core.due_us(), Some(fixture.now_us + 2_500_000));
    assert_eq!(markers_after(&mut fixture, 2_500_000), [ClientEvent::Delivered(client::Delivered { room: room(), seq: 3 })]);
    assert!(fixture.perform(ActionKind::Read).is_empty());
    assert!(matches!(markers_after(&mut fixture, 900_000)[..], [ClientEvent::Read(client::Read { seq: 3, ordinal: 2, .. })]));

    assert_eq!(fixture.perform(ActionKind::Typing).len(), 1);
    assert!(fixture.perform(ActionKind::Typing).is_empty());
    let sent = fixture.perform(ActionKind::Post);
    assert_eq!(sent[0], ClientEvent::Typing(client::Typing { room: room(), on: false }));
    let own = fixture.commit(&sent[1]);
    fixture.receive(ServerEvent::Event(own));
    assert!(markers_after(&mut fixture, 2_500_000).is_empty());
}

#[test]
fn a_user_pings_a_server_that_sends_no_heartbeats_and_leaves_a_silent_one() {
    let mut fixture = Fixture::new();
    for (level, expected) in [(5, false), (4, true)] {
        fixture.disconnect();
        fixture.receive(ServerEvent::Ready(Ready { level, ..ready(1) }));
        let checks = [50, 51, 59, 61].map(|seconds| fixture.core.liveness.check(fixture.now_us + seconds * 1_000_000));
        assert_eq!(checks, [Some(expected), Some(true), Some(expected), None]);
    }
}

#[test]
fn draining_node_gets_no_new_requests_and_pending_ones_skip_the_delay() {
    let mut fixture = Fixture::new();
    let sent = fixture.perform(ActionKind::Post);
    fixture.receive(ServerEvent::Reconnect(Reconnect { delay_ms: 7_000, node: None }));
    assert!(fixture.perform(ActionKind::Post).is_empty());
    assert_eq!((fixture.core.awaits_response(), fixture.core.reconnect_delay()), (true, Some(Duration::ZERO)));
    fixture.commit(&sent[0]);
    fixture.receive(ok(&sent[0], 2));
    assert_eq!((fixture.core.awaits_response(), fixture.core.reconnect_delay()), (false, Some(Duration::ZERO)));
    fixture.disconnect();
    let (_, sent) = fixture.connect();
    assert_eq!(sent.len(), 1);
    fixture.receive(ok(&sent[0], 3));
    fixture.receive(ServerEvent::Reconnect(Reconnect { delay_ms: 7_000, node: None }));
    assert_eq!((fixture.core.awaits_response(), fixture.core.reconnect_delay()), (false, Some(Duration::from_secs(7))));
}

#[test]
fn the_node_that_reconnect_names_is_remembered_after_the_disconnect() {
    let mut fixture = Fixture::new();
    let frame = br#"{"reconnect":{"delay_ms":0,"node":"http://127.0.0.1:2"}}"#;
    fixture.core.on_frame(fixture.now_us, frame, &mut fixture.accounting, &mut Effects::default());
    assert_eq!(fixture.core.reconnect_delay(), Some(Duration::ZERO));
    fixture.disconnect();
    assert_eq!(fixture.core.requested_node.as_deref(), Some("http://127.0.0.1:2"));
}

#[test]
fn post_is_timed_from_its_scheduled_and_actual_send_time() {
    let mut fixture = Fixture::new();
    let sent = fixture.perform(ActionKind::Post);
    let event = fixture.commit(&sent[0]);
    fixture.now_us += 10_000;
    fixture.receive(ServerEvent::Event(event));
    fixture.receive(ok(&sent[0], 2));
    for kind in [ActionKind::Post, ActionKind::Deliver] {
        let stats = fixture.accounting.tally.of(kind);
        assert_eq!((stats.done, stats.from_intended.max() / 100, stats.from_actual.max() / 100), (1, 100, 95), "{kind:?}");
    }
    assert_eq!(fixture.core.in_flight(), 0);
    assert!(fixture.violations().is_empty());
}

#[test]
fn unanswered_request_is_resent_verbatim_and_counted_once() {
    let mut fixture = Fixture::new();
    let first = fixture.perform(ActionKind::Post);
    fixture.disconnect();
    let (resume, resent) = fixture.connect();
    assert_eq!(resume, [Resume { room: room(), seq: 1 }]);
    assert_eq!(
        (header(&resent[0]).cmid, request::parts(&resent[0]).unwrap().1),
        (header(&first[0]).cmid, request::parts(&first[0]).unwrap().1)
    );
    let event = fixture.commit(&resent[0]);
    fixture.receive(ok(&resent[0], 2));
    fixture.receive(ServerEvent::Event(event));
    assert_eq!((fixture.done(ActionKind::Post), fixture.accounting.counts.acked, fixture.violations().len()), (1, 1, 0));
}

#[test]
fn own_event_after_a_disconnect_acknowledges_the_request() {
    let mut fixture = Fixture::new();
    let sent = fixture.perform(ActionKind::Post);
    let event = fixture.commit(&sent[0]);
    fixture.disconnect();
    fixture.connect();
    // The request was resent; the node sends missed events first.
    fixture.disconnect();
    let (_, resent) = fixture.connect();
    assert_eq!(resent.len(), 1);
    fixture.disconnect();
    let mut fx = Effects::default();
    fixture.core.hello(String::new(), Timing { intended_us: 0, actual_us: 0 }, &mut fx);
    fixture.receive(ServerEvent::Ready(ready(2)));
    fixture.receive(ServerEvent::Event(event));
    fixture.disconnect();
    assert_eq!((fixture.core.in_flight(), fixture.accounting.counts.acked), (0, 1));
}

#[test]
fn duplicated_reordered_and_unauthorised_events_are_named_violations() {
    let mut fixture = Fixture::new();
    let messages: Vec<_> = (1..=4).map(|number| fixture.message_from_other_user(number)).collect();
    for index in [0, 0, 2, 1, 3] {
        fixture.receive(ServerEvent::Event(messages[index].clone()));
    }
    fixture.receive(ServerEvent::Event(Event { room: RoomId::from_bytes([8; 16]), ..messages[3].clone() }));
    assert_eq!(
        fixture.violations(),
        [
            (ViolationKind::Duplicated, "message 1 of user 9 at seq 2 was sent to user 3 a second time on one connection"),
            (ViolationKind::Reordered, "message 2 of user 9 at seq 3 was sent to user 3 after events that follow it"),
            (ViolationKind::Unauthorised, "message 4 of user 9 at seq 5 was delivered to user 3, who is not a member"),
        ]
    );
}

#[test]
fn batched_events_are_checked_as_separate_deliveries() {
    let mut fixture = Fixture::new();
    let messages: Vec<_> = (1..=4).map(|number| fixture.message_from_other_user(number)).collect();
    let frame = |indexes: &[usize]| {
        let events = indexes.iter().map(|index| messages[*index].clone()).collect();
        ServerEvent::Events(schema::server::Events { room: room(), events })
    };
    fixture.receive(frame(&[0, 1, 2]));
    assert_eq!((fixture.done(ActionKind::Deliver), fixture.violations().len()), (3, 0));
    fixture.receive(frame(&[2, 3]));
    assert_eq!(
        fixture.violations(),
        [(ViolationKind::Duplicated, "message 3 of user 9 at seq 4 was sent to user 3 a second time on one connection")]
    );
    assert_eq!(fixture.done(ActionKind::Deliver), 4);
}

#[test]
fn skipped_event_is_lost_even_if_a_page_contains_it() {
    let mut fixture = Fixture::new();
    let messages: Vec<_> = (1..=3).map(|number| fixture.message_from_other_user(number)).collect();
    fixture.receive(ServerEvent::Event(messages[0].clone()));
    let sent = fixture.receive(ServerEvent::Event(messages[2].clone()));
    let ClientEvent::History(request) = &sent[0] else { panic!("{sent:?}") };
    assert_eq!(request.after, Some(2));
    let page = History {
        id: request.id,
        room: room(),
        from: 3,
        to: 4,
        head: 4,
        ordinal: 3,
        events: messages[1..].to_vec(),
        marks: Vec::new(),
        reactions: Vec::new(),
    };
    fixture.receive(ServerEvent::History(page));
    assert!(fixture.core.is_settled(&[4]));
    fixture.core.end(&mut fixture.accounting, &mut Effects::default());
    assert_eq!(fixture.violations(), [(ViolationKind::Lost, "seq 3 was not sent to user 3, while the one after 3 was")]);
}

#[test]
fn gap_is_filled_by_pages_and_the_last_completes_the_resume() {
    let mut fixture = Fixture::new();
    let messages: Vec<_> = (1..=3).map(|number| fixture.message_from_other_user(number)).collect();
    fixture.disconnect();
    fixture.now_us += 5_000;
    fixture.connect();
    let sent = fixture.receive(ServerEvent::Gap(Gap { room: room(), from: 2, to: 4 }));
    let ClientEvent::History(request) = &sent[0] else { panic!("{sent:?}") };
    assert_eq!((request.after, fixture.done(ActionKind::Resume)), (Some(1), 0));
    let page = |id, events: &[Event]| {
        let (from, to) = (events[0].seq, events[events.len() - 1].seq);
        ServerEvent::History(History {
            id,
            room: room(),
            from,
            to,
            head: 4,
            ordinal: 3,
            events: events.to_vec(),
            marks: Vec::new(),
            reactions: Vec::new(),
        })
    };
    let more = fixture.receive(page(request.id, &messages[..2]));
    let ClientEvent::History(request) = &more[0] else { panic!("{more:?}") };
    assert_eq!((request.after, fixture.done(ActionKind::Resume)), (Some(3), 0));
    fixture.receive(page(request.id, &messages[2..]));
    assert_eq!((fixture.done(ActionKind::Resume), fixture.done(ActionKind::Replay), fixture.accounting.counts.paged), (1, 3, 3));
    assert!(fixture.violations().is_empty());
}

#[test]
fn temporary_rejection_is_retried_and_a_permanent_one_is_counted() {
    let mut fixture = Fixture::new();
    let sent = fixture.perform(ActionKind::Post);
    let refusal = |code, request: &ClientEvent| {
        let mut refusal = ErrorEvent::new(header(request).id, code);
        refusal.retry_after_ms = Some(20);
        ServerEvent::Error(refusal)
    };
    assert_eq!(fixture.receive(refusal(ErrorCode::Busy, &sent[0])), []);
    assert_eq!(fixture.core.due_us(), Some(fixture.now_us + 20_000));
    let mut fx = Effects::default();
    fixture.core.pump(fixture.now_us + 20_000, &mut fx);
    fixture.receive(refusal(ErrorCode::Forbidden, &fx.send[0]));
    let stats = fixture.accounting.tally.of(ActionKind::Post);
    assert_eq!((stats.deferred, stats.refused, stats.done, fixture.core.in_flight()), (1, 1, 0, 0));
}

#[test]
fn room_missing_from_ready_is_lost() {
    let mut fixture = Fixture::new();
    fixture.disconnect();
    fixture.core.hello(String::new(), Timing { intended_us: 0, actual_us: 0 }, &mut Effects::default());
    fixture.receive(ServerEvent::Ready(Ready { rooms: Vec::new(), ..ready(1) }));
    assert_eq!(fixture.violations(), [(ViolationKind::Lost, "user 3 is a member, but `ready` did not list the room")]);
}

fn busy(id: u32, retry_after_ms: u32) -> ServerEvent {
    let refusal = ErrorEvent::new(id, ErrorCode::Busy);
    ServerEvent::Error(ErrorEvent { retry_after_ms: Some(retry_after_ms), ..refusal })
}

#[test]
fn refused_page_leaves_no_timer_due_once_its_events_have_arrived() {
    let mut fixture = Fixture::new();
    let event = fixture.message_from_other_user(1);
    let sent = fixture.receive(ServerEvent::Behind(schema::server::Behind { room: room(), head: 2 }));
    let [ClientEvent::History(page)] = &sent[..] else { panic!("no page was requested") };
    fixture.receive(busy(page.id, 10));
    fixture.receive(ServerEvent::Event(event));
    let (due_us, mut fx) = (fixture.core.due_us().unwrap(), Effects::default());
    fixture.core.pump(due_us, &mut fx);
    assert_eq!((fx.send.len(), fixture.core.due_us()), (0, None));
}

#[test]
fn repeated_refusals_back_off_beyond_the_nodes_hint() {
    let mut fixture = Fixture::new();
    let mut sent = fixture.perform(ActionKind::Post);
    let delays_ms = [(); 6].map(|()| {
        fixture.receive(busy(request::parts(&sent[0]).unwrap().0.id, 5));
        let (due_us, mut fx) = (fixture.core.due_us().unwrap(), Effects::default());
        fixture.core.pump(due_us, &mut fx);
        sent = fx.send;
        (due_us - std::mem::replace(&mut fixture.now_us, due_us)) / 1000
    });
    assert_eq!((delays_ms, fixture.accounting.in_flight), ([5, 5, 5, 62, 125, 250], 1));
}

#[test]
fn refused_hello_delays_the_reconnect_even_with_pending_requests() {
    let mut fixture = Fixture::new();
    fixture.perform(ActionKind::Post);
    fixture.disconnect();
    fixture.receive(busy(0, 3_000));
    assert_eq!(fixture.core.reconnect_delay(), Some(Duration::from_secs(3)));
}

#[test]
fn checkpoint_reports_a_skipped_event_once() {
    let mut fixture = Fixture::new();
    let events = [1, 2, 3].map(|number| fixture.message_from_other_user(number));
    fixture.receive(ServerEvent::Event(events[0].clone()));
    fixture.receive(ServerEvent::Event(events[2].clone()));
    fixture.core.report_skipped(&mut fixture.accounting);
    assert_eq!(fixture.accounting.ledger.violations.count(ViolationKind::Lost), 1);
    fixture.disconnect();
    assert_eq!((fixture.violations().len(), fixture.accounting.ledger.last_seq(0)), (1, 4));
}

#[test]
fn attention_is_reported_once_a_minute_during_its_period() {
    let mut fixture = Fixture::new();
    fixture.core.attention_us = 2_000_000..100_000_000;
    let mut reported_at = Vec::new();
    while let Some(due_us) = fixture.core.due_us() {
        let mut fx = Effects::default();
        fixture.core.pump(due_us, &mut fx);
        let [ClientEvent::Rpc(request)] = &fx.send[..] else { panic!("sent {:?}", fx.send) };
        fixture.receive(ServerEvent::Rpc(schema::server::RpcResponse { id: request.id, data: "{}".to_owned() }));
        reported_at.push(due_us);
    }
    assert_eq!(reported_at, [2_000_000, 62_000_000]);
    assert!(!fixture.core.awaits_response());
}

#[test]
fn a_planned_absence_is_neither_latency_nor_an_error() {
    let mut fixture = Fixture::new();
    fixture.perform(ActionKind::Post);
    fixture.perform(ActionKind::Page);
    fixture.core.go_away(fixture.now_us, 4_000_000);
    fixture.disconnect();
    fixture.now_us += 1_000_000;
    fixture.perform(ActionKind::Post);
    fixture.perform(ActionKind::Page);
    fixture.now_us += 3_000_900;
    let (_, sent) = fixture.connect();
    for request in &sent {
        let seq = fixture.commit(request).seq;
        fixture.receive(ok(request, seq));
    }
    let tally = &fixture.accounting.tally;
    assert_eq!((tally.of(ActionKind::Post).done, tally.of(ActionKind::Post).from_intended.max()), (2, 900));
    assert_eq!(tally.of(ActionKind::Page).deferred, 0);
    let EventBody::Message(message) = &fixture.log[2].body else { panic!("no message") };
    assert_eq!(Marker::parse(&message.text).unwrap().intended_us, 5_000_000);
}

#[test]
fn a_page_fails_permanently_only_with_a_permanent_error() {
    let mut fixture = Fixture::new();
    for code in [ErrorCode::Unavailable, ErrorCode::Forbidden] {
        let ClientEvent::History(page) = &fixture.perform(ActionKind::Page)[0] else { panic!("no page") };
        fixture.receive(ServerEvent::Error(ErrorEvent::new(page.id, code)));
    }
    fixture.disconnect();
    fixture.perform(ActionKind::Page);
    let stats = fixture.accounting.tally.of(ActionKind::Page);
    assert_eq!((stats.refused, stats.deferred, stats.disconnected), (1, 2, 1));
}
