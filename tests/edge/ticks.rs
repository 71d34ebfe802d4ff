//! Busy rooms are written in ticks, and each connection still gets exactly the events of its subscription.

use std::sync::Arc;

use actors::history::EncodedPage;
use actors::trace::{self, Tracer};
use actors::worker_queue::{EncodedEvent, ViewerCommand, WorkerCommand};
use hubbub_config::limits::Limits;
use schema::rest::Page;
use schema::server::{Events, Pong};
use schema::snapshot::ReactionTotals;
use schema::wire::Format;
use schema::{ConnectionId, Event, EventBody, ServerEvent};

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::Client;

const MEMBERS: u8 = 40;

fn large_room(limits: Limits) -> (TestEdge, Vec<(Client, ConnectionId)>) {
    let edge = TestEdge::with(limits);
    let members = (0..MEMBERS).map(|n| edge.member(user(n), &[room(1)])).collect();
    (edge, members)
}

/// The `Leave` keeps the worker from merging the batch with the next one.
fn separate_batch(seq: u64, connection: ConnectionId) -> [WorkerCommand; 2] {
    let batch = WorkerCommand::Batch { room: room(1), events: vec![message(room(1), seq, "text")], removed: None };
    [batch, WorkerCommand::Leave { connection, room: room(2) }]
}

fn marker(connection: ConnectionId) -> WorkerCommand {
    WorkerCommand::Send { connection, event: EncodedEvent::new(ServerEvent::Pong(Pong { id: 1 })) }
}

/// The seqs of the next frames, with 0 for a marker.
fn received(client: &mut Client, count: usize) -> Vec<u64> {
    let seq = |event| if let ServerEvent::Event(event) = event { event.seq } else { 0 };
    (0..count).map(|_| seq(client.event())).collect()
}

/// All commands are processed in one iteration, so no time passes between them.
#[test]
fn only_a_burst_is_written_at_once_unless_ticks_are_off() {
    for (tick_ms, immediate) in [(250, 4), (0, 10)] {
        let (edge, mut members) = large_room(Limits { tick_ms, ..Limits::default() });
        let connection = members[0].1;
        edge.queues[0].push_all((1..=10).flat_map(|seq| separate_batch(seq, connection)).chain([marker(connection)]));
        let expected: Vec<u64> = (1..=immediate).chain([0]).chain(immediate + 1..=10).collect();
        assert_eq!(received(&mut members[0].0, 11), expected);
        assert!(received(&mut members[1].0, 10).into_iter().eq(1..=10));
    }
}

#[test]
fn subscriptions_start_and_end_at_their_seq_during_a_tick() {
    let (edge, mut members) = large_room(Limits::default());
    let (mut joiner, joining) = edge.member(user(100), &[]);
    let [bystander, parting, removed, rejoining, repeated] = [0, 1, 2, 3, 4].map(|n| members[n].1);
    let mut commands = Vec::new();
    for seq in 1..=12 {
        commands.extend(separate_batch(seq, bystander));
        match seq {
            6 => commands.extend([parting, rejoining].map(|connection| WorkerCommand::Leave { connection, room: room(1) })),
            7 => commands.push(WorkerCommand::Batch { room: room(1), events: Vec::new(), removed: Some(user(2)) }),
            8 => commands.extend([(joining, 100), (rejoining, 3), (repeated, 4)].map(|(connection, n)| WorkerCommand::Join {
                connection,
                user: user(n),
                room: room(1),
            })),
            _ => {}
        }
    }
    edge.queues[0].push_all(commands.into_iter().chain([marker(bystander)]));
    assert_eq!(received(&mut members[0].0, 13), [1, 2, 3, 4, 0, 5, 6, 7, 8, 9, 10, 11, 12], "the changes do not end the tick");
    edge.queues[0].push_all([joining, parting, removed, rejoining, repeated].map(marker));
    assert_eq!(received(&mut joiner, 5), [9, 10, 11, 12, 0]);
    assert_eq!(received(&mut members[1].0, 7), [1, 2, 3, 4, 5, 6, 0]);
    assert_eq!(received(&mut members[2].0, 8), [1, 2, 3, 4, 5, 6, 7, 0]);
    assert_eq!(received(&mut members[3].0, 11), [1, 2, 3, 4, 5, 6, 9, 10, 11, 12, 0]);
    assert!(received(&mut members[4].0, 13).into_iter().eq((1..=12).chain([0])));
}

#[test]
fn page_that_ends_pull_mode_is_not_followed_by_the_held_events_it_covers() {
    let (edge, mut members) = large_room(Limits::default());
    let (client, connection) = &mut members[0];
    edge.queues[0].push_all([1, 3].into_iter().flat_map(|seq| separate_batch(seq, *connection)));
    assert_eq!(received(client, 2), [1, 0], "`behind` follows the gap");
    let bytes = Format::Json.encode(&Page {
        room: room(1),
        from: 2,
        to: 12,
        head: 12,
        ordinal: 12,
        events: vec![],
        marks: vec![],
        reactions: Vec::new(),
    });
    let page = EncodedPage { room: room(1), to: 12, head: 12, format: Format::Json, bytes };
    let page = WorkerCommand::Page { connection: *connection, id: 1, page };
    edge.queues[0].push_all((4..=12).flat_map(|seq| separate_batch(seq, *connection)).chain([page]).chain(separate_batch(13, *connection)));
    assert_eq!(received(client, 2), [0, 13]);
}

