//! Pure. Recognises the messages that release 0.1.0 imported, whose ids depend on a file hash and a line number.

use std::collections::{HashMap, HashSet, VecDeque};

use schema::{Cmid, Event, EventBody, UserId};

use crate::derive_cmid;
use crate::transfer::import::ids;
use crate::transfer::model::Message;

#[derive(Default)]
pub struct Released {
    pub authors: HashSet<UserId>,
    /// The names under which this file was imported.
    pub imports: Vec<String>,
    /// Ordinals of the messages that no line has matched yet.
    by_content: HashMap<Cmid, VecDeque<u64>>,
    /// Deleted messages have no content. They are matched by id, or by author and position.
    erased_ids: HashMap<Cmid, u64>,
    erased_authors: HashMap<u64, UserId>,
    /// The ordinal that the previous line matched.
    previous: Option<u64>,
}

impl Released {
    pub fn observe(&mut self, event: &Event) {
        match &event.body {
            _ if event.cmid.0.get_version_num() != 4 => {}
            EventBody::Message(schema::event::Message { text, origin: Some(origin), rewritten: false, .. }) => {
                self.authors.insert(event.user);
                self.by_content.entry(content(origin.at, text)).or_default().push_back(event.ordinal);
            }
            EventBody::Erased | EventBody::Message(schema::event::Message { origin: Some(_), .. }) => {
                self.erased_ids.insert(event.cmid, event.ordinal);
                self.erased_authors.entry(event.ordinal).or_insert(event.user);
            }
            _ => {}
        }
    }

    pub fn has_erased(&self) -> bool {
        !self.erased_ids.is_empty()
    }

    /// Whether the room has this line, by its content or id. Each stored message matches one line.
    pub fn take(&mut self, message: &Message) -> bool {
        if self.by_content.is_empty() && !self.has_erased() {
            return false;
        }
        let by_id = || self.imports.iter().find_map(|import| self.erased_ids.get(&ids::released_line(import, message.line)).copied());
        let matched = self.by_content.get_mut(&content(message.at, &message.text)).and_then(VecDeque::pop_front);
        let matched = matched.or_else(|| by_id().filter(|ordinal| self.erased_authors.remove(ordinal).is_some()));
        self.previous = matched.or(self.previous);
        matched.is_some()
    }

    /// Whether a line after `held` such lines may be one of the deleted messages that the room starts with.
    pub(crate) fn may_be_leading(&self, held: usize, author: UserId) -> bool {
        self.previous.is_none() && self.erased_authors.get(&(held as u64 + 1)) == Some(&author)
    }

    /// Whether the last match directly follows the room's first `held` messages.
    pub(crate) fn confirms_leading(&self, held: usize) -> bool {
        self.previous == Some(held as u64 + 1)
    }

    /// Whether a deleted message of this author directly follows the last matched one.
    pub(crate) fn take_deleted(&mut self, author: UserId) -> bool {
        let Some(next) = self.previous.map(|previous| previous + 1).filter(|next| self.erased_authors.get(next) == Some(&author)) else {
            return false;
        };
        self.erased_authors.remove(&next);
        self.previous = Some(next);
        true
    }
}

/// Leaves out mentions, which are names in the file and ids in the room.
fn content(at: u64, text: &str) -> Cmid {
    let mut pieces = text.trim().split("<@");
    let start = pieces.next().unwrap_or_default();
    let rest: String = pieces.map(|piece| piece.split_once('>').map_or(piece, |(_, after)| after)).collect();
    derive_cmid(&[&at.to_be_bytes(), start.as_bytes(), rest.as_bytes()])
}
