//! A bulk membership change: each member gets gaps, their own events and the new count.

use std::sync::Arc;

use actors::worker_queue::{MemberRun, WorkerCommand};
use hubbub_config::limits::Limits;
use schema::{Event, EventBody, Role, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::Client;

/// Gives the users 10 to 19 the role, from the seq `first` on.
fn run(first: u64, role: Option<Role>) -> WorkerCommand {
    let event = |(seq, n): (u64, u8)| {
        let body = EventBody::Member { user: user(n), role, members: 100, previous: None };
        Arc::new(Event { room: room(1), seq, ordinal: 0, at: seq, user: user(9), cmid: Default::default(), body })
    };
    let events: Vec<Arc<Event>> = (first..).zip(10..20).map(event).collect();
    WorkerCommand::MemberRun { room: room(1), run: Arc::new(MemberRun::new(&events)) }
}

/// Describes the frames before the next event of room 2.
fn frames(client: &mut Client) -> String {
    let describe = |frame| match frame {
        ServerEvent::Event(event) => (event.room == room(1)).then(|| event.seq.to_string()),
        ServerEvent::Gap(gap) => Some(format!("gap {}-{}", gap.from, gap.to)),
        ServerEvent::Behind(behind) => Some(format!("behind {}", behind.head)),
        other => panic!("unexpected {other:?}"),
    };
    std::iter::from_fn(|| describe(client.event())).collect::<Vec<_>>().join(", ")
}

/// What the users 1, 10, 15 and 19 get of a message, the run and another message.
fn deliver(limits: Limits, first: u64, role: Option<Role>) -> [String; 4] {
    let edge = TestEdge::with(limits);
    let mut clients = [1, 10, 15, 19].map(|n| edge.member(user(n), &[room(1), room(2)]).0);
    edge.broadcast(room(1), vec![message(room(1), 1, "before")]);
    edge.send_command(run(first, role));
    edge.broadcast(room(1), vec![message(room(1), first + 10, "after")]);
    edge.broadcast(room(2), vec![message(room(2), 1, "end")]);
    clients.each_mut().map(frames)
}

#[test]
fn removed_members_get_only_their_own_removal() {
    for slice_members in [1, 1_000] {
        let received = deliver(Limits { slice_members, ..Limits::default() }, 2, None);
        assert_eq!(received, ["1, gap 2-10, 11, 12", "1, 2", "1, gap 2-6, 7", "1, gap 2-10, 11"]);
    }
}

#[test]
fn members_get_their_own_change_of_role_and_the_last_event() {
    let received = deliver(Limits::default(), 2, Some(Role::Moderator));
    assert_eq!(received, ["1, gap 2-10, 11, 12", "1, 2, gap 3-10, 11, 12", "1, gap 2-6, 7, gap 8-10, 11, 12", "1, gap 2-10, 11, 12"]);
}

#[test]
fn run_after_missed_events_puts_its_connections_behind() {
    assert_eq!(deliver(Limits::default(), 5, Some(Role::Member)), ["1, behind 14"; 4]);
}

#[test]
fn viewers_get_every_event() {
    let edge = TestEdge::new();
    let mut viewer = super::viewers::anonymous(&edge, false);
    edge.send_command(run(1, None));
    for seq in 1..=10 {
        assert!(matches!(viewer.event(), ServerEvent::Event(event) if event.seq == seq));
    }
}
