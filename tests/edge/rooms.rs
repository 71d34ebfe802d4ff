//! Room subscriptions: which connections receive which events, and when delivery stops.

use actors::worker_queue::{EncodedEvent, WorkerCommand};
use hubbub_config::limits::Limits;
use schema::server::{Events, Typing};
use schema::wire::Format;
use schema::{CloseCode, Event, EventBody, ServerEvent};

use crate::support::edge::{PANIC, TestEdge, message, room, user};
use crate::support::ws_client::{Client, Received, frame};

fn seqs(client: &mut Client, count: usize) -> Vec<u64> {
    (0..count)
        .map(|_| match client.event() {
            ServerEvent::Event(event) => event.seq,
            other => panic!("expected an event, got {other:?}"),
        })
        .collect()
}

fn removal(seq: u64, removed: u8) -> EncodedEvent {
    let body = EventBody::Member { user: user(removed), role: None, members: 1, previous: None };
    let event = Event { room: room(1), seq, ordinal: 0, at: seq, user: user(9), cmid: Default::default(), body };
    EncodedEvent::new(ServerEvent::Event(event))
}

#[test]
fn a_removed_user_sees_the_removal_and_nothing_after_it() {
    let edge = TestEdge::new();
    let (mut removed, _) = edge.member(user(1), &[room(1), room(2)]);
    let (mut second_device, _) = edge.member(user(1), &[room(1)]);
    let (mut stays, _) = edge.member(user(2), &[room(1)]);
    edge.broadcast(room(1), vec![message(room(1), 1, "before")]);
    edge.send_command(WorkerCommand::Batch { room: room(1), events: vec![removal(2, 1)], removed: Some(user(1)) });
    edge.broadcast(room(1), vec![message(room(1), 3, "after")]);
    edge.broadcast(room(2), vec![message(room(2), 77, "elsewhere")]);
    assert_eq!(seqs(&mut removed, 3), [1, 2, 77]);
    assert_eq!(seqs(&mut stays, 3), [1, 2, 3]);
    assert_eq!(seqs(&mut second_device, 2), [1, 2]);
    second_device.send_text(r#"{"ping":{"id":1}}"#);
    assert!(matches!(second_device.event(), ServerEvent::Pong(_)));
}

#[test]
fn removal_before_the_initial_sync_is_the_last_event_delivered() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.hello(Format::Json);
    [1, 2].into_iter().for_each(|n| edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(n) }));
    edge.send_command(WorkerCommand::Batch { room: room(1), events: vec![removal(2, 1)], removed: Some(user(1)) });
    edge.broadcast(room(1), vec![message(room(1), 3, "after")]);
    edge.complete_sync(connection, user(1));
    edge.broadcast(room(1), vec![message(room(1), 4, "later")]);
    edge.broadcast(room(2), vec![message(room(2), 77, "elsewhere")]);
    assert!(matches!(client.event(), ServerEvent::Ready(_)));
    assert_eq!(seqs(&mut client, 2), [2, 77]);
}

#[test]
fn worker_reports_the_subscriptions_that_earlier_commands_leave() {
    let edge = TestEdge::new();
    let (_client, connection) = edge.member(user(1), &[room(1), room(2)]);
    edge.send_command(WorkerCommand::Batch { room: room(1), events: vec![removal(2, 1)], removed: Some(user(1)) });
    edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(3) });
    assert_eq!(edge.subscriptions(connection), Some(vec![room(2), room(3)]));
    edge.send_command(WorkerCommand::Close { connection, code: CloseCode::Busy });
    assert_eq!(edge.subscriptions(connection), None);
}

#[test]
fn join_for_another_user_does_not_subscribe_the_connection() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.member(user(1), &[room(1)]);
    edge.send_command(WorkerCommand::Join { connection, user: user(2), room: room(2) });
    edge.broadcast(room(2), vec![message(room(2), 5, "in another room")]);
    edge.broadcast(room(1), vec![message(room(1), 1, "ours")]);
    assert_eq!(seqs(&mut client, 1), [1]);
}

