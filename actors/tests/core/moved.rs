//! A room on its way to another node: what its owner says of it, and what the next one makes of that.

use std::sync::Arc;

use actors::room::State;
use schema::event::Message;
use schema::{Cmid, Event, EventBody, Role, RoomId, RoomKind, RoomSettings};
use uuid::Uuid;

use crate::core::room::user;

/// Everything that changes what the rules look at, twice, among messages.
fn events() -> Vec<Arc<Event>> {
    let named = |name: &str| RoomSettings { name: name.into(), ..RoomSettings::default() };
    let message = |text: &str| EventBody::Message(Message { text: text.into(), reply: None, origin: None, ..Default::default() });
    let member = |n, role| EventBody::Member { user: user(n), role, members: 0 };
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

fn upto(head: u64, events: &[Arc<Event>]) -> State {
    let mut state = State::default();
    events.iter().filter(|event| event.seq <= head).for_each(|event| state.take(event.clone(), head));
    state
}

/// All that anybody asks of it.
fn known(state: &State, events: &[Arc<Event>]) -> String {
    let mut members: Vec<_> = state.members.iter().collect();
    members.sort_unstable_by_key(|(user, _)| *user);
    let recent: Vec<_> =
        events.iter().map(|event| (state.recent(event.seq), state.find(event.cmid).is_some(), state.is_deleted(event.seq))).collect();
    let State { kind, settings, head, ordinal, at, .. } = state;
    format!("{kind:?} {settings:?} {members:?} {head} {ordinal} {at} {recent:?}")
}

#[test]
fn the_next_owner_knows_of_a_room_what_one_knows_who_had_it_all_the_time() {
    let events = events();
    let head = events.len() as u64;
    let expected = known(&upto(head, &events), &events);
    for went in 1..=head {
        // The tail begins anywhere up to what is missing.
        for from in 0..=went {
            let before = upto(went, &events).at(went).expect("nothing is under way");
            let state = State::after(before, &events[from as usize..], head).expect("nothing is missing");
            assert_eq!(known(&state, &events), expected, "went at {went}, the tail begins after {from}");
        }
    }
}

#[test]
fn a_room_of_which_something_is_missing_is_read() {
    let events = events();
    let head = events.len() as u64;
    let before = || upto(5, &events).at(5).unwrap();
    assert!(State::after(before(), &events[6..], head).is_none(), "the sixth");
    assert!(State::after(before(), &events[5..8], head).is_none(), "the last");
    assert!(State::after(before(), &[], 4).is_none(), "less has happened than its owner before said");
}

#[test]
fn what_is_not_durable_does_not_go_with_a_room() {
    let events = events();
    let with_one_under_way = |head: u64| upto(head, &events).at(head - 1);
    let said = with_one_under_way(12).expect("a message says nothing of the room");
    assert_eq!(said.events.last().map(|event| event.seq), Some(11));
    assert_eq!(with_one_under_way(11), None, "somebody is made a moderator by what is under way");
}
