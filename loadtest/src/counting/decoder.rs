//! Pure. Reduces a server's messages to what a client acts on. Most clients receive the same bytes, so each distinct message is parsed once
//! per thread and afterwards recognised by its hash.

use std::collections::hash_map::{Entry, HashMap};
use std::ops::Range;

use anyhow::{Context, Result, bail, ensure};
use schema::heartbeat::HEARTBEAT_LEVEL;
use schema::snapshot::MessageTotals;
use schema::viewer::SubscriptionStart;
use schema::wire::Format;
use schema::{ErrorCode, Event, EventBody, RoomId, ServerEvent};
use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::text::Finder;
use crate::run::{Liveness, Message};

/// The cache is emptied at this size.
const CACHED_MAX: usize = 1 << 14;

#[derive(Debug, PartialEq, Eq)]
pub enum Update {
    /// The stream continues after `head`. With `replay`, the events since the viewer's position are included.
    Subscribed {
        head: u64,
        liveness: Option<Liveness>,
        replay: Option<Batch>,
    },
    /// Replaces `Subscribed` at level 5. The batch ends at the head.
    Snapshot {
        batch: Batch,
        is_resumed: bool,
        likes: u64,
        liveness: Liveness,
    },
    /// These seqs are reactions. `likes` is the new total of the liked message.
    Totals {
        seqs: Range<u64>,
        likes: Option<u64>,
    },
    /// The connection of a user who is not a member is ready.
    SignedIn,
    /// A member's connection is ready. Missed events follow as `Events` or `Gap`.
    Ready {
        head: u64,
        liveness: Liveness,
    },
    Events(Batch),
    Gap {
        room: RoomId,
        from: u64,
        to: u64,
    },
    /// The server has dropped events up to `head`, because the client read too slowly.
    Behind {
        room: RoomId,
        head: u64,
    },
    Page {
        batch: Batch,
        is_backwards: bool,
    },
    /// The request with this id succeeded.
    Acknowledged(u32),
    OverBudget {
        retry_after_ms: u32,
    },
    /// A temporary error for the request `id`.
    Deferred {
        id: u32,
        retry_after_ms: u32,
        code: ErrorCode,
    },
    /// The server asks for a new connection.
    Reconnect,
    Ignored,
}

/// The events in a range of seqs. Snapshots and their pages leave some out, such as reactions.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Batch {
    pub room: RoomId,
    pub seqs: Range<u64>,
    /// The room's head, in a page of history.
    pub head: u64,
    /// The ordinal of the last event.
    pub ordinal: u64,
    /// The seq and number of each post with a numbered text.
    pub posts: Vec<(u64, u64)>,
    /// The messages of all senders.
    pub messages: Vec<Message>,
}

/// Where a decoder's messages come from.
#[derive(Clone, Copy)]
pub enum Source {
    /// Events of any other room are a violation.
    Room(RoomId),
    AnyRoom,
    /// Its offsets take the place of seqs.
    Centrifugo,
}

pub struct Decoder {
    source: Source,
    /// The seq of the message whose total is reported.
    liked: Option<u64>,
    cache: HashMap<u64, Update>,
}

impl Decoder {
    pub fn new(source: Source, liked: Option<u64>) -> Self {
        Self { source, liked, cache: HashMap::new() }
    }

    /// Fails on a malformed message, a permanent error, or events that are out of order.
    pub fn decode(&mut self, message: &[u8]) -> Result<&Update> {
        if self.cache.len() >= CACHED_MAX {
            self.cache.clear();
        }
        Ok(match self.cache.entry(xxh3_64(message)) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(match self.source {
                Source::Room(room) => parse_hubbub(message, Some(room), self.liked)?,
                Source::AnyRoom => parse_hubbub(message, None, self.liked)?,
                Source::Centrifugo => parse_centrifugo(message)?,
            }),
        })
    }
}

fn parse_hubbub(message: &[u8], room: Option<RoomId>, liked: Option<u64>) -> Result<Update> {
    let event = ServerEvent::decode(Format::Json, message).map_err(|error| anyhow::anyhow!("a malformed message: {}", error.0))?;
    Ok(match event {
        ServerEvent::Event(event) => Update::Events(batch(std::slice::from_ref(&event), room.unwrap_or(event.room))?),
        ServerEvent::Events(frame) => Update::Events(batch(&frame.events, room.unwrap_or(frame.room))?),
        ServerEvent::History(page) => {
            let batch = Batch { head: page.head, ..batch(&page.events, room.unwrap_or(page.room))? };
            Update::Page { batch, is_backwards: false }
        }
        ServerEvent::Subscribed(frame) => {
            let room = room.context("a subscription that nobody asked for")?;
            let replay = matches!(frame.start, SubscriptionStart::Resumed).then(|| batch(&frame.events, room)).transpose()?;
            Update::Subscribed { head: frame.head, liveness: Some(Liveness::new(frame.heartbeat_ms, true)), replay }
        }
        ServerEvent::Ready(ready) => {
            let Some(state) = ready.rooms.iter().find(|state| Some(state.room) == room) else { return Ok(Update::SignedIn) };
            Update::Ready { head: state.head, liveness: Liveness::new(ready.heartbeat_ms, ready.level < HEARTBEAT_LEVEL) }
        }
        ServerEvent::Gap(gap) => Update::Gap { room: gap.room, from: gap.from, to: gap.to },
        ServerEvent::Ok(done) => Update::Acknowledged(done.id),
        ServerEvent::Error(refusal) if refusal.code == ErrorCode::Forbidden => {
            let retry_after_ms = refusal.retry_after_ms.with_context(|| format!("a request was refused: {}", refusal.message))?;
            Update::OverBudget { retry_after_ms }
        }
        ServerEvent::Error(refusal) => {
            ensure!(refusal.code.is_temporary(), "a request was refused with `{}`: {}", refusal.code.text(), refusal.message);
            Update::Deferred { id: refusal.id, retry_after_ms: refusal.retry_after_ms.unwrap_or(0), code: refusal.code }
        }
        ServerEvent::Behind(behind) => Update::Behind { room: behind.room, head: behind.head },
        ServerEvent::Reconnect(_) => Update::Reconnect,
        ServerEvent::Unsubscribed(frame) => bail!("the server ended the subscription: {:?}", frame.reason),
        other => room.map_or(Ok(Update::Ignored), |room| parse_level_5(other, room, liked))?,
    })
}

