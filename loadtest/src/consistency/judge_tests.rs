//! The judge must notice each kind of breach.

use schema::server::{Behind, Draft, Gap, Presence, Read, ReadMark, RoomState, UserStatus};
use schema::{EventBody, ServerEvent};

use super::*;
use crate::consistency::expected::Change;
use crate::fixtures::{event, message_body, ready, room, user};

const PROBE: u64 = 9;

fn at(seq: u64) -> Position {
    Position { seq, ordinal: seq }
}

fn state(head: u64) -> RoomState {
    ready(head, head).rooms.remove(0)
}

fn member() -> Expected {
    let mut expected = Expected::default();
    expected.room(room()).set_member(1, true);
    expected
}

/// A connection that got the room at seq 5, and then these frames.
fn connection(frames: impl IntoIterator<Item = ServerEvent>) -> Observation {
    let mut view = View::new(user(1), vec![state(5)]);
    frames.into_iter().for_each(|frame| view.apply(frame));
    Observation { source: "a connection".into(), is_live: true, view }
}

fn route(rooms: Vec<RoomState>) -> Observation {
    Observation { source: "a route".into(), is_live: false, view: View::new(user(1), rooms) }
}

fn message(seq: u64) -> ServerEvent {
    ServerEvent::Event(event(seq, message_body("hello")))
}

fn removal(seq: u64) -> ServerEvent {
    ServerEvent::Event(event(seq, EventBody::Member { user: user(1), role: None, members: 1, previous: None }))
}

fn mark(seq: u64, ordinal: u64) -> ServerEvent {
    ServerEvent::Read(Read { room: room(), marks: vec![ReadMark { user: user(1), seq, delivered: seq, ordinal, unread_from: None }] })
}

fn draft(text: &str) -> ServerEvent {
    ServerEvent::Draft(Draft { room: room(), text: text.into() })
}

fn facts(expected: &Expected, observations: &[Observation]) -> Vec<Fact> {
    rooms(expected, &Probes::from([(room(), at(PROBE))]), observations).iter().map(|breach| breach.fact).collect()
}

#[test]
fn a_connection_must_hear_the_probe_or_be_told_that_it_is_behind() {
    let behind = || ServerEvent::Behind(Behind { room: room(), head: 5 });
    let gap = |to| ServerEvent::Gap(Gap { room: room(), from: 6, to });
    assert_eq!(facts(&member(), &[connection([message(PROBE)]), connection([behind()]), connection([gap(PROBE)])]), []);
    for silent in [connection([]), connection([gap(8)]), connection([behind(), ServerEvent::Room(state(8))])] {
        assert_eq!(facts(&member(), &[silent]), [Fact::Delivery]);
    }
}

#[test]
fn a_connection_may_skip_only_the_events_that_it_was_told_to_fetch() {
    let gap = |to| ServerEvent::Gap(Gap { room: room(), from: 6, to });
    let notices = [gap(8), ServerEvent::Room(state(8)), ServerEvent::Behind(Behind { room: room(), head: 5 })];
    notices.into_iter().for_each(|notice| assert_eq!(continuity(&connection([notice, message(9)])), []));
    assert_eq!(continuity(&connection((6..=9).map(message))), []);
    for notice in [gap(7), message(6)] {
        let mut silent = connection([notice, message(9)]);
        silent.view.restart(user(1), vec![state(9)]);
        assert_eq!(continuity(&silent)[0].fact, Fact::Delivery);
    }
}

#[test]
fn the_room_list_follows_removals_and_returns() {
    let mut expected = member();
    expected.room(room()).set_member(6, false);
    assert_eq!(facts(&expected, &[connection([removal(6)]), route(vec![])]), []);
    assert_eq!(facts(&expected, &[connection([]), route(vec![state(PROBE)])]), [Fact::RoomList; 2]);
    expected.room(room()).set_member(8, true);
    assert_eq!(facts(&expected, &[connection([removal(6)]), route(vec![])]), [Fact::RoomList; 2]);
    let returned = connection([removal(6), ServerEvent::Room(state(8)), message(PROBE)]);
    let overtaken = connection([ServerEvent::Room(state(8)), removal(6), message(PROBE)]);
    assert_eq!(facts(&expected, &[returned, overtaken]), []);
}

