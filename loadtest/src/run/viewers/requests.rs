//! The bytes that viewers send.

use bytes::BytesMut;
use schema::client::{Delivered, Messages, Ping, Read, Resume, Show, Subscribe};
use schema::wire::Format;
use schema::{ClientEvent, RoomId};

use crate::client::frame;
use crate::client::handshake::hello;
use crate::counting::Transport;
use crate::run::job::{Participants, Protocol};

// Each kind of request has a fixed id, so that all viewers get the same bytes in response.
const SUBSCRIBE_ID: u32 = 1;
pub(crate) const HISTORY_ID: u32 = 2;
pub(crate) const READ_ID: u32 = 3;
const PING_ID: u32 = 4;
pub(crate) const LIKE_ID: u32 = 5;
pub(crate) const POST_ID: u32 = 6;

pub(crate) const CENTRIFUGO_CONNECT: &str = r#"{"id":1,"connect":{}}"#;

impl Protocol {
    /// Returns `None` for Centrifugo.
    pub fn room(&self) -> Option<RoomId> {
        match self {
            Self::Viewers { room, .. } | Self::Members { room, .. } => Some(*room),
            Self::Centrifugo { .. } => None,
        }
    }

    pub fn participants(&self) -> Option<&Participants> {
        match self {
            Self::Viewers { participants, .. } => participants.as_ref(),
            _ => None,
        }
    }

    pub fn transport(&self) -> Transport {
        if self.room().is_some() { Transport::Node } else { Transport::Centrifugo }
    }

    /// The first message of the viewer with this number. A participant subscribes after `ready`.
    pub fn open(&self, out: &mut BytesMut, number: u32, after: Option<u64>) {
        match self.participants().and_then(|all| all.logins.get(number as usize)).cloned() {
            Some((token, device)) => write(out, hello(token, device, Vec::new())),
            None => self.subscribe(out, number, after),
        }
    }

    /// `after` is the viewer's resume position.
    pub fn subscribe(&self, out: &mut BytesMut, number: u32, after: Option<u64>) {
        match self {
            Self::Viewers { name, token, .. } => {
                let subscribe = Subscribe { id: SUBSCRIBE_ID, room: None, name: Some(name.clone()), token: token.clone(), after };
                write(out, ClientEvent::Subscribe(subscribe));
            }
            Self::Members { room, logins } => {
                let (token, device) = logins[number as usize].clone();
                let resume = after.map(|seq| Resume { room: *room, seq }).into_iter().collect();
                write(out, hello(token, device, resume));
            }
            Self::Centrifugo { channel } => {
                let subscribe = format!(r#"{{"id":2,"subscribe":{{"channel":"{channel}"}}}}"#);
                frame::write_text(out, format!("{CENTRIFUGO_CONNECT}\n{subscribe}").as_bytes());
            }
        }
    }
}

pub fn show(out: &mut BytesMut, room: RoomId) {
    write(out, ClientEvent::Show(Show { rooms: vec![room] }));
}

pub fn receipts(out: &mut BytesMut, room: RoomId, seq: u64, ordinal: u64) {
    write(out, ClientEvent::Delivered(Delivered { room, seq }));
    write(out, ClientEvent::Read(Read { id: READ_ID, room, seq, ordinal }));
}

pub fn messages(out: &mut BytesMut, room: RoomId, before: u64) {
    write(out, ClientEvent::Messages(Messages { id: HISTORY_ID, room, before: Some(before), limit: None, totals: false }));
}

pub fn ping(out: &mut BytesMut) {
    write(out, ClientEvent::Ping(Ping { id: PING_ID }));
}

pub fn write(out: &mut BytesMut, event: ClientEvent) {
    frame::write_event(out, Format::Json, &event);
}
