//! Pure. Encodes a history page once for many readers: the WebSocket response is the REST page with the request ID before its fields.

use super::Format;

/// Returns the prefix and suffix that turn an encoded `rest::Page`, without its first byte, into a `history` event with this ID.
pub fn page_envelope(format: Format, id: u32, first_byte: u8) -> (Vec<u8>, &'static [u8]) {
    match format {
        // The prefix opens the object, so it replaces the page's `{`.
        Format::Json => (format!("{{\"history\":{{\"id\":{id},").into_bytes(), b"}"),
        Format::MessagePack => {
            let mut prefix = vec![0x81];
            push_short_string(&mut prefix, "history");
            // The page's first byte holds the number of its fields, which is below 15. The response also has the ID.
            prefix.push(first_byte + 1);
            push_short_string(&mut prefix, "id");
            prefix.extend_from_slice(&super::to_msgpack(&id));
            (prefix, b"")
        }
    }
}

fn push_short_string(out: &mut Vec<u8>, text: &str) {
    out.push(0xa0 | text.len() as u8);
    out.extend_from_slice(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::{Event, EventBody, Message};
    use crate::server::{History, ServerEvent};
    use crate::{Cmid, RoomId, UserId, rest};

    #[test]
    fn spliced_page_equals_the_encoded_history_event() {
        let room = RoomId::from_bytes([7; 16]);
        let body = EventBody::Message(Message { text: "\"{}\" ü".into(), reply: Some(1), origin: None, ..Default::default() });
        let event = Event { room, seq: 2, ordinal: 1, at: 3, user: UserId::default(), cmid: Cmid::default(), body };
        for events in [vec![], vec![event.clone()], vec![event; 40]] {
            for id in [0, 1, 127, 128, 70_000, u32::MAX] {
                let (from, to, head, ordinal, marks) = (2, 2 + events.len() as u64, 90_000, 5, events.clone());
                let reactions = vec![rest::MessageReactions { seq: 2, as_of: head, totals: Vec::new(), omitted: None }; events.len()];
                let page = rest::Page {
                    room,
                    from,
                    to,
                    head,
                    ordinal,
                    events: events.clone(),
                    marks: marks.clone(),
                    reactions: reactions.clone(),
                };
                let response =
                    ServerEvent::History(History { id, room, from, to, head, ordinal, events: events.clone(), marks, reactions });
                for format in [Format::Json, Format::MessagePack] {
                    let (before, after) = page_envelope(format, id, format.encode(&page)[0]);
                    let spliced = [&before, &format.encode(&page)[1..], after].concat();
                    assert_eq!(spliced, format.encode(&response), "{format:?}, id {id}");
                }
            }
        }
    }
}