#[test]
fn an_event_between_a_removal_and_a_return_is_a_breach() {
    let mut expected = member();
    expected.room(room()).set_member(6, false);
    expected.room(room()).set_member(8, true);
    assert_eq!(removals(&expected, &connection([removal(6), message(8), message(9)])), []);
    assert_eq!(removals(&expected, &connection([removal(6), message(7)]))[0].fact, Fact::Removal);
    assert_eq!(removals(&expected, &connection([ServerEvent::Room(state(8)), message(7)])).len(), 1);
    let catch_up = |head| connection([ServerEvent::Behind(Behind { room: room(), head: 5 }), ServerEvent::Room(state(head)), message(7)]);
    assert_eq!([7, 8].map(|head| removals(&expected, &catch_up(head)).len()), [1, 0], "only a member may catch up");
}

#[test]
fn an_acknowledged_marker_must_show_until_it_is_withdrawn() {
    let mut expected = member();
    expected.acknowledge(Change::Marker(room(), at(4)));
    assert_eq!(facts(&expected, &[connection([message(PROBE), mark(4, 4)])]), []);
    let with_receipt = [connection([message(PROBE), mark(4, 0)])];
    assert_eq!(facts(&expected, &with_receipt), [Fact::Marker]);
    assert_eq!(facts(&expected, &[connection([message(PROBE), mark(5, 5)])]), [Fact::Marker]);
    expected.withdraw_marker(room(), at(4));
    assert_eq!(facts(&expected, &with_receipt), []);
}

#[test]
fn uncertain_writes_may_count_but_all_devices_must_agree() {
    let mut expected = member();
    expected.add_uncertain(Change::Marker(room(), at(4)));
    expected.add_uncertain(Change::Draft(room(), "late".into()));
    let with = || connection([message(PROBE), mark(4, 4), draft("late")]);
    let without = || connection([message(PROBE)]);
    assert_eq!(facts(&expected, &[with(), with()]), []);
    assert_eq!(facts(&expected, &[without(), without()]), []);
    assert_eq!(facts(&expected, &[with(), without()]), [Fact::Marker, Fact::Draft]);
}

#[test]
fn an_uncertain_draft_can_overwrite_a_later_one_until_the_cluster_has_settled() {
    let mut expected = member();
    let late = [connection([message(PROBE), draft("late")])];
    expected.add_uncertain(Change::Draft(room(), "late".into()));
    expected.acknowledge(Change::Draft(room(), "second".into()));
    expected.settle();
    assert_eq!(facts(&expected, &late), []);
    expected.acknowledge(Change::Draft(room(), "third".into()));
    assert_eq!(facts(&expected, &late), [Fact::Draft]);
}

#[test]
fn an_unread_count_covers_the_messages_above_the_marker() {
    let counted = |head, unread| route(vec![RoomState { unread: Some(unread), ..state(head) }]);
    assert_eq!(facts(&member(), &[counted(PROBE, PROBE), counted(PROBE - 1, PROBE - 1)]), []);
    assert_eq!(facts(&member(), &[counted(PROBE, 0), counted(5, 5)]), [Fact::Unread; 2]);
}

#[test]
fn an_invisible_user_must_appear_offline() {
    let mut expected = member();
    expected.acknowledge(Change::Status(Status::Invisible));
    let sees =
        |status| connection([ServerEvent::Presence(Presence { users: vec![UserStatus { user: user(2), status, last_seen: None }] })]);
    assert_eq!(status(user(2), &expected, &[sees(Status::Offline), connection([])]), []);
    assert_eq!(status(user(2), &expected, &[sees(Status::Online)]).len(), 1);
    assert_eq!(status(user(2), &member(), &[connection([])]).len(), 1);
    expected.add_uncertain(Change::Status(Status::Busy));
    assert_eq!(status(user(2), &expected, &[sees(Status::Busy)]), []);
    assert_eq!(status(user(2), &expected, &[sees(Status::Busy), sees(Status::Offline)]).len(), 1);
}
