//! Pure. What an unread count needs to know about consecutive events.

use std::sync::Arc;

use schema::{Event, EventBody, UserId};

/// Who a message is unread for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// It is silent, imported or erased.
    Nobody,
    AllBut {
        author: UserId,
        is_thread_only: bool,
    },
}

/// Consecutive messages with the same audience, as offsets from the chunk's `after`.
struct Run {
    first: u16,
    last: u16,
    audience: Audience,
}

pub(super) struct Chunk {
    /// The seq before the chunk's first event.
    pub after: u64,
    /// The targets of the chunk's deletions.
    pub deleted: Vec<u64>,
    /// The highest floor that the chunk sets, or 0.
    pub floor: u64,
    runs: Vec<Run>,
}

impl Chunk {
    /// `events` start at the seq `after`. That event only supplies an ordinal, which tells an erased message from an erased edit.
    pub fn new(after: u64, events: &[Arc<Event>]) -> Self {
        let mut chunk = Self { after, deleted: Vec::new(), floor: 0, runs: Vec::new() };
        for (previous, event) in events.iter().zip(events.iter().skip(1)) {
            match &event.body {
                EventBody::Message(message) if message.silent || message.origin.is_some() => chunk.push(event.seq, Audience::Nobody),
                EventBody::Message(message) => {
                    let is_thread_only = message.thread.is_some_and(|thread| !thread.broadcast);
                    chunk.push(event.seq, Audience::AllBut { author: event.user, is_thread_only });
                }
                EventBody::Erased if event.ordinal > previous.ordinal => chunk.push(event.seq, Audience::Nobody),
                EventBody::Delete { target, .. } => chunk.deleted.push(*target),
                EventBody::HistoryDropped { through, .. } => chunk.floor = chunk.floor.max(*through),
                _ => {}
            }
        }
        chunk
    }

    fn push(&mut self, seq: u64, audience: Audience) {
        let offset = u16::try_from(seq - self.after).expect("a chunk has a few hundred events");
        match self.runs.last_mut() {
            Some(run) if run.last + 1 == offset && run.audience == audience => run.last = offset,
            _ => self.runs.push(Run { first: offset, last: offset, audience }),
        }
    }

    /// The seq and audience of each message, newest first.
    pub fn messages(&self) -> impl Iterator<Item = (u64, Audience)> {
        let after = self.after;
        self.runs
            .iter()
            .rev()
            .flat_map(move |run| (run.first..=run.last).rev().map(move |offset| (after + u64::from(offset), run.audience)))
    }

    pub fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.runs.capacity() * size_of::<Run>() + self.deleted.capacity() * size_of::<u64>()
    }
}
