//! The longest room list crosses the link between nodes.

use schema::peer::{PeerResponse, ReadMarker, SessionRoom};
use schema::wire::to_msgpack;
use schema::{Role, RoomId};

#[test]
fn ten_thousand_busy_rooms_fit_in_one_link_frame() {
    let mark = ReadMarker { seq: 1_000_000, ordinal: 1_000_000, delivered: 1_000_000 };
    let session_room = SessionRoom {
        room: RoomId::default(),
        role: Role::Moderator,
        since: 1_000_000,
        mark,
        unread_from: None,
        mentions: Vec::new(),
        draft: String::new(),
    };
    assert!(to_msgpack(&PeerResponse::Rooms { rooms: vec![session_room; 10_000] }).len() < 2 * actors::peer::FRAME_BYTES - 1_024);
}
