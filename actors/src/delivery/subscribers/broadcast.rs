//! Queues responses and committed events for the I/O workers and for subscribed nodes, with one batch for each.

use std::sync::Arc;

use cluster::NodeId;
use schema::limits::{EVENTS_FRAME_BYTES_MAX, EVENTS_FRAME_MAX};
use schema::peer::trace::Step;
use schema::peer::{Outcome, PeerMessage};
use schema::server::Events;
use schema::{Event, RoomId, ServerEvent};
use smallvec::SmallVec;

use super::reaction_buffer::is_reaction;
use super::{AddressedResponse, Entry, Subscribers, remote};
use crate::delivery::member_run::Change;
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand};
use crate::history::access_after;
use crate::journal::weight;
use crate::telemetry::metrics::metrics;

/// Output grouped by destination, so that each I/O worker and node gets one batch. Nodes are sent theirs first.
#[derive(Default)]
pub(super) struct Outgoing {
    workers: SmallVec<(u16, SmallVec<WorkerCommand, 2>), 1>,
    nodes: Vec<(NodeId, Vec<(u64, Outcome)>)>,
}

impl Outgoing {
    fn from_responses(responses: Vec<AddressedResponse>) -> Self {
        let mut outgoing = Self::default();
        for response in responses {
            match response {
                AddressedResponse::Connection(connection, event) => {
                    outgoing.add(connection.worker, WorkerCommand::Send { connection, event: EncodedEvent::new(event) })
                }
                AddressedResponse::Node(node, token, outcome) => match outgoing.nodes.iter_mut().find(|(other, _)| *other == node) {
                    Some((_, outcomes)) => outcomes.push((token, outcome)),
                    None => outgoing.nodes.push((node, vec![(token, outcome)])),
                },
            }
        }
        outgoing
    }
    pub(super) fn add(&mut self, worker: u16, command: WorkerCommand) {
        match self.workers.iter_mut().find(|(other, _)| *other == worker) {
            Some((_, commands)) => commands.push(command),
            None => self.workers.push((worker, SmallVec::from([command]))),
        }
    }
}

impl Subscribers {
    /// Broadcasts a room's applied events, in order, to every subscribed I/O worker and node. Events up to the broadcast head are skipped,
    /// so repeating them is harmless. After a gap, the room's local connections are closed, so that they reconnect and resume.
    pub fn broadcast(&self, room: RoomId, events: &[Arc<Event>]) {
        self.broadcast_with_responses(room, events, Vec::new());
    }

    /// Like `broadcast`, but queues the responses first. A worker is woken only when it has both, so the requester gets one write.
    pub(crate) fn broadcast_with_responses(&self, room: RoomId, events: &[Arc<Event>], responses: Vec<AddressedResponse>) {
        let mut outgoing = Outgoing::from_responses(responses);
        // A node that has forwarded a request usually follows the room too, and then gets its response and the events in one frame.
        for (node, outcomes) in &mut outgoing.nodes {
            self.peers.send_with_next(*node, &PeerMessage::Outcomes { outcomes: std::mem::take(outcomes) });
        }
        let mut shard = self.shard(room).lock();
        if let Some(entry) = shard.get_mut(&room) {
            entry.broadcasts += 1;
            entry.removals += events.iter().filter(|event| event.body.removed().is_some()).count() as u32;
            let head = entry.view.as_ref().map_or(0, |view| view.head);
            let fresh: SmallVec<&Arc<Event>, 4> = events.iter().filter(|event| event.seq > head).collect();
            if let Some(remote) = &entry.remote {
                // A remote subscriber that detects a gap requests the missing events itself.
                remote::send_events((&self.peers, &self.tracer), room, remote.subscriptions.followers(), &fresh);
            }
            entry.log_for_receipts(&fresh);
            if let Some(view) = entry.view.as_mut() {
                let is_contiguous = fresh.first().is_none_or(|event| event.seq == head + 1);
                debug_assert!(fresh.is_sorted_by(|a, b| a.seq < b.seq), "room {room} was broadcast out of order");
                let members_before = view.members;
                let previous_at = view.at;
                fresh.iter().for_each(|event| view.apply(event));
                if is_contiguous {
                    // A viewer must not receive any event after the one that closes the room, and gets totals where reactions end.
                    let has_audience = entry.audience.is_some();
                    let ends_reactions = |event: &Event, next: &Event| has_audience && is_reaction(event) && !is_reaction(next);
                    let allows_runs = entry.allows_member_runs(members_before);
                    let ends_run = |event: &Event, next: &Event| allows_runs && Change::of(event) != Change::of(next);
                    let ends_chunk = |event: &Event, next: &Event| ends_reactions(event, next) || ends_run(event, next);
                    for events in fresh.chunk_by(|event, next| access_after(event).is_none() && !ends_chunk(event, next)) {
                        entry.announce_totals_before(room, events, &mut outgoing);
                        let is_in_run = allows_runs && entry.hold_members(room, events, previous_at, &self.buffered, &mut outgoing);
                        if !is_in_run && (entry.held.is_some() || entry.should_buffer(events)) {
                            entry.buffer_reactions(room, events, &self.buffered, &mut outgoing);
                        } else if !is_in_run {
                            add_batches(room, &entry.workers, events, &mut outgoing);
                        }
                        entry.update_audience(room, events, &mut outgoing);
                    }
                    self.schedule_totals(room, entry);
                    self.trace(room, entry, &fresh, &mut outgoing);
                } else {
                    entry.disconnect_all(room, &mut outgoing);
                }
                entry.wake_joins();
            }
        }
        outgoing.nodes.iter().for_each(|(node, _)| self.peers.send_batch(*node));
        // Pushed under the lock, so that a concurrent join is queued after these events.
        self.push(outgoing);
    }

