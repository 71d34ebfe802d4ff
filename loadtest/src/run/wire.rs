//! Pure. Classifies a frame with minimal parsing. Most frames are events that another user of this worker has already decoded, so the room,
//! seq and a hash of the bytes are enough. All other frames go through the decoder.

use schema::wire::Format;
use schema::{RoomId, ServerEvent};
use xxhash_rust::xxh3::xxh3_64;

#[derive(Debug, PartialEq)]
pub(crate) enum PeekedFrame {
    /// A room event. `hash` is equal for all recipients of the same bytes.
    Delivered {
        room: RoomId,
        seq: u64,
        hash: u64,
    },
    Acked {
        id: u32,
        seq: Option<u64>,
    },
    Other(Box<ServerEvent>),
    /// The frame is not a valid protocol event.
    Malformed(String),
}

pub(crate) fn peek_frame(body: &[u8], format: Format) -> PeekedFrame {
    if format == Format::Json {
        if let Some((room, seq)) = peek_json_event(body) {
            return PeekedFrame::Delivered { room, seq, hash: xxh3_64(body) };
        }
        if let Some((id, seq)) = peek_json_ok(body) {
            return PeekedFrame::Acked { id, seq };
        }
    }
    match ServerEvent::decode(format, body) {
        Ok(ServerEvent::Event(event)) => PeekedFrame::Delivered { room: event.room, seq: event.seq, hash: xxh3_64(body) },
        Ok(ServerEvent::Ok(done)) => PeekedFrame::Acked { id: done.id, seq: done.seq },
        Ok(event) => PeekedFrame::Other(Box::new(event)),
        Err(error) => PeekedFrame::Malformed(error.0),
    }
}

/// Parses `{"event":{"room":"…","seq":N`.
pub(crate) fn peek_json_event(body: &[u8]) -> Option<(RoomId, u64)> {
    let (room, rest) = body.strip_prefix(br#"{"event":{"room":""#)?.split_at_checked(36)?;
    let (seq, _) = parse_number(rest.strip_prefix(br#"","seq":"#)?)?;
    Some((RoomId(uuid::Uuid::try_parse_ascii(room).ok()?), seq))
}

fn peek_json_ok(body: &[u8]) -> Option<(u32, Option<u64>)> {
    let (id, rest) = parse_number(body.strip_prefix(br#"{"ok":{"id":"#)?)?;
    let id = u32::try_from(id).ok()?;
    if rest.first() == Some(&b'}') {
        return Some((id, None));
    }
    let (_, rest) = rest.strip_prefix(br#","room":""#)?.split_at_checked(36)?;
    let (seq, _) = parse_number(rest.strip_prefix(br#"","seq":"#)?)?;
    Some((id, Some(seq)))
}

fn parse_number(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let digits = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
    if digits == 0 || digits > 19 {
        return None;
    }
    let (digits, rest) = bytes.split_at(digits);
    Some((digits.iter().fold(0, |n, digit| n * 10 + u64::from(digit - b'0')), rest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{self, message_body, room};
    use schema::server::Done;

    fn event() -> ServerEvent {
        ServerEvent::Event(fixtures::event(1234, message_body("\"seq\":9")))
    }

    #[test]
    fn peek_agrees_with_the_decoder() {
        for format in [Format::Json, Format::MessagePack] {
            let bytes = format.encode(&event());
            let hash = xxh3_64(&bytes);
            assert_eq!(peek_frame(&bytes, format), PeekedFrame::Delivered { room: room(), seq: 1234, hash });
            for (room, seq) in [(Some(RoomId::default()), Some(8)), (None, None)] {
                let done = Done { id: 77, room, seq, ordinal: None, at: Some(5) };
                assert_eq!(peek_frame(&format.encode(&ServerEvent::Ok(done)), format), PeekedFrame::Acked { id: 77, seq });
            }
            let other = ServerEvent::Draining {};
            assert_eq!(peek_frame(&format.encode(&other), format), PeekedFrame::Other(Box::new(other)));
        }
    }

    #[test]
    fn common_json_frames_are_read_without_decoding() {
        assert!(peek_json_event(&Format::Json.encode(&event())).is_some());
        let done = Done { id: 7, room: Some(RoomId::default()), seq: Some(3), ordinal: Some(2), at: Some(1) };
        assert_eq!(peek_json_ok(&Format::Json.encode(&ServerEvent::Ok(done))), Some((7, Some(3))));
    }

    #[test]
    fn truncated_frame_is_malformed() {
        assert!(matches!(peek_frame(b"{\"event\":{\"room\":\"", Format::Json), PeekedFrame::Malformed(_)));
    }
}
