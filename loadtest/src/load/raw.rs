//! A minimal counting connection. It parses as little of each frame as possible, so that 10,000 connections and a node fit on one machine.
//! It checks the sequence of every room and never resumes: a lost connection fails the run.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use bytes::BytesMut;
use schema::client::{ClientEvent, RequestHeader, RoomCommand};
use schema::wire::Format;
use schema::{ErrorCode, RoomId, ServerEvent};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use xxhash_rust::xxh3::xxh3_64;

use crate::client::frame::{self, Incoming, Message};
use crate::client::{Error, Socket, Target, request};
use crate::users::TestUser;

pub use crate::compat::aliases::load_raw::*;

/// Counters that all connections of a run share.
#[derive(Debug, Default)]
pub struct Counts {
    pub deliveries: AtomicU64,
    /// Deliveries that were out of sequence.
    pub breaks: AtomicU64,
    pub refusals: AtomicU64,
    /// Those of `refusals` that have the code `busy`.
    busy: AtomicU64,
    /// `behind` and `gap` frames: the harness read too slowly, or the node skipped events.
    pub behinds: AtomicU64,
    /// Ephemeral frames.
    pub told: AtomicU64,
    /// Frames that contain one or more events.
    pub frames: AtomicU64,
    /// The most recent batch frames, by hash. All connections receive the same bytes, at different times.
    batch_cache: Mutex<VecDeque<(u64, SeqRange)>>,
    /// Batch frames that were fully decoded.
    pub decoded: AtomicU64,
}

/// How many batches a connection may lag another before a frame must be decoded again.
const BATCH_CACHE_MAX: usize = 256;

/// The events of one batch frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SeqRange {
    room: RoomId,
    from: u64,
    to: u64,
}

impl Counts {
    /// Removes the `busy` responses so far from `refusals`, and returns their number.
    pub(super) fn excuse_busy(&self) -> u64 {
        let busy = self.busy.swap(0, Ordering::Relaxed);
        self.refusals.fetch_sub(busy, Ordering::Relaxed);
        busy
    }

    /// Returns `None` if the frame is not a batch or its events are not consecutive.
    fn batch_range(&self, body: &[u8]) -> Option<SeqRange> {
        if !body.starts_with(br#"{"events":"#) {
            return None;
        }
        let hash = xxh3_64(body);
        let mut batch_cache = self.batch_cache.lock().expect("the lock is not poisoned");
        if let Some((_, range)) = batch_cache.iter().rev().find(|(known, _)| *known == hash) {
            return Some(*range);
        }
        self.decoded.fetch_add(1, Ordering::Relaxed);
        let range = decode_batch(body)?;
        if batch_cache.len() >= BATCH_CACHE_MAX {
            batch_cache.pop_front();
        }
        batch_cache.push_back((hash, range));
        Some(range)
    }
}

fn decode_batch(body: &[u8]) -> Option<SeqRange> {
    let Ok(ServerEvent::Events(batch)) = ServerEvent::from_json(body) else { return None };
    let (from, to) = (batch.events.first()?.seq, batch.events.last()?.seq);
    let in_order = batch.events.iter().map(|event| (event.room, event.seq)).eq((from..=to).map(|seq| (batch.room, seq)));
    in_order.then_some(SeqRange { room: batch.room, from, to })
}

/// The parts of a frame that a benchmark needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FrameSummary {
    Delivered {
        room: RoomId,
        seq: u64,
    },
    Acked {
        id: u32,
    },
    Refused {
        id: u32,
    },
    /// A page of history.
    Page {
        bytes: usize,
    },
    /// The node skipped events.
    Behind,
    /// An ephemeral frame: typing, receipts or the online count.
    Told,
    Other,
}

#[derive(Debug)]
pub struct Reader {
    stream: OwnedReadHalf,
    incoming: Incoming,
    last: HashMap<RoomId, u64>,
    counts: Arc<Counts>,
}

/// Connects, sends `hello` and waits for `ready`.
pub async fn open(target: Target, user: &TestUser, counts: Arc<Counts>) -> Result<(Reader, OwnedWriteHalf), Error> {
    let (socket, ready) = Socket::sign_in(target, user).await?;
    let last = ready.rooms.iter().map(|room| (room.room, room.head)).collect();
    let (stream, buffer) = socket.into_raw();
    let incoming = Incoming::with_buffer(buffer);
    let (read, write) = stream.into_plain().map_err(Error::Lost)?.into_split();
    Ok((Reader { stream: read, incoming, last, counts }, write))
}

