//! Room handover: the snapshot that the old owner takes, and the state that the new owner builds from it.

use std::sync::Arc;

use actors::room::State;
use schema::event::Message;
use schema::{Cmid, Event, EventBody, Role, RoomId, RoomKind, RoomSettings};
use uuid::Uuid;

use crate::core::room::user;

/// Returns two of each event that affects the room's rules, mixed with messages.
fn events() -> Vec<Arc<Event>> {
    let named = |name: &str| RoomSettings { name: name.into(), ..RoomSettings::default() };
    let message = |text: &str| EventBody::Message(Message { text: text.into(), reply: None, origin: None, ..Default::default() });
    let member = |n, role| EventBody::Member { user: user(n), role, members: 0, previous: None };
    let bodies = [
        EventBody::Created { kind: RoomKind::Group, settings: named("first"), members: Vec::new() },
        member(1, Some(Role::Owner)),
        message("one"),
        member(2, Some(Role::Member)),
        EventBody::Settings(named("second")),
        message("two"),
        member(2, None),
        EventBody::Delete { target: 3, reason: None },
        member(3, Some(Role::Member)),
        EventBody::Settings(named("third")),
        member(3, Some(Role::Moderator)),
        message("three"),
    ];
    let event = |(seq, body): (u64, EventBody)| {
        let cmid = Cmid(Uuid::from_u128(seq.into()));
        Arc::new(Event { room: RoomId::default(), seq, ordinal: seq / 2, at: 10 * seq, user: user(1), cmid, body })
    };
    (1..).zip(bodies).map(event).collect()
}

fn state_at(head: u64, events: &[Arc<Event>]) -> State {
    let mut state = State::default();
    events.iter().filter(|event| event.seq <= head).for_each(|event| state.push_event(event.clone(), head));
    state
}

/// Formats all observable state for comparison.
fn describe(state: &State, events: &[Arc<Event>]) -> String {
    let mut members: Vec<_> = state.members.iter().collect();
    members.sort_unstable_by_key(|(user, _)| *user);
    let recent: Vec<_> =
        events.iter().map(|event| (state.recent(event.seq), state.find(event.cmid).is_some(), state.is_deleted(event.seq))).collect();
    let State { kind, settings, head, ordinal, at, .. } = state;
    format!("{kind:?} {settings:?} {members:?} {head} {ordinal} {at} {recent:?}")
}

#[test]
fn handed_over_state_equals_state_built_from_all_events() {
    let events = events();
    let head = events.len() as u64;
    let expected = describe(&state_at(head, &events), &events);
    for moved_at in 1..=head {
        // The tail may start anywhere up to the first event after the snapshot.
        for from in 0..=moved_at {
            let snapshot = state_at(moved_at, &events).snapshot_at(moved_at).expect("no event is in flight");
            let state = State::from_snapshot(snapshot, &events[from as usize..], head).expect("nothing is missing");
            assert_eq!(describe(&state, &events), expected, "moved at {moved_at}, the tail begins after {from}");
        }
    }
}

#[test]
fn snapshot_is_rejected_if_events_are_missing() {
    let events = events();
    let head = events.len() as u64;
    let snapshot = || state_at(5, &events).snapshot_at(5).unwrap();
    assert!(State::from_snapshot(snapshot(), &events[6..], head).is_none(), "event 6 is missing");
    assert!(State::from_snapshot(snapshot(), &events[5..8], head).is_none(), "the last events are missing");
    assert!(State::from_snapshot(snapshot(), &[], 4).is_none(), "the head is below the snapshot's");
}

#[test]
fn snapshot_excludes_uncommitted_events() {
    let events = events();
    let with_one_in_flight = |head: u64| state_at(head, &events).snapshot_at(head - 1);
    let snapshot = with_one_in_flight(12).expect("a message in flight does not affect the room's state");
    assert_eq!(snapshot.events.last().map(|event| event.seq), Some(11));
    assert_eq!(with_one_in_flight(11), None, "a role change is in flight");
}
