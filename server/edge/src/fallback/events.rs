//! Pure. Converts between the fallback's text and the WebSocket frames that an I/O worker reads and writes.

use serde_json::json;

use crate::frame::{Opcode, write_head};

pub(crate) const KEEP_ALIVE: &str = ":\n\n";
/// RFC 6455, 7.4.1: the close frame had no code.
const NO_CLOSE_CODE: u16 = 1005;

pub(crate) fn open_event(id: &str, secret: &str) -> String {
    format!("event: open\ndata: {}\n\n", json!({ "id": id, "secret": secret }))
}

/// Returns one client text frame per line. The worker validates their size and content.
pub fn lines_to_frames(lines: &[u8]) -> Vec<u8> {
    let mut frames = Vec::with_capacity(lines.len());
    for line in lines.split_inclusive(|byte| *byte == b'\n') {
        let payload = line.strip_suffix(b"\n").unwrap_or(line);
        let start = frames.len();
        write_head(&mut frames, Opcode::Text, payload.len());
        // A client frame must be masked, and a mask of zeros leaves the payload unchanged.
        frames[start + 1] |= 0x80;
        frames.extend([0; 4]);
        frames.extend_from_slice(payload);
    }
    frames
}

/// Removes the complete server frames from the start of `frames`, and returns them as server-sent events.
pub fn take_events(frames: &mut Vec<u8>) -> String {
    let mut events = String::new();
    let mut rest = frames.as_slice();
    while let Some((opcode, payload, after)) = split_frame(rest) {
        if opcode == Opcode::Text as u8 {
            write_message(&mut events, payload);
        } else if opcode == Opcode::Close as u8 {
            write_close(&mut events, payload);
        }
        rest = after;
    }
    let consumed = frames.len() - rest.len();
    frames.drain(..consumed);
    events
}

/// Returns the opcode and payload of the first frame, and the bytes after it. A worker neither masks nor fragments.
fn split_frame(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let ([first, short], rest) = bytes.split_first_chunk::<2>()?;
    let (length, rest) = match short {
        126 => rest.split_first_chunk().map(|(length, rest)| (u64::from(u16::from_be_bytes(*length)), rest))?,
        127 => rest.split_first_chunk().map(|(length, rest)| (u64::from_be_bytes(*length), rest))?,
        _ => (u64::from(*short), rest),
    };
    let (payload, rest) = rest.split_at_checked(usize::try_from(length).ok()?)?;
    Some((first & 0x0f, payload, rest))
}

fn write_message(events: &mut String, json: &[u8]) {
    events.push_str("data: ");
    for character in String::from_utf8_lossy(json).chars() {
        match character {
            // JSON has these only between tokens.
            '\n' | '\r' => events.push(' '),
            // It occurs only in strings. At the start of a poll's response, a browser would drop it as a byte order mark.
            '\u{feff}' => events.push_str("\\ufeff"),
            other => events.push(other),
        }
    }
    events.push_str("\n\n");
}

fn write_close(events: &mut String, body: &[u8]) {
    let (code, reason) = body.split_first_chunk().map_or((NO_CLOSE_CODE, &[][..]), |(code, reason)| (u16::from_be_bytes(*code), reason));
    events.push_str("event: close\n");
    write_message(events, json!({ "code": code, "reason": String::from_utf8_lossy(reason) }).to_string().as_bytes());
}