impl Reader {
    /// Returns the room's head as of `ready`.
    pub fn head(&self, room: RoomId) -> u64 {
        self.last.get(&room).copied().unwrap_or(0)
    }

    /// Reads until the connection ends, passing every frame to `on_frame`. Returns the reason why it ended.
    pub async fn run(mut self, mut on_frame: impl FnMut(FrameSummary)) -> Error {
        loop {
            loop {
                match self.incoming.next_message() {
                    Ok(Some(Message::Text(body))) if let Some(range) = self.counts.batch_range(&body) => {
                        self.counts.frames.fetch_add(1, Ordering::Relaxed);
                        for seq in range.from..=range.to {
                            self.record_delivery(range.room, seq);
                            on_frame(FrameSummary::Delivered { room: range.room, seq });
                        }
                    }
                    Ok(Some(Message::Text(body))) => {
                        let summary = summarize(&body);
                        self.count(summary, &body);
                        on_frame(summary);
                    }
                    Ok(Some(Message::Close(code))) => return Error::Closed(code),
                    Ok(Some(_)) => {}
                    Ok(None) => break,
                    Err(error) => return error.into(),
                }
            }
            if self.incoming.buffer.is_empty() {
                self.incoming.buffer = BytesMut::new();
            }
            if let Err(error) = self.stream.readable().await {
                return Error::Lost(error);
            }
            if let Err(error) = self.incoming.fill(|buffer| self.stream.try_read_buf(buffer)) {
                return Error::Lost(error);
            }
        }
    }

