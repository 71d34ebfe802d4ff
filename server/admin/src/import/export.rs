//! Pure. Converts a history page to lines in the import format: each message's current text, author and original time. Replies, reactions,
//! pins and deleted messages are omitted.

use std::collections::{BTreeSet, HashMap};

use hubbub_telemetry::date_time;
use schema::{EventBody, UserId, rest};

use super::line::RawLine;

/// Returns the authors and mentioned users of a page.
pub(crate) fn referenced_users(page: &rest::Page) -> BTreeSet<UserId> {
    let texts = page.events.iter().chain(&page.marks).filter_map(|event| match &event.body {
        EventBody::Message(message) => Some(&message.text),
        EventBody::Edit { text, .. } => Some(text),
        _ => None,
    });
    let mentioned = texts.flat_map(|text| mentions(text).map(|(user, _)| user));
    page.events.iter().map(|event| event.user).chain(mentioned).collect()
}

/// `names` maps the users that have an account to their usernames.
pub fn lines(page: &rest::Page, names: &HashMap<UserId, String>) -> Vec<RawLine> {
    let mut edits: HashMap<u64, (u64, &str)> = HashMap::new();
    for event in page.events.iter().chain(&page.marks) {
        if let EventBody::Edit { target, text, .. } = &event.body
            && edits.get(target).is_none_or(|(seq, _)| *seq < event.seq)
        {
            edits.insert(*target, (event.seq, text));
        }
    }
    let messages = page.events.iter().filter_map(|event| match &event.body {
        EventBody::Message(message) => {
            let text = edits.get(&event.seq).map_or(message.text.as_str(), |(_, text)| text);
            let (at, thread) = message.origin.as_ref().map_or((event.at, None), |origin| (origin.at, origin.thread.clone()));
            let user = names.get(&event.user).cloned()?;
            Some(RawLine { ts: date_time(at), user, text: with_names(text, names), thread })
        }
        _ => None,
    });
    messages.collect()
}

/// Returns the ID of each `<@…>` mention with its byte offset.
fn mentions(text: &str) -> impl Iterator<Item = (UserId, usize)> {
    text.match_indices("<@").filter_map(|(offset, _)| {
        let id = text[offset + 2..].split_once('>')?.0;
        Some((id.parse().ok()?, offset))
    })
}

fn with_names(text: &str, names: &HashMap<UserId, String>) -> String {
    let mut output = String::with_capacity(text.len());
    let mut from = 0;
    for (user, offset) in mentions(text) {
        let Some(name) = names.get(&user) else { continue };
        let end = offset + text[offset..].find('>').unwrap_or(0);
        output.push_str(&text[from..offset]);
        output.push_str(&format!("<@{name}"));
        from = end;
    }
    output.push_str(&text[from..]);
    output
}

#[cfg(test)]
mod tests {
    use schema::event::{Message, Origin};
    use schema::{Cmid, Event, RoomId};

    use super::*;

    #[test]
    fn exports_current_text_with_usernames_and_original_times() {
        let (ada, bob) = (UserId::from_bytes([1; 16]), UserId::from_bytes([2; 16]));
        let event =
            |seq, user, body| Event { room: RoomId::default(), seq, ordinal: seq, at: 1_000 + seq, user, cmid: Cmid::default(), body };
        let message = |text: &str, origin| EventBody::Message(Message { text: text.into(), reply: None, origin, ..Default::default() });
        let edit = |target, text: &str| EventBody::Edit { target, text: text.into(), silent: false };
        let origin = Some(Origin { at: 5, thread: Some("7".into()) });
        let page = rest::Page {
            room: RoomId::default(),
            from: 1,
            to: 4,
            head: 9,
            ordinal: 3,
            events: vec![
                event(1, ada, message("first", None)),
                event(2, bob, message(&format!("hi <@{ada}>, <@nobody> and <@{}>", UserId::default()), origin)),
                event(3, ada, edit(1, "second")),
                event(4, ada, EventBody::Erased),
            ],
            marks: vec![event(8, ada, edit(1, "third <@"))],
            reactions: Vec::new(),
        };
        assert_eq!(referenced_users(&page), BTreeSet::from([UserId::default(), ada, bob]));
        let names = HashMap::from([(ada, "Ada".to_owned()), (bob, "bob".to_owned())]);
        let raw = |ts: &str, user: &str, text: &str, thread: Option<&str>| RawLine {
            ts: ts.into(),
            user: user.into(),
            text: text.into(),
            thread: thread.map(str::to_owned),
        };
        let expected = [
            raw("1970-01-01T00:00:01.001Z", "Ada", "third <@", None),
            raw("1970-01-01T00:00:00.005Z", "bob", &format!("hi <@Ada>, <@nobody> and <@{}>", UserId::default()), Some("7")),
        ];
        assert_eq!(lines(&page, &names), expected);
    }
}
