//! The frames of the overload scenario, for Hubbub and for Centrifugo. Frequent ones are matched without decoding them.

use anyhow::{Context, Result, bail};
use bytes::BytesMut;
use schema::client::{self, ClientEvent, RequestHeader, RoomCommand};
use schema::wire::Format;
use schema::{ErrorCode, Event, EventBody, RoomId, ServerEvent};

use super::author::Post;
use crate::client::{frame, request};
use crate::peers::adapter::find;
use crate::peers::centrifugo;
use crate::peers::text::{self, Finder};

/// The request id of every page.
pub const PAGE_ID: u32 = u32::MAX;

pub enum Wire {
    Hubbub { rooms: Vec<RoomId> },
    Centrifugo,
}

/// A post's seq and number.
pub type Delivery = (u64, u64);

pub enum Incoming {
    Live(Delivery),
    Accepted { id: u32 },
    Refused { id: u32, retry_ms: u32, is_uncertain: bool },
    Behind,
    Page { deliveries: Vec<Delivery>, head: u64 },
    Ping,
    Other,
}

impl Wire {
    pub fn post(&self, out: &mut BytesMut, room: usize, &Post { id, cmid, prev, after, number, .. }: &Post) {
        let mut text = String::with_capacity(text::TEXT_BYTES);
        text::write(&mut text, room, number);
        match self {
            Self::Hubbub { rooms } => {
                let header = RequestHeader { id, room: rooms[room], cmid, after, prev };
                frame::write_event(out, Format::Json, &request::frame(header, RoomCommand::Post { text, reply: None, origin: None }));
            }
            Self::Centrifugo => centrifugo::write_publish(out, id, room, &text),
        }
    }

    pub fn page(&self, out: &mut BytesMut, room: usize, after: u64) -> Result<()> {
        let Self::Hubbub { rooms } = self else { bail!("the post after offset {after} is missing") };
        let (room, after) = (rooms[room], Some(after));
        let request = client::History { id: PAGE_ID, room, before: None, after, around: None, at: None, limit: Some(200) };
        frame::write_event(out, Format::Json, &ClientEvent::History(request));
        Ok(())
    }

    /// Centrifugo joins several messages in one frame.
    pub fn messages<'a>(&self, frame: &'a [u8]) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        frame.splitn(if matches!(self, Self::Centrifugo) { usize::MAX } else { 1 }, |byte| *byte == b'\n')
    }

    pub fn decode(&self, message: &[u8], finder: &mut Finder) -> Result<Incoming> {
        let mut live = |seq: Option<u64>| Some(Incoming::Live((seq?, finder.find(message)?.1)));
        let accepted = || Some(Incoming::Accepted { id: number_after(message, br#""id":"#)?.try_into().ok()? });
        let incoming = match self {
            Self::Hubbub { .. } if message.starts_with(br#"{"event":"#) => live(number_after(message, br#""seq":"#)),
            Self::Hubbub { .. } if message.starts_with(br#"{"ok":"#) => accepted(),
            Self::Hubbub { .. } => decode_rare(ServerEvent::from_json(message)?),
            Self::Centrifugo if message.starts_with(br#"{"push":"#) => live(centrifugo::offset(message)),
            Self::Centrifugo if message.ends_with(br#","publish":{}}"#) => accepted(),
            Self::Centrifugo => (message == b"{}").then_some(Incoming::Ping),
        };
        incoming.with_context(|| format!("unexpected message {}", String::from_utf8_lossy(message)))
    }
}

fn decode_rare(event: ServerEvent) -> Option<Incoming> {
    Some(match event {
        ServerEvent::Error(refusal) if refusal.code.is_temporary() => {
            let is_uncertain = !matches!(refusal.code, ErrorCode::Busy | ErrorCode::RateLimited | ErrorCode::OutOfOrder);
            Incoming::Refused { id: refusal.id, retry_ms: refusal.retry_after_ms.unwrap_or(200), is_uncertain }
        }
        ServerEvent::Error(_) | ServerEvent::Events(_) => return None,
        ServerEvent::Behind(_) | ServerEvent::Gap(_) => Incoming::Behind,
        ServerEvent::History(page) => {
            Incoming::Page { deliveries: page.events.iter().map(delivery).collect::<Option<_>>()?, head: page.head }
        }
        _ => Incoming::Other,
    })
}

fn delivery(event: &Event) -> Option<Delivery> {
    let EventBody::Message(message) = &event.body else { return None };
    Some((event.seq, Finder::default().find(message.text.as_bytes())?.1))
}

fn number_after(message: &[u8], key: &[u8]) -> Option<u64> {
    let value = &message[find(message, key)? + key.len()..];
    std::str::from_utf8(value.split(|byte| !byte.is_ascii_digit()).next()?).ok()?.parse().ok()
}
