//! A page with its annotations folds to the same messages as the journal.

use std::collections::BTreeMap;

use schema::fold::{MessageFold, RoomFold};
use schema::{Event, EventBody, UserId, rest};

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "pages";

pub fn check(oracle: &Oracle, page: &rest::Page) -> Check {
    let journal = &oracle.rooms[&page.room];
    if page.head > journal.len() as u64 {
        return violation(NAME, format!("a page of {} has head {} of {}", page.room, page.head, journal.len()));
    }
    let expected = messages(page, journal[..page.head as usize].iter().map(|event| &**event));
    let got = messages(page, page.events.iter().chain(&page.marks));
    match expected.iter().find(|(seq, message)| got.get(seq) != Some(message)) {
        Some((seq, message)) => {
            let got = got.get(seq);
            violation(NAME, format!("{seq} of {} is {message:?} and a page of {}..={} has {got:?}", page.room, page.from, page.to))
        }
        None if got.len() > expected.len() => violation(NAME, format!("a page of {} has messages that the journal lacks", page.room)),
        None => Ok(()),
    }
}

/// Checks a page that was read while the simulation ran. Each event must match the journal or have been erased since.
pub fn check_concurrent(oracle: &Oracle, page: &rest::Page) -> Check {
    if page.head > oracle.head(page.room) {
        return violation(NAME, format!("a page of {} has head {} of {}", page.room, page.head, oracle.head(page.room)));
    }
    for event in page.events.iter().chain(&page.marks) {
        match oracle.event(page.room, event.seq) {
            Some(journaled) if **journaled == *event => {}
            Some(journaled) if event.body == EventBody::Erased && journaled.cmid == event.cmid => {}
            other => return violation(NAME, format!("a page of {} has {event:?} where the journal has {other:?}", page.room)),
        }
    }
    let seqs = page.events.iter().map(|event| event.seq);
    if seqs.ne(page.from..=page.to) {
        return violation(NAME, format!("a page of {} from {} to {} has a gap", page.room, page.from, page.to));
    }
    Ok(())
}

/// Folds the messages within the page's range. The author of a deleted message is ignored.
fn messages<'a>(page: &rest::Page, events: impl Iterator<Item = &'a Event>) -> BTreeMap<u64, MessageFold> {
    let fold = RoomFold::of(page.room, events);
    let inside = fold.messages.into_iter().filter(|(seq, _)| (page.from..=page.to).contains(seq));
    let no_user = UserId::default();
    inside.map(|(seq, message)| (seq, if message.deleted { MessageFold { user: no_user, ..message } } else { message })).collect()
}
