//! A counting connection for programs that read each connection in a task of its own. It checks the sequence of every room and never
//! resumes. The benchmarks use the poll loop of `counting` instead, with the same parsers.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::BytesMut;
use schema::client::{RequestHeader, RoomCommand};
use schema::wire::Format;
use schema::{RoomId, ServerEvent};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};

use crate::client::frame::{self, Incoming};
use crate::client::{Error, Socket, Target, request};
use crate::counting::hubbub;
use crate::run::wire::{PeekedFrame, peek_frame};
use crate::users::TestUser;

/// Counters that all connections of a run share.
#[derive(Debug, Default)]
pub struct Counts {
    pub deliveries: AtomicU64,
    /// Deliveries that were out of sequence.
    pub breaks: AtomicU64,
    pub refusals: AtomicU64,
    /// `behind` and `gap` frames: the harness read too slowly, or the node skipped events.
    pub behind_frames: AtomicU64,
    /// Ephemeral frames.
    pub ephemeral_frames: AtomicU64,
    /// Frames that contain one or more events.
    pub frames: AtomicU64,
    /// Batch frames that were fully decoded.
    pub decoded: AtomicU64,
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
    Ephemeral,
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
            match self.incoming.next_payload(Format::Json, &mut BytesMut::new()) {
                Ok(Some(body)) => {
                    self.count(&body, &mut on_frame);
                    continue;
                }
                Ok(None) => {}
                Err(error) => return error,
            }
            if let Err(error) = self.stream.readable().await {
                return Error::Lost(error);
            }
            if let Err(error) = self.incoming.fill(|buffer| self.stream.try_read_buf(buffer)) {
                return Error::Lost(error);
            }
        }
    }

    fn count(&mut self, body: &[u8], mut on_frame: impl FnMut(FrameSummary)) {
        let counts = &self.counts;
        let add = |count: &AtomicU64, amount: bool| count.fetch_add(amount.into(), Ordering::Relaxed);
        let summaries = match body.starts_with(br#"{"events":"#).then(|| ServerEvent::from_json(body)) {
            Some(Ok(ServerEvent::Events(batch))) => {
                add(&counts.decoded, true);
                batch.events.iter().map(|event| FrameSummary::Delivered { room: event.room, seq: event.seq }).collect()
            }
            _ => vec![summarize(body)],
        };
        add(&counts.frames, matches!(summaries.first(), Some(FrameSummary::Delivered { .. })));
        for summary in summaries {
            if let FrameSummary::Delivered { room, seq } = summary {
                add(&counts.deliveries, true);
                add(&counts.breaks, self.last.insert(room, seq).is_some_and(|last| last + 1 != seq));
            }
            add(&counts.refusals, matches!(summary, FrameSummary::Refused { .. }));
            add(&counts.behind_frames, summary == FrameSummary::Behind);
            add(&counts.ephemeral_frames, summary == FrameSummary::Ephemeral);
            on_frame(summary);
        }
    }
}

/// Parses events and acknowledgements in place, recognises a page by its prefix, and decodes all other frames fully.
pub fn summarize(body: &[u8]) -> FrameSummary {
    if body.starts_with(br#"{"history":"#) {
        return FrameSummary::Page { bytes: body.len() };
    }
    match peek_frame(body, Format::Json) {
        PeekedFrame::Delivered { room, seq, .. } => FrameSummary::Delivered { room, seq },
        PeekedFrame::Acked { id, .. } => FrameSummary::Acked { id },
        PeekedFrame::Malformed(_) => FrameSummary::Other,
        PeekedFrame::Other(event) => match *event {
            ServerEvent::Error(refusal) => FrameSummary::Refused { id: refusal.id },
            ServerEvent::Behind(_) | ServerEvent::Gap(_) => FrameSummary::Behind,
            ServerEvent::Typing(_) | ServerEvent::Read(_) | ServerEvent::Online(_) => FrameSummary::Ephemeral,
            _ => FrameSummary::Other,
        },
    }
}

pub(crate) fn write_post(out: &mut BytesMut, id: u32, room: RoomId, after: u64, text: &str) {
    write_request(out, id, room, after, RoomCommand::Post { text: text.to_owned(), reply: None, origin: None });
}

pub(crate) fn write_react(out: &mut BytesMut, id: u32, room: RoomId, after: u64, target: u64, emoji: &str) {
    write_request(out, id, room, after, RoomCommand::React { target, emoji: emoji.to_owned(), on: true });
}

fn write_request(out: &mut BytesMut, id: u32, room: RoomId, after: u64, command: RoomCommand) {
    let header = RequestHeader { id, room, cmid: schema::Cmid(uuid::Uuid::now_v7()), after, prev: None };
    frame::write_event(out, Format::Json, &request::frame(header, command));
}

/// Appends a request for a room's last page.
pub(crate) fn write_history(out: &mut BytesMut, id: u32, room: RoomId, limit: u16) {
    hubbub::write_history(out, id, room, None, limit);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{event, message_body, room};
    use schema::ErrorCode;
    use schema::error::ErrorEvent;
    use schema::server::Done;
    use schema::wire::to_json;

    #[test]
    fn summary_agrees_with_the_decoder() {
        let event = event(1234, message_body("\"seq\":9"));
        assert_eq!(summarize(&to_json(&ServerEvent::Event(event))), FrameSummary::Delivered { room: room(), seq: 1234 });
        let done = Done { id: 77, room: None, seq: None, ordinal: None, at: None };
        assert_eq!(summarize(&to_json(&ServerEvent::Ok(done))), FrameSummary::Acked { id: 77 });
        let refusal = ErrorEvent::new(5, ErrorCode::Busy);
        assert_eq!(summarize(&to_json(&ServerEvent::Error(refusal))), FrameSummary::Refused { id: 5 });
        assert_eq!(summarize(br#"{"draining":{}}"#), FrameSummary::Other);
    }
}
