//! Counts a member's unread messages at read time: those above the read marker, without own, deleted, silent and imported ones.

use std::collections::BTreeSet;
use std::sync::Arc;

use schema::server::RoomState;
use schema::{Event, EventBody, RoomKind, UserId, limits};
use store::Error;

use super::Reader;

/// How far a count looks back in a room with imported or silent messages. Clients keep this many `uncounted` seqs.
const EXTENDED_EVENTS_MAX: u64 = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unread {
    pub count: u64,
    /// The seqs of the messages that `count` leaves out, in ascending order.
    pub uncounted: Vec<u64>,
}

/// Which of other users' messages an unread count includes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Counted {
    All,
    /// Leaves out the replies that were sent only to a thread, except in direct rooms.
    Timeline,
}

impl Reader {
    /// Reads at most the newest `limits::UNREAD_EVENTS_MAX` events, or more if it finds imported or silent messages. Older messages
    /// above the read marker all count as unread, including the user's own.
    pub(crate) async fn count_unread(&self, user: UserId, state: &RoomState, counted: Counted) -> Result<Unread, Error> {
        if state.unread_from.is_none() && state.ordinal <= state.read_ordinal {
            return Ok(Unread::default());
        }
        let after = state.unread_from.map_or(state.read_seq, |from| from.saturating_sub(1)).clamp(1, state.head.max(1));
        let read_ordinal = match state.unread_from {
            Some(_) => self.events(state.room, after, after).await?.first().map_or(0, |event| event.ordinal),
            None => state.read_ordinal,
        };
        let first = after.max(state.head.saturating_sub(limits::UNREAD_EVENTS_MAX));
        let skips_replies = counted == Counted::Timeline && state.kind != RoomKind::Direct;
        let mut events = self.events(state.room, first, state.head).await?;
        let starts_in_import = events.first().is_some_and(|event| event.origin().is_some());
        if first > after && (starts_in_import || events.iter().any(|event| is_silent(event))) {
            events = self.events(state.room, after.max(state.head.saturating_sub(EXTENDED_EVENTS_MAX)), state.head).await?;
        }
        let uncounted = uncounted(user, after, skips_replies, &events);
        let count = state.ordinal.saturating_sub(read_ordinal).saturating_sub(uncounted.len() as u64);
        // A room that was marked as unread always shows a badge.
        Ok(Unread { count: count.max(u64::from(state.unread_from.is_some())), uncounted })
    }
}

/// The messages above `after` that do not count. The first event only supplies an ordinal, which tells an erased message from an erased edit.
fn uncounted(user: UserId, after: u64, skips_replies: bool, events: &[Arc<Event>]) -> Vec<u64> {
    let seqs = events.iter().zip(events.iter().skip(1)).filter_map(|(previous, event)| match event.body {
        EventBody::Message(_) if event.user == user || event.origin().is_some() || is_silent(event) => Some(event.seq),
        EventBody::Message(ref message) if skips_replies && message.thread.is_some_and(|thread| !thread.broadcast) => Some(event.seq),
        EventBody::Erased if event.ordinal > previous.ordinal => Some(event.seq),
        EventBody::Delete { target, .. } if target > after => Some(target),
        _ => None,
    });
    Vec::from_iter(seqs.collect::<BTreeSet<u64>>())
}

fn is_silent(event: &Event) -> bool {
    matches!(&event.body, EventBody::Message(message) if message.is_silent())
}
