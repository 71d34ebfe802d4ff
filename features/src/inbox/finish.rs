//! Pure. Applies edits, deletions, reactions and pins to messages.

use std::collections::{BTreeMap, HashMap};

use schema::rest::{FinishedMessage, MessageReactions, Participant};
use schema::{Event, EventBody, UserId};

use crate::platform::current::message_of;

/// Returns the undeleted messages in seq order. `annotations` must hold only the latest event of each `Event::annotation_key`.
pub fn finish(
    messages: &[Event],
    annotations: &[Event],
    reactions: Vec<MessageReactions>,
    users: &HashMap<UserId, Participant>,
) -> Vec<FinishedMessage> {
    let mut finished: BTreeMap<u64, FinishedMessage> =
        messages.iter().filter_map(|event| Some((event.seq, as_posted(event, users)?))).collect();
    for MessageReactions { seq, totals, .. } in reactions {
        finished.entry(seq).and_modify(|message| message.reactions = totals);
    }
    for event in annotations {
        let Some(message) = event.body.target().and_then(|target| finished.get_mut(&target)) else { continue };
        match &event.body {
            EventBody::Edit { text, .. } => (message.text, message.edited_at) = (text.clone(), Some(event.at)),
            EventBody::EncryptedEdit { .. } => {
                message.text = schema::ciphertext::PLACEHOLDER.to_owned();
                (message.edited_at, message.encrypted) = (Some(event.at), true);
            }
            EventBody::EditCustom { custom, .. } => message.custom = Some(custom.clone()),
            EventBody::Pin { on, .. } => message.pinned = *on,
            EventBody::Delete { target, .. } => drop(finished.remove(target)),
            _ => {}
        }
    }
    finished.into_values().collect()
}

fn as_posted(event: &Event, users: &HashMap<UserId, Participant>) -> Option<FinishedMessage> {
    let EventBody::Message(message) = &event.body else { return None };
    let current = message_of(event, None)?;
    Some(FinishedMessage {
        seq: event.seq,
        user: event.user,
        author: users.get(&event.user).cloned(),
        at: current.at,
        text: current.text,
        edited_at: None,
        reply: message.reply,
        thread: current.thread,
        attachments: current.attachments,
        custom: message.custom.clone(),
        reactions: Vec::new(),
        pinned: false,
        encrypted: message.encrypted.is_some(),
    })
}

#[cfg(test)]
mod tests {
    use schema::content::Custom;
    use schema::event::Message;
    use schema::{Cmid, RoomId};

    use super::*;

    fn user(number: u8) -> UserId {
        UserId::from_bytes([number; 16])
    }

    fn event(seq: u64, author: u8, body: EventBody) -> Event {
        Event { room: RoomId::default(), seq, ordinal: seq, at: seq * 10, user: user(author), cmid: Cmid::default(), body }
    }

    fn post(seq: u64) -> Event {
        event(seq, 1, EventBody::Message(Message { text: "posted".into(), ..Message::default() }))
    }

    #[test]
    fn edits_pins_and_deletions_change_only_their_target() {
        let custom: Custom = serde_json::from_str(r#"{"offer":"accepted"}"#).unwrap();
        let annotations = [
            event(5, 1, EventBody::Edit { target: 2, text: "edited".into(), silent: false }),
            event(6, 1, EventBody::EditCustom { target: 2, custom: custom.clone() }),
            event(7, 1, EventBody::Delete { target: 3, reason: None }),
            event(8, 1, EventBody::Pin { target: 4, on: true }),
            event(9, 1, EventBody::Pin { target: 2, on: false }),
        ];
        let finished = finish(&[post(2), post(3), post(4)], &annotations, Vec::new(), &HashMap::new());
        let summary: Vec<_> = finished.into_iter().map(|it| (it.seq, it.text, it.edited_at, it.custom, it.pinned)).collect();
        assert_eq!(summary, [(2, "edited".to_owned(), Some(50), Some(custom), false), (4, "posted".to_owned(), None, None, true)]);
    }
}