#[test]
fn unsubscribed_connection_receives_no_more_room_events() {
    let edge = TestEdge::new();
    let (mut client, connection) = edge.member(user(1), &[room(1), room(2)]);
    edge.broadcast(room(1), vec![message(room(1), 1, "one")]);
    edge.send_command(WorkerCommand::Leave { connection, room: room(1) });
    edge.broadcast(room(1), vec![message(room(1), 2, "two")]);
    edge.broadcast(room(2), vec![message(room(2), 50, "other")]);
    assert_eq!(seqs(&mut client, 2), [1, 50]);
    edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
    edge.broadcast(room(1), vec![message(room(1), 3, "three")]);
    assert_eq!(seqs(&mut client, 1), [3]);
}

#[test]
fn event_batch_is_one_frame_for_new_clients_and_split_for_old() {
    let edge = TestEdge::new();
    let all = [Format::Json, Format::MessagePack];
    let old = all.map(|format| edge.member_in(format, user(1), &[room(1)]).0);
    let new = all.map(|format| edge.member_at("/v1/ws?level=2", format, user(2), &[room(1)]).0);
    let reaction = |seq| {
        let body = EventBody::React { target: 1, emoji: "👋".into(), on: true };
        Event { room: room(1), seq, ordinal: 1, at: seq, user: user(9), cmid: Default::default(), body }
    };
    let many = Events { room: room(1), events: vec![reaction(2), reaction(3)] };
    edge.broadcast(room(1), vec![message(room(1), 1, "one"), EncodedEvent::new(ServerEvent::Events(many.clone()))]);
    edge.broadcast(room(1), vec![message(room(1), 4, "four")]);
    for mut client in old {
        assert_eq!(seqs(&mut client, 4), [1, 2, 3, 4]);
    }
    for mut client in new {
        assert_eq!(seqs(&mut client, 1), [1]);
        assert_eq!(client.event(), ServerEvent::Events(many.clone()));
        assert_eq!(seqs(&mut client, 1), [4]);
    }
}

#[test]
fn typing_reaches_all_members_except_the_typist() {
    let edge = TestEdge::new();
    let (mut typist, connection) = edge.member(user(1), &[room(1)]);
    let (mut other, _) = edge.member(user(2), &[room(1)]);
    let typing = ServerEvent::Typing(Typing { room: room(1), users: vec![user(1)], count: 1 });
    edge.send_command(WorkerCommand::Ephemeral { room: room(1), event: EncodedEvent::new(typing.clone()), except: Some(connection) });
    edge.broadcast(room(1), vec![message(room(1), 1, "one")]);
    assert_eq!(other.event(), typing);
    assert_eq!(seqs(&mut other, 1), [1]);
    assert_eq!(seqs(&mut typist, 1), [1]);
}

#[test]
fn sliced_fan_out_keeps_order_while_members_leave() {
    let limits = Limits {
        slice_members: 4,
        connections_per_address_max: 1000,
        unauthenticated_per_address_max: 1000,
        connections_per_user_max: 1000,
        ..Limits::default()
    };
    let edge = TestEdge::with(limits);
    let mut members: Vec<_> = (0..30)
        .map(|n| {
            let format = if n % 3 == 0 { Format::MessagePack } else { Format::Json };
            edge.member_in(format, user(n), &[room(1)])
        })
        .collect();
    let mut leavers = members.split_off(20);
    for seq in 1..=200 {
        edge.broadcast(room(1), vec![message(room(1), seq, "text")]);
        if seq % 20 == 0
            && let Some((client, connection)) = leavers.pop()
        {
            if seq % 40 == 0 {
                drop(client);
            } else {
                edge.send_command(WorkerCommand::Close { connection, code: CloseCode::Revoked });
            }
        }
    }
    for (client, _) in &mut members {
        assert_eq!(seqs(client, 200), (1..=200).collect::<Vec<u64>>());
    }
}