    fn record_delivery(&mut self, room: RoomId, seq: u64) {
        self.counts.deliveries.fetch_add(1, Ordering::Relaxed);
        let last = self.last.insert(room, seq).unwrap_or(seq - 1);
        if last + 1 != seq {
            self.counts.breaks.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn count(&mut self, summary: FrameSummary, body: &[u8]) {
        match summary {
            FrameSummary::Delivered { room, seq } => {
                self.counts.frames.fetch_add(1, Ordering::Relaxed);
                self.record_delivery(room, seq);
            }
            FrameSummary::Refused { .. } => {
                self.counts.refusals.fetch_add(1, Ordering::Relaxed);
                if matches!(ServerEvent::from_json(body), Ok(ServerEvent::Error(refusal)) if refusal.code == ErrorCode::Busy) {
                    self.counts.busy.fetch_add(1, Ordering::Relaxed);
                }
            }
            FrameSummary::Behind => {
                self.counts.behinds.fetch_add(1, Ordering::Relaxed);
            }
            FrameSummary::Told => {
                self.counts.told.fetch_add(1, Ordering::Relaxed);
            }
            FrameSummary::Acked { .. } | FrameSummary::Page { .. } | FrameSummary::Other => {}
        }
    }
}

/// Parses `{"event":{"room":"…","seq":N` and `{"ok":{"id":N` in place, recognises a page by its prefix, and decodes all other frames fully.
pub fn summarize(body: &[u8]) -> FrameSummary {
    if let Some(rest) = body.strip_prefix(br#"{"event":{"room":""#)
        && let Some((room, rest)) = rest.split_at_checked(36)
        && let Some(rest) = rest.strip_prefix(br#"","seq":"#)
        && let Ok(room) = uuid::Uuid::try_parse_ascii(room)
    {
        return FrameSummary::Delivered { room: RoomId(room), seq: parse_number(rest) };
    }
    if let Some(rest) = body.strip_prefix(br#"{"ok":{"id":"#) {
        return FrameSummary::Acked { id: parse_number(rest) as u32 };
    }
    if body.starts_with(br#"{"history":"#) {
        return FrameSummary::Page { bytes: body.len() };
    }
    match ServerEvent::from_json(body) {
        Ok(ServerEvent::Event(event)) => FrameSummary::Delivered { room: event.room, seq: event.seq },
        Ok(ServerEvent::Ok(done)) => FrameSummary::Acked { id: done.id },
        Ok(ServerEvent::Error(refusal)) => FrameSummary::Refused { id: refusal.id },
        Ok(ServerEvent::Behind(_) | ServerEvent::Gap(_)) => FrameSummary::Behind,
        Ok(ServerEvent::Typing(_) | ServerEvent::Read(_) | ServerEvent::Online(_)) => FrameSummary::Told,
        _ => FrameSummary::Other,
    }
}

fn parse_number(digits: &[u8]) -> u64 {
    digits.iter().take_while(|byte| byte.is_ascii_digit()).fold(0, |n, digit| n * 10 + u64::from(digit - b'0'))
}

pub fn write_post(out: &mut BytesMut, id: u32, room: RoomId, after: u64, text: &str) {
    write_request(out, id, room, after, RoomCommand::Post { text: text.to_owned(), reply: None, origin: None });
}

pub fn write_react(out: &mut BytesMut, id: u32, room: RoomId, after: u64, target: u64, emoji: &str) {
    write_request(out, id, room, after, RoomCommand::React { target, emoji: emoji.to_owned(), on: true });
}

fn write_request(out: &mut BytesMut, id: u32, room: RoomId, after: u64, command: RoomCommand) {
    let header = RequestHeader { id, room, cmid: schema::Cmid(uuid::Uuid::now_v7()), after, prev: None };
    frame::write_event(out, Format::Json, &request::frame(header, command));
}

/// Appends a request for a room's last page.
pub fn write_history(out: &mut BytesMut, id: u32, room: RoomId, limit: u16) {
    let request = schema::client::History { id, room, before: None, after: None, around: None, at: None, limit: Some(limit) };
    frame::write_event(out, Format::Json, &ClientEvent::History(request));
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::event::{Event, EventBody, Message};
    use schema::server::{Done, Refusal};
    use schema::wire::to_json;
    use schema::{Cmid, UserId};

    #[test]
    fn batch_counts_only_if_its_events_are_consecutive() {
        let room = RoomId::from_bytes([3; 16]);
        let frame = |seqs: &[u64]| {
            let body = EventBody::React { target: 1, emoji: "\"seq\":9".into(), on: true };
            let (user, cmid) = (UserId::default(), Cmid::default());
            let events = seqs.iter().map(|seq| Event { room, seq: *seq, ordinal: 1, at: 1, user, cmid, body: body.clone() }).collect();
            to_json(&ServerEvent::Events(schema::server::Events { room, events }))
        };
        let counts = Counts::default();
        for seqs in [[7, 8, 9], [7, 8, 9], [10, 11, 12]] {
            assert_eq!(counts.batch_range(&frame(&seqs)), Some(SeqRange { room, from: seqs[0], to: seqs[2] }));
        }
        assert_eq!((counts.batch_range(&frame(&[13, 15])), counts.batch_range(br#"{"event":{}}"#)), (None, None));
    }

    #[test]
    fn interleaved_batches_are_decoded_only_once() {
        let room = RoomId::from_bytes([3; 16]);
        let event = |seq| Event {
            room,
            seq,
            ordinal: 1,
            at: 1,
            user: UserId::default(),
            cmid: Cmid::default(),
            body: EventBody::React { target: 1, emoji: "👋".into(), on: true },
        };
        let frames =
            [2, 4].map(|seq| to_json(&ServerEvent::Events(schema::server::Events { room, events: vec![event(seq), event(seq + 1)] })));
        let counts = Counts::default();
        for _ in 0..10 {
            assert!(frames.iter().all(|frame| counts.batch_range(frame).is_some()));
        }
        assert_eq!(counts.decoded.load(Ordering::Relaxed), 2);
    }

    #[test]
    fn summary_agrees_with_the_decoder() {
        let room = RoomId::from_bytes([3; 16]);
        let body = EventBody::Message(Message { text: "\"seq\":9".into(), reply: None, origin: None, ..Default::default() });
        let event = Event { room, seq: 1234, ordinal: 1, at: 1, user: UserId::default(), cmid: Cmid::default(), body };
        assert_eq!(summarize(&to_json(&ServerEvent::Event(event))), FrameSummary::Delivered { room, seq: 1234 });
        let done = Done { id: 77, room: None, seq: None, ordinal: None, at: None };
        assert_eq!(summarize(&to_json(&ServerEvent::Ok(done))), FrameSummary::Acked { id: 77 });
        let refusal = Refusal::new(5, ErrorCode::Busy);
        assert_eq!(summarize(&to_json(&ServerEvent::Error(refusal))), FrameSummary::Refused { id: 5 });
        assert_eq!(summarize(br#"{"draining":{}}"#), FrameSummary::Other);
    }
}
