//! The IDs, frames and scripted server that unit tests share.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::thread::JoinHandle;

use schema::event::{Message, RoomSettings};
use schema::server::{ClientLimits, Ready, RoomState};
use schema::{Cmid, Event, EventBody, Role, RoomId, RoomKind, UserId};

pub fn room() -> RoomId {
    RoomId::from_bytes([7; 16])
}
pub fn user(n: u8) -> UserId {
    UserId::from_bytes([n; 16])
}
pub fn cmid(n: u8) -> Cmid {
    Cmid::from_bytes([n; 16])
}
pub(crate) fn message_body(text: &str) -> EventBody {
    EventBody::Message(Message { text: text.to_owned(), ..Default::default() })
}
pub fn event(seq: u64, body: EventBody) -> Event {
    Event { room: room(), seq, ordinal: seq, at: seq, user: UserId::default(), cmid: cmid(seq as u8), body }
}

/// Lists `room` with this head and ordinal.
pub fn ready(head: u64, ordinal: u64) -> Ready {
    let state = RoomState {
        room: room(),
        kind: RoomKind::Group,
        settings: RoomSettings::default(),
        role: Role::Member,
        head,
        ordinal,
        at: 0,
        read_seq: 0,
        read_ordinal: 0,
        unread: None,
        unread_from: None,
        mentions: Vec::new(),
        draft: String::new(),
        peer: None,
        members: 2,
        online: 0,
        encrypted_since: None,
    };
    let limits = ClientLimits {
        message_bytes_max: 1,
        text_bytes_max: 1,
        requests_in_flight_max: 16,
        resume_events_max: 500,
        watch_max: 1,
        page_max: 200,
    };
    let (user, login, device, installation) = Default::default();
    Ready { level: 1, user, login, device, installation, now: 1, heartbeat_ms: 30_000, limits, rooms: vec![state], nodes: Vec::new() }
}

/// Serves one JSON request per response, and returns the requests. With `None`, it closes the connection instead of responding.
pub(crate) fn http_server(responses: Vec<Option<(u16, serde_json::Value)>>) -> (SocketAddr, JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let serve = move |response: Option<(u16, serde_json::Value)>| {
        let mut socket = listener.accept().unwrap().0;
        let mut request = Vec::new();
        while !request.ends_with(b"}") {
            assert_eq!((&socket).take(1).read_to_end(&mut request).unwrap(), 1);
        }
        if let Some((status, body)) = response {
            write!(socket, "HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{body}", body.to_string().len()).unwrap();
        }
        String::from_utf8(request).unwrap()
    };
    (address, std::thread::spawn(move || responses.into_iter().map(serve).collect()))
}