#[test]
fn reused_slab_index_ignores_commands_for_the_old_connection() {
    let edge = TestEdge::new();
    let (old, old_connection) = edge.member(user(1), &[room(1)]);
    drop(old);
    assert!(matches!(edge.next_worker_event(), hubbub_edge::WorkerEvent::Closed { .. }));
    let (mut new, new_connection) = edge.member(user(2), &[room(2)]);
    assert_eq!(new_connection.index, old_connection.index);
    assert_ne!(new_connection.generation, old_connection.generation);
    edge.send_command(WorkerCommand::Close { connection: old_connection, code: CloseCode::Revoked });
    edge.send_command(WorkerCommand::Join { connection: old_connection, user: user(1), room: room(1) });
    edge.broadcast(room(1), vec![message(room(1), 1, "not for you")]);
    edge.broadcast(room(2), vec![message(room(2), 5, "for you")]);
    assert_eq!(seqs(&mut new, 1), [5]);
}

#[test]
fn worker_panic_closes_its_connections_and_the_worker_recovers() {
    let edge = TestEdge::new();
    let (mut bystander, _) = edge.member(user(2), &[room(1)]);
    let (mut culprit, _) = edge.member(user(1), &[room(1)]);
    culprit.send_text(&format!(r#"{{"signal":{{"room":"{}","kind":"{PANIC}","data":""}}}}"#, room(1)));
    assert_eq!(culprit.next(), Received::End);
    assert_eq!(bystander.next(), Received::End);
    assert!(matches!(edge.next_worker_event(), hubbub_edge::WorkerEvent::Closed { user: Some(_), .. }));
    assert!(matches!(edge.next_worker_event(), hubbub_edge::WorkerEvent::Closed { user: Some(_), .. }));
    let (mut reconnected, _) = edge.member(user(1), &[room(1)]);
    edge.broadcast(room(1), vec![message(room(1), 1, "still here")]);
    assert_eq!(seqs(&mut reconnected, 1), [1]);
}

#[test]
fn batch_queued_during_a_sliced_fan_out_is_delivered() {
    let limits = Limits { slice_members: 1, unauthenticated_per_address_max: 1000, ..Limits::default() };
    let edge = TestEdge::with(limits);
    let mut members: Vec<Client> = (0..100).map(|n| edge.member(user(n), &[room(1)]).0).collect();
    for seq in 1..=20 {
        // The first member has the event and the last does not yet, so the next batch arrives during this fan-out.
        edge.broadcast(room(1), vec![message(room(1), seq * 2 - 1, "odd")]);
        assert_eq!(seqs(&mut members[0], 1), [seq * 2 - 1]);
        edge.broadcast(room(1), vec![message(room(1), seq * 2, "even")]);
        for (n, member) in members.iter_mut().enumerate() {
            let expected = [seq * 2 - 1, seq * 2];
            assert_eq!(seqs(member, if n == 0 { 1 } else { 2 }), expected[usize::from(n == 0)..]);
        }
    }
}

#[test]
fn events_of_one_iteration_reach_the_sink_in_one_call() {
    let edge = TestEdge::new();
    let (mut client, _) = edge.member(user(1), &[room(1)]);
    let typing = frame(0x81, br#"{"typing":{"room":"00000000-0000-0000-0000-000000000001","on":true}}"#);
    client.write(&typing.repeat(3));
    (0..3).for_each(|_| drop(edge.next_client_event()));
    assert_eq!(edge.sink_batch_sizes.lock().unwrap().last(), Some(&3));
}

#[test]
fn a_client_of_an_older_level_receives_a_placeholder_for_a_newer_event() {
    let (edge, deleted) = (TestEdge::new(), EventBody::RoomDeleted { workspace: room(2) });
    let mut clients = Vec::new();
    for (level, body) in [(1, EventBody::Erased), (2, EventBody::Erased), (3, deleted.clone())] {
        for format in [Format::Json, Format::MessagePack] {
            clients.push((edge.member_at(&format!("/v1/ws?level={level}"), format, user(level), &[room(1)]).0, body.clone()));
        }
    }
    let event =
        |body| ServerEvent::Event(Event { room: room(1), seq: 1, ordinal: 0, at: 1, user: user(9), cmid: Default::default(), body });
    edge.broadcast(room(1), vec![EncodedEvent::new(event(deleted))]);
    for (mut client, body) in clients {
        assert_eq!(client.event(), event(body));
    }
}
