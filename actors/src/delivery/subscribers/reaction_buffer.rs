//! Pure. Buffers the reactions of a large room until the next tick, so that they share one frame. Any other durable event flushes the
//! buffer and follows it. This module decides the timing, and sends nothing.
//!
//! Invariant: every event comes out exactly once, in seq order.

use std::sync::Arc;

use schema::limits::{EVENTS_FRAME_BYTES_MAX, EVENTS_FRAME_MAX};
use schema::{Event, EventBody};

use crate::journal::weight;

/// Reactions are buffered in rooms with at least this many local connections.
pub const CONNECTIONS_MIN: u32 = 100;
/// Typing, receipts and counts have priority, but reactions wait at most this many ticks.
const TICKS_MAX: u8 = 4;

#[derive(Debug, Default)]
pub(crate) struct ReactionBuffer {
    events: Vec<Arc<Event>>,
    bytes: usize,
    ticks: u8,
    /// Whether the room was sent an ephemeral event since the last tick.
    has_sent_ephemeral: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BufferSize {
    pub events: usize,
    pub bytes: usize,
}

impl ReactionBuffer {
    /// Adds events and returns those to broadcast now: up to the last non-reaction, or all if `may_buffer` is false or the buffer is full.
    pub fn push(&mut self, fresh: &[&Arc<Event>], may_buffer: bool) -> Vec<Arc<Event>> {
        let others = fresh.iter().rposition(|event| !is_reaction(event)).map_or(0, |index| index + 1);
        let (now, later) = fresh.split_at(if may_buffer { others } else { fresh.len() });
        let mut ready = if now.is_empty() { Vec::new() } else { self.flush() };
        ready.extend(now.iter().map(|event| Arc::clone(event)));
        self.bytes += later.iter().map(|event| weight(event)).sum::<usize>();
        self.events.extend(later.iter().map(|event| Arc::clone(event)));
        if self.is_full() {
            ready.extend(self.flush());
        }
        ready
    }

    pub fn flush(&mut self) -> Vec<Arc<Event>> {
        std::mem::take(self).events
    }

    pub fn on_ephemeral(&mut self) {
        self.has_sent_ephemeral = true;
    }

    /// Returns the events to broadcast in this tick.
    pub fn tick(&mut self) -> Vec<Arc<Event>> {
        self.ticks += 1;
        if std::mem::take(&mut self.has_sent_ephemeral) && self.ticks < TICKS_MAX { Vec::new() } else { self.flush() }
    }

    pub fn size(&self) -> BufferSize {
        BufferSize { events: self.events.len(), bytes: self.bytes }
    }
    fn is_full(&self) -> bool {
        self.events.len() >= EVENTS_FRAME_MAX || self.bytes >= EVENTS_FRAME_BYTES_MAX
    }
}

pub(crate) fn is_reaction(event: &Event) -> bool {
    matches!(event.body, EventBody::React { .. })
}

#[cfg(test)]
pub(super) mod tests {
    use schema::event::Message;
    use schema::{Cmid, RoomId, UserId};

    use super::*;

    fn event(seq: u64, body: EventBody) -> Arc<Event> {
        Arc::new(Event { room: RoomId::default(), seq, ordinal: 1, at: seq, user: UserId::default(), cmid: Cmid::default(), body })
    }
    pub fn reaction(seq: u64) -> Arc<Event> {
        event(seq, EventBody::React { target: 1, emoji: "👋".into(), on: true })
    }
    pub fn message(seq: u64) -> Arc<Event> {
        event(seq, EventBody::Message(Message { text: "hi".into(), reply: None, origin: None, ..Default::default() }))
    }
    fn seqs(events: &[Arc<Event>]) -> Vec<u64> {
        events.iter().map(|event| event.seq).collect()
    }
    fn push_events(buffer: &mut ReactionBuffer, fresh: &[Arc<Event>]) -> Vec<u64> {
        seqs(&buffer.push(&fresh.iter().collect::<Vec<_>>(), true))
    }

    #[test]
    fn reactions_wait_for_the_tick_unless_a_message_flushes_them() {
        let mut buffer = ReactionBuffer::default();
        assert_eq!(push_events(&mut buffer, &[reaction(2), reaction(3)]), [0u64; 0]);
        assert_eq!(push_events(&mut buffer, &[reaction(4), message(5), reaction(6)]), [2, 3, 4, 5]);
        assert_eq!(seqs(&buffer.tick()), [6]);
        assert_eq!((seqs(&buffer.tick()), buffer.size()), (vec![], BufferSize::default()));
        assert_eq!(seqs(&buffer.push(&[&reaction(7)], false)), [7], "a small room buffers nothing");
    }

    #[test]
    fn full_buffer_is_flushed_at_once() {
        let mut buffer = ReactionBuffer::default();
        for seq in 1..EVENTS_FRAME_MAX as u64 {
            assert_eq!(push_events(&mut buffer, &[reaction(seq)]), [0u64; 0]);
        }
        assert_eq!(buffer.size().events, EVENTS_FRAME_MAX - 1);
        assert_eq!(push_events(&mut buffer, &[reaction(EVENTS_FRAME_MAX as u64)]).len(), EVENTS_FRAME_MAX);
        let long = |seq| event(seq, EventBody::React { target: 1, emoji: "x".repeat(EVENTS_FRAME_BYTES_MAX / 2), on: true });
        assert_eq!(push_events(&mut buffer, &[long(1)]), [0u64; 0]);
        assert_eq!(push_events(&mut buffer, &[long(2)]), [1, 2]);
        assert_eq!(buffer.size(), BufferSize::default());
    }

    #[test]
    fn client_gets_at_most_five_frames_a_second_including_ephemeral_events() {
        let mut buffer = ReactionBuffer::default();
        let mut seq = 0;
        let mut ready = Vec::new();
        for _second in 0..4 {
            let mut frames = 0;
            for _tick in 0..4 {
                for _ in 0..10 {
                    seq += 1;
                    assert!(push_events(&mut buffer, &[reaction(seq)]).is_empty());
                }
                buffer.on_ephemeral();
                frames += 1;
                let now = buffer.tick();
                frames += usize::from(!now.is_empty());
                ready.extend(seqs(&now));
            }
            assert!(frames <= 5, "{frames} frames");
        }
        assert!(ready.into_iter().eq(1..=seq), "every reaction is delivered");
    }
}
