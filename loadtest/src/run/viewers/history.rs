//! Pure. What a viewer must have received: a room's messages, reduced to a count and a checksum for any range of seqs.

use anyhow::{Context, Result, ensure};
use schema::{Event, EventBody};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::counting::Checksum;
use crate::run::text::Marker;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    pub seq: u64,
    /// Identifies the request and its seq. It ignores the text, which an edit changes in snapshots.
    pub id: u64,
    pub marker: Option<Marker>,
}

impl Message {
    /// Returns `None` for another kind of event. Fails if the text differs from the one that was posted.
    pub fn of(event: &Event) -> Result<Option<Self>> {
        let EventBody::Message(message) = &event.body else { return Ok(None) };
        let id = xxh3_64_with_seed(event.cmid.0.as_bytes(), event.seq);
        Ok(Some(Self { seq: event.seq, id, marker: read_marker(event.seq, &message.text)? }))
    }

    /// A publication on Centrifugo. The channel starts empty, so the number of a post must equal its offset.
    pub fn published(offset: u64, text: &str) -> Result<Self> {
        let marker = read_marker(offset, text)?.context("a publication has no marker")?;
        Ok(Self { seq: offset, id: marker.number.into(), marker: Some(marker) })
    }
}

fn read_marker(seq: u64, text: &str) -> Result<Option<Marker>> {
    let marker = Marker::parse(text);
    ensure!(marker.is_none_or(|marker| marker.matches(text)), "the message at seq {seq} differs from the posted text");
    Ok(marker)
}

#[derive(Debug, Default)]
pub struct History {
    /// The seq that every connected viewer must reach.
    pub head: u64,
    /// The seq of each message, and the checksum of all messages up to it.
    checksums: Vec<(u64, Checksum)>,
}

impl History {
    pub fn push(&mut self, message: &Message) {
        let mut checksum = self.up_to(message.seq);
        checksum.add(message.id);
        self.checksums.push((message.seq, checksum));
    }

    fn up_to(&self, seq: u64) -> Checksum {
        let count = self.checksums.partition_point(|(own, _)| *own <= seq);
        self.checksums[..count].last().map_or_else(Checksum::default, |(_, checksum)| *checksum)
    }

    /// The checksum of the messages after `start` and up to `end`.
    pub fn between(&self, start: u64, end: u64) -> Checksum {
        self.up_to(end).without(self.up_to(start))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_replaced_message_changes_the_checksum() {
        let message = |(seq, id): (u64, u64)| Message { seq, id, marker: None };
        let mut history = History::default();
        [(2, 10), (5, u64::MAX), (6, 30), (9, 40)].into_iter().for_each(|it| history.push(&message(it)));
        let matches = |received: &[(u64, u64)]| {
            let mut checksum = Checksum::default();
            received.iter().for_each(|it| checksum.add(it.1));
            checksum == history.between(2, 8)
        };
        assert!(matches(&[(6, 30), (5, u64::MAX)]));
        assert!(!matches(&[(6, 30)]) && !matches(&[(5, 20), (6, 30)]));
    }

    #[test]
    fn an_altered_text_is_a_violation() {
        let text = Marker { number: 7, ..Marker::default() }.text(128);
        assert_eq!(Message::published(7, &text).unwrap().id, 7);
        assert!(Message::published(7, &text.replace("fox", "cat")).is_err());
    }
}
