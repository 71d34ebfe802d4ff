//! Feeds frames to the client core and checks what it sends and tracks.

use schema::EventBody;

use super::*;
use crate::fixtures::{self, cmid, message_body, room, user};

fn event(seq: u64, author: u8, id: u8) -> Event {
    Event { user: user(author), cmid: cmid(id), ..fixtures::event(seq, message_body("hi")) }
}
fn ready(head: u64) -> ServerEvent {
    let mut ready = Ready { user: user(1), ..fixtures::ready(head, head) };
    ready.limits.page_max = 2;
    ServerEvent::Ready(ready)
}
fn page(id: u32, seqs: std::ops::RangeInclusive<u64>, head: u64) -> ServerEvent {
    let (from, to) = (*seqs.start(), *seqs.end());
    let events = seqs.map(|seq| event(seq, 2, seq as u8 + 100)).collect();
    ServerEvent::History(History { id, room: room(), from, to, head, ordinal: head, events, marks: Vec::new(), reactions: Vec::new() })
}

/// Feeds one frame to the core. Returns the effects and a summary of the frames sent.
fn receive(core: &mut Core, frame: ServerEvent) -> (Effects, Vec<String>) {
    let mut fx = Effects::default();
    core.handle_event(0, frame, &mut fx);
    let sent = fx.send.iter().map(|frame| match frame {
        ClientEvent::History(it) => format!("history {} after {:?}", it.id, it.after.unwrap()),
        ClientEvent::Post(it) => format!("post {} cmid {} after {}", it.id, it.cmid.as_bytes()[0], it.after),
        other => format!("{other:?}"),
    });
    let sent = sent.collect();
    (fx, sent)
}

#[test]
fn batched_events_are_handled_individually() {
    let mut core = device(Start::Head);
    receive(&mut core, ready(3));
    let events = [4, 5, 6].map(|seq| event(seq, 2, seq as u8 + 100)).to_vec();
    let (fx, sent) = receive(&mut core, ServerEvent::Events(schema::server::Events { room: room(), events }));
    let Entry::End { have, .. } = core.end() else { panic!() };
    assert_eq!((have, fx.record.len(), sent.len()), (vec![Resume { room: room(), seq: 6 }], 3, 0));
}

fn device(start: Start) -> Core {
    Core::new(user(1), DeviceId::default(), start)
}

#[test]
fn device_starting_at_the_beginning_pages_up_to_the_head() {
    let mut core = device(Start::Beginning);
    assert_eq!(receive(&mut core, ready(3)).1, ["history 1 after 0"]);
    assert_eq!(receive(&mut core, ServerEvent::Event(event(4, 2, 104))).1, [""; 0], "one page at a time");
    assert_eq!(receive(&mut core, page(1, 1..=2, 4)).1, ["history 2 after 2"]);
    assert_eq!(receive(&mut core, page(2, 3..=4, 4)).1, [""; 0]);
    assert_eq!(core.last_seq(room()), 4);
}

#[test]
fn gaps_are_filled_from_history_and_merged_by_seq() {
    let mut core = device(Start::Head);
    receive(&mut core, ready(10));
    assert_eq!(receive(&mut core, ServerEvent::Event(event(12, 2, 112))).1, ["history 1 after 10"]);
    receive(&mut core, page(1, 11..=12, 12));
    assert_eq!(core.last_seq(room()), 12);
    assert_eq!(receive(&mut core, ServerEvent::Gap(Gap { room: room(), from: 13, to: 14 })).1, ["history 2 after 12"]);
    receive(&mut core, ServerEvent::Event(event(15, 2, 115)));
    receive(&mut core, page(2, 13..=14, 15));
    assert_eq!((core.last_seq(room()), core.duplicates), (15, 0));
}

#[test]
fn reconnect_resumes_from_the_last_seq_and_resends_requests_verbatim() {
    let mut core = device(Start::Head);
    receive(&mut core, ready(10));
    let mut fx = Effects::default();
    core.submit(0, room(), cmid(1), RoomCommand::Post { text: "a".into(), reply: None, origin: None }, &mut fx);
    let first = fx.send.pop();
    receive(&mut core, ServerEvent::Event(event(11, 2, 111)));
    core.on_disconnect(&mut fx);
    core.hello("token".into(), &mut fx);
    let Some(ClientEvent::Hello(hello)) = fx.send.pop() else { panic!("no hello") };
    assert_eq!(hello.resume, [Resume { room: room(), seq: 11 }]);
    assert_eq!(receive(&mut core, ready(12)).1, ["post 2 cmid 1 after 10"]);
    assert!(matches!(first, Some(ClientEvent::Post(it)) if it.after == 10));
}

#[test]
fn own_event_resolves_a_request_that_is_not_in_flight() {
    let mut core = device(Start::Head);
    receive(&mut core, ready(10));
    let mut fx = Effects::default();
    core.submit(0, room(), cmid(1), RoomCommand::Post { text: "hi".into(), reply: None, origin: None }, &mut fx);
    let refusal = ErrorEvent { retry_after_ms: Some(1000), ..ErrorEvent::new(1, ErrorCode::Unavailable) };
    receive(&mut core, ServerEvent::Error(refusal));
    let (fx, _) = receive(&mut core, ServerEvent::Event(event(11, 1, 1)));
    assert_eq!(fx.finished, [(cmid(1), Outcome::Committed { seq: Some(11) })]);
    assert_eq!(core.unanswered(), 0);
}

#[test]
fn room_is_dropped_when_the_user_is_removed() {
    let mut core = device(Start::Head);
    receive(&mut core, ready(10));
    let body = EventBody::Member { user: user(1), role: None, members: 1, previous: None };
    receive(&mut core, ServerEvent::Event(Event { body, ..event(11, 2, 111) }));
    assert!(core.room(room()).is_none());
}

#[test]
fn refused_hello_delays_the_reconnect() {
    let mut core = Core::new(user(1), DeviceId::default(), Start::Head);
    let mut fx = Effects::default();
    core.handle_event(0, ServerEvent::Error(ErrorEvent { retry_after_ms: Some(7_000), ..ErrorEvent::new(0, ErrorCode::Busy) }), &mut fx);
    assert_eq!(fx.reconnect_ms, Some(7_000));
}