fn parse_level_5(frame: ServerEvent, room: RoomId, liked: Option<u64>) -> Result<Update> {
    let likes = |totals: &[MessageTotals]| -> Option<u64> {
        let entry = totals.iter().find(|entry| Some(entry.seq) == liked)?;
        Some(entry.counts.iter().map(|total| u64::from(total.count)).sum())
    };
    Ok(match frame {
        ServerEvent::Snapshot(frame) => {
            let events = frame.messages.iter().map(|entry| &entry.event).chain(&frame.events);
            let batch = sparse_batch(events, frame.from..frame.head + 1, room)?;
            let likes = likes(&frame.totals).unwrap_or(0);
            let liveness = Liveness::new(frame.heartbeat_ms, false);
            Update::Snapshot { batch, is_resumed: frame.start == SubscriptionStart::Resumed, likes, liveness }
        }
        ServerEvent::ReactionTotals(frame) => Update::Totals { seqs: frame.from..frame.to + 1, likes: likes(&frame.totals) },
        ServerEvent::ViewerPage(page) => {
            let events = page.messages.iter().map(|entry| &entry.event);
            Update::Page { batch: sparse_batch(events, page.from..page.to + 1, room)?, is_backwards: true }
        }
        _ => Update::Ignored,
    })
}

/// The events must be consecutive.
fn batch(events: &[Event], room: RoomId) -> Result<Batch> {
    let first = events.first().map_or(0, |event| event.seq);
    sparse_batch(events.iter(), first..first + events.len() as u64, room)
}

/// The events must ascend within `seqs`.
fn sparse_batch<'a>(events: impl Iterator<Item = &'a Event>, seqs: Range<u64>, room: RoomId) -> Result<Batch> {
    let mut remaining = seqs.clone();
    let mut batch = Batch { room, seqs, ..Batch::default() };
    for event in events {
        let seq = event.seq;
        ensure!(event.room == room, "an event of room {} arrived", event.room);
        ensure!(remaining.contains(&seq), "one message has seq {seq} where a seq in {remaining:?} is due");
        remaining.start = seq + 1;
        batch.messages.extend(Message::of(event)?);
        if let EventBody::Message(message) = &event.body {
            batch.posts.extend(Finder::default().find(message.text.as_bytes()).map(|(_, number)| (seq, number)));
        }
        batch.ordinal = event.ordinal;
    }
    Ok(batch)
}

fn parse_centrifugo(message: &[u8]) -> Result<Update> {
    let reply: Value = serde_json::from_slice(message).context("a malformed message")?;
    let publication = &reply["push"]["pub"];
    if let (Some(seq), Some(text)) = (publication["offset"].as_u64(), publication["data"].as_str()) {
        let messages = vec![Message::published(seq, text)?];
        return Ok(Update::Events(Batch { seqs: seq..seq + 1, ordinal: seq, messages, ..Batch::default() }));
    }
    if reply["subscribe"]["recoverable"] == true {
        return Ok(Update::Subscribed { head: reply["subscribe"]["offset"].as_u64().unwrap_or(0), liveness: None, replay: None });
    }
    ensure!(reply["connect"].is_object(), "an unexpected message: {reply}");
    Ok(Update::Ignored)
}

#[cfg(test)]
mod tests {
    use schema::server::Events;

    use super::*;
    use crate::counting::text;
    use crate::fixtures::{event, room};

    fn frame(events: &[(u64, EventBody)]) -> Vec<u8> {
        let events = events.iter().map(|(seq, body)| event(*seq, body.clone())).collect();
        Format::Json.encode(&ServerEvent::Events(Events { room: room(), events })).to_vec()
    }

    fn post(number: u64) -> EventBody {
        let mut message = schema::event::Message::default();
        text::write(&mut message.text, 0, number);
        EventBody::Message(message)
    }

    #[test]
    fn posts_are_found_among_other_events_and_parsed_once() {
        let mut decoder = Decoder::new(Source::AnyRoom, None);
        let bytes = frame(&[(7, post(1)), (8, EventBody::Delete { target: 7, reason: None }), (9, post(2))]);
        for _ in 0..2 {
            let Update::Events(batch) = decoder.decode(&bytes).unwrap() else { panic!("not a batch") };
            assert_eq!((&batch.seqs, batch.ordinal, batch.messages.len()), (&(7..10), 9, 2));
            assert_eq!(batch.posts, [(7, 1), (9, 2)]);
        }
        assert_eq!(decoder.cache.len(), 1);
    }

    #[test]
    fn a_hole_in_a_batch_or_another_room_is_a_violation() {
        let decode = |source, bytes: Vec<u8>| Decoder::new(source, None).decode(&bytes).is_ok();
        assert!(!decode(Source::AnyRoom, frame(&[(7, post(1)), (9, post(2))])));
        assert!(!decode(Source::Room(RoomId::from_bytes([3; 16])), frame(&[(7, post(1))])));
    }
}
