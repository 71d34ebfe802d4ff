//! The server side of WebSocket, as far as the harness's clients need it: the handshake, and unfragmented text frames below 64 KiB.

use std::io::{self, ErrorKind};
use std::ops::Range;

use crate::counting::adapter::find;

const FINAL_TEXT: u8 = 0x81;
const MASKED: u8 = 0x80;
/// In place of a length, this announces one of 16 bits.
const LENGTH_FOLLOWS: u8 = 126;

pub struct Handshake {
    pub request_bytes: usize,
    pub room: u32,
    pub response: String,
}

/// Parses an upgrade request for `/?room=N`. Returns `None` if it is incomplete.
pub fn handshake(input: &[u8]) -> io::Result<Option<Handshake>> {
    let Some(end) = find(input, b"\r\n\r\n") else { return Ok(None) };
    let (room, response) = respond(&input[..end]).ok_or(ErrorKind::InvalidData)?;
    Ok(Some(Handshake { request_bytes: end + 4, room, response }))
}

fn respond(head: &[u8]) -> Option<(u32, String)> {
    let head = std::str::from_utf8(head).ok()?;
    let room = head.strip_prefix("GET /?room=")?.split_once(' ')?.0.parse().ok()?;
    let key = head.lines().find_map(|line| line.strip_prefix("Sec-WebSocket-Key: "))?;
    let request = hyper::Request::builder().header("Sec-WebSocket-Key", key).header("Sec-WebSocket-Version", "13").body(()).ok()?;
    let (upgraded, _) = fastwebsockets::upgrade::upgrade::<()>(request).ok()?;
    let accept = upgraded.headers().get("Sec-WebSocket-Accept")?.to_str().ok()?;
    let headers = format!("Connection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: {accept}");
    Some((room, format!("HTTP/1.1 101 Switching Protocols\r\n{headers}\r\n\r\n")))
}

/// Unmasks the first frame in place and returns the position of its text, which ends the frame. Returns `None` if it is incomplete.
pub fn unmask_frame(input: &mut [u8]) -> io::Result<Option<Range<usize>>> {
    let Some(&[first, second, high, low]) = input.first_chunk::<4>() else { return Ok(None) };
    let (mask_at, length) = match (first, second.checked_sub(MASKED)) {
        (FINAL_TEXT, Some(LENGTH_FOLLOWS)) => (4, usize::from(u16::from_be_bytes([high, low]))),
        (FINAL_TEXT, Some(length @ ..LENGTH_FOLLOWS)) => (2, usize::from(length)),
        _ => return Err(ErrorKind::InvalidData.into()),
    };
    let end = mask_at + 4 + length;
    let Some((mask, text)) = input.get_mut(mask_at..end).and_then(|rest| rest.split_first_chunk_mut::<4>()) else { return Ok(None) };
    fastwebsockets::unmask(text, *mask);
    Ok(Some(end - length..end))
}

pub fn write_frame(output: &mut Vec<u8>, text: &[u8]) {
    let [high, low] = (text.len() as u16).to_be_bytes();
    if text.len() < usize::from(LENGTH_FOLLOWS) {
        output.extend_from_slice(&[FINAL_TEXT, low]);
    } else {
        output.extend_from_slice(&[FINAL_TEXT, LENGTH_FOLLOWS, high, low]);
    }
    output.extend_from_slice(text);
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_handshake_answers_the_key_of_rfc_6455() {
        let request = b"GET /?room=42 HTTP/1.1\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
        assert!(handshake(&request[..request.len() - 1]).unwrap().is_none());
        let accepted = handshake(request).unwrap().unwrap();
        assert_eq!((accepted.room, accepted.request_bytes), (42, request.len()));
        assert!(accepted.response.ends_with("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n"));
    }

    proptest! {
        #[test]
        fn a_frame_is_read_only_when_complete(text in prop::collection::vec(any::<u8>(), 0..300)) {
            let mut frame = BytesMut::new();
            crate::client::frame::write_text(&mut frame, &text);
            for length in 0..frame.len() {
                prop_assert_eq!(unmask_frame(&mut frame[..length]).unwrap(), None);
            }
            let position = unmask_frame(&mut frame).unwrap().unwrap();
            prop_assert_eq!(&frame[position], &text[..]);
        }

        #[test]
        fn arbitrary_input_never_yields_a_position_outside_it(rest in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut input = [&[FINAL_TEXT][..], &rest[..]].concat();
            prop_assert!(unmask_frame(&mut input).ok().flatten().is_none_or(|position| position.end <= input.len()));
        }
    }
}