    /// Records the broadcast of traced events, and asks the I/O workers to record their writes.
    fn trace(&self, room: RoomId, entry: &Entry, fresh: &[&Arc<Event>], outgoing: &mut Outgoing) {
        let Some(write_trace) = self.tracer.write_trace(fresh.iter().copied()) else { return };
        let nodes: Vec<u64> = entry.remote.iter().flat_map(|remote| remote.subscriptions.followers()).map(|node| node.0).collect();
        fresh.iter().for_each(|event| self.tracer.record_event(event, || Step::Broadcast { nodes: nodes.clone() }));
        for (worker, _) in &entry.workers {
            outgoing.add(*worker, WorkerCommand::Traced { room, writing: write_trace.clone() });
        }
    }

    pub fn respond(&self, responses: Vec<AddressedResponse>) {
        let mut outgoing = Outgoing::from_responses(responses);
        for (node, outcomes) in std::mem::take(&mut outgoing.nodes) {
            self.peers.send(node, &PeerMessage::Outcomes { outcomes });
        }
        self.push(outgoing);
    }
    pub(super) fn push(&self, outgoing: Outgoing) {
        outgoing.workers.into_iter().for_each(|(worker, commands)| self.queues[usize::from(worker)].push_all(commands));
    }
}

/// Adds the events to `outgoing` as `WorkerCommand::Batch` for each subscribed I/O worker, which writes them to its sockets.
pub(super) fn add_batches(room: RoomId, workers: &[(u16, u32)], fresh: &[&Arc<Event>], outgoing: &mut Outgoing) {
    for batch in cut_at_removals(fresh) {
        let encoded: Vec<EncodedEvent> = frames(room, batch).into_iter().map(EncodedEvent::new).collect();
        let removed = batch.last().and_then(|event| event.body.removed());
        metrics().broadcast.increment(batch.len() as u64);
        for ((worker, _), events) in workers.iter().zip(std::iter::repeat_n(encoded, workers.len())) {
            outgoing.add(*worker, WorkerCommand::Batch { room, events, removed });
        }
    }
}

/// Splits after each removal, because a user who is removed at seq k must not receive k + 1.
fn cut_at_removals<'a, 'b>(events: &'b [&'a Arc<Event>]) -> impl Iterator<Item = &'b [&'a Arc<Event>]> {
    events.split_inclusive(|event: &&Arc<Event>| event.body.removed().is_some())
}

/// Groups events into frames. Consecutive reactions share a frame of bounded size; any other event has its own.
fn frames(room: RoomId, events: &[&Arc<Event>]) -> Vec<ServerEvent> {
    let mut count = 1;
    let mut bytes = 0;
    let runs = events.chunk_by(|event, next| {
        bytes += weight(event);
        count += 1;
        let joins = is_reaction(event) && is_reaction(next) && count <= EVENTS_FRAME_MAX && bytes + weight(next) <= EVENTS_FRAME_BYTES_MAX;
        if !joins {
            (count, bytes) = (1, 0);
        }
        joins
    });
    let owned = |event: &&Arc<Event>| Event::clone(event);
    let frame = |run: &[&Arc<Event>]| match run {
        [one] => ServerEvent::Event(owned(one)),
        many => ServerEvent::Events(Events { room, events: many.iter().map(owned).collect() }),
    };
    runs.map(frame).collect()
}

#[cfg(test)]
mod tests {
    use super::super::reaction_buffer::tests::{message, reaction};
    use super::*;

    #[test]
    fn consecutive_reactions_share_a_frame_of_bounded_size() {
        let mut events: Vec<_> = (1..=EVENTS_FRAME_MAX as u64 + 2).map(reaction).collect();
        events.extend([message(2000), message(2001), reaction(2002)]);
        let frames = frames(RoomId::default(), &events.iter().collect::<Vec<_>>());
        let lengths: Vec<usize> = frames
            .iter()
            .map(|frame| match frame {
                ServerEvent::Events(many) => many.events.len(),
                _ => 1,
            })
            .collect();
        assert_eq!(lengths, [EVENTS_FRAME_MAX, 2, 1, 1, 1]);
        assert!(matches!(frames[4], ServerEvent::Event(_)));
    }
}