#[test]
fn responses_overtake_a_sliced_fan_out_but_subscriptions_keep_their_seq() {
    let (edge, mut members) = large_room(Limits { slice_members: 4, ..Limits::default() });
    let (mut joiner, joining) = edge.member(user(100), &[]);
    let [parting, last] = [38, 39].map(|n| members[n].1);
    let batch = |seq| WorkerCommand::Batch { room: room(1), events: vec![message(room(1), seq, "text")], removed: None };
    let (join, part) = (
        WorkerCommand::Join { connection: joining, user: user(100), room: room(1) },
        WorkerCommand::Leave { connection: parting, room: room(1) },
    );
    edge.queues[0].push_all([batch(1), marker(last), join, batch(2), part, batch(3)]);
    assert_eq!(received(&mut members[39].0, 4), [0, 1, 2, 3]);
    assert_eq!(received(&mut joiner, 2), [2, 3]);
    edge.send_command(marker(parting));
    assert_eq!(received(&mut members[38].0, 3), [1, 2, 0]);
    members[..38].iter_mut().for_each(|(client, _)| assert_eq!(received(client, 3), [1, 2, 3]));
}

#[test]
fn a_page_or_an_unsubscribe_waits_for_a_fan_out_without_holding_up_other_connections() {
    let (edge, mut members) = large_room(Limits { slice_members: 4, ..Limits::default() });
    let [paging, leaving, last] = [37, 38, 39].map(|n| members[n].1);
    let bytes = Format::Json.encode(&Page {
        room: room(1),
        from: 1,
        to: 1,
        head: 1,
        ordinal: 1,
        events: vec![],
        marks: vec![],
        reactions: Vec::new(),
    });
    edge.queues[0].push_all([
        WorkerCommand::Batch { room: room(1), events: vec![message(room(1), 1, "text")], removed: None },
        WorkerCommand::Page { connection: paging, id: 1, page: EncodedPage { room: room(1), to: 1, head: 1, format: Format::Json, bytes } },
        WorkerCommand::Viewer(ViewerCommand::Stop { connection: leaving, id: 1, room: room(1) }),
        marker(last),
    ]);
    assert_eq!(received(&mut members[39].0, 2), [0, 1]);
    members[37..39].iter_mut().for_each(|(client, _)| assert_eq!(received(client, 2), [1, 0]));
}

#[test]
fn a_trace_does_not_make_responses_wait_for_a_fan_out() {
    let (edge, mut members) = large_room(Limits { slice_members: 4, ..Limits::default() });
    let traced = message(room(1), 1, "text");
    let event = Arc::new(traced.events()[0].clone());
    let tracer = Arc::new(Tracer::new(trace::Config { ratio: 1.0, messages_max: 8 }));
    edge.queues[0].push_all([
        WorkerCommand::Batch { room: room(1), events: vec![traced], removed: None },
        WorkerCommand::Traced { room: room(1), writing: tracer.write_trace([&event].into_iter()).unwrap() },
        marker(members[39].1),
    ]);
    assert_eq!(received(&mut members[39].0, 2), [0, 1]);
}

#[test]
fn reactions_that_viewers_get_as_totals_do_not_make_responses_wait_for_a_fan_out() {
    let (edge, mut members) = large_room(Limits { slice_members: 4, ..Limits::default() });
    let last = members[39].1;
    let like = |seq: u64| {
        let body = EventBody::React { target: 1, emoji: "+".into(), on: true };
        Event { room: room(1), seq, ordinal: 1, at: seq, user: user(1), cmid: Default::default(), body }
    };
    let likes =
        |from: u64| EncodedEvent::new(ServerEvent::Events(Events { room: room(1), events: (from..from + 300).map(like).collect() }));
    let totals = ServerEvent::ReactionTotals(ReactionTotals { room: room(1), from: 2, to: 601, totals: Vec::new() });
    let events = vec![likes(2), likes(302), EncodedEvent::new(totals)];
    let reactions = WorkerCommand::Batch { room: room(1), events, removed: None };
    edge.queues[0].push_all(separate_batch(1, last).into_iter().chain([reactions, marker(last)]));
    assert_eq!(received(&mut members[39].0, 2), [0, 1]);
}

#[test]
fn later_slices_of_a_fan_out_also_get_the_events_that_arrived_meanwhile() {
    let (edge, mut members) = large_room(Limits { slice_members: 4, ..Limits::default() });
    let [first, last] = [0, 39].map(|n| members[n].1);
    // The `Leave` waits for the fan-out, so the marker separates its writes from those of the next tick.
    let after_fan_out = [WorkerCommand::Leave { connection: first, room: room(1) }, marker(last)];
    let batches = (1..=3).flat_map(|seq| separate_batch(seq, first));
    edge.queues[0].push_all(batches.chain(after_fan_out).chain(separate_batch(4, first)));
    assert_eq!(received(&mut members[39].0, 5), [1, 2, 3, 0, 4]);
    members[1..39].iter_mut().for_each(|(client, _)| assert_eq!(received(client, 4), [1, 2, 3, 4]));
    edge.send_command(marker(first));
    assert_eq!(received(&mut members[0].0, 4), [1, 2, 3, 0]);
}
