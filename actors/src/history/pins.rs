//! Reads the current state of a room's pinned messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use schema::record::Annotation;
use schema::rest::MessageReactions;
use schema::{Event, EventBody, RoomId};
use store::{Range, RecordsExt};

use super::page::PAGE_BYTES_MAX;
use super::{LatestEdits, ReadPermit, Reader};
use crate::journal::weight;

/// Pinned messages and their annotations. Apply both, as with a page.
#[derive(Debug, Default)]
pub struct Pinned {
    pub events: Vec<Event>,
    pub annotations: Vec<Event>,
    pub reactions: Vec<MessageReactions>,
    pub permit: ReadPermit,
    /// The `after` value for the next page, or `None` on the last page.
    pub next: Option<u64>,
}

impl Reader {
    /// Returns the pinned messages with a seq above `after`, in ascending order, including changes in the tail. A large page ends early.
    pub async fn pins(&self, room: RoomId, after: u64, limit: usize) -> Result<Pinned, store::Error> {
        let tail = self.tail_outline(room).await?;
        let (pinned, next) = self.pin_page(room, after, limit, &tail).await?;
        let mut found = Pinned { next, ..Pinned::default() };
        let mut bytes = 0;
        for target in pinned {
            if bytes > PAGE_BYTES_MAX {
                found.next = Some(target - 1);
                break;
            }
            let events = self.events(room, target, target).await?;
            for event in events.iter().filter(|event| matches!(event.body, EventBody::Message(_))) {
                found.events.push((**event).clone());
                let annotations = self.annotations(room, target, target, &tail).await?;
                bytes += weight(event) + annotations.iter().map(weight).sum::<usize>();
                found.annotations.extend(annotations);
            }
        }
        if !self.keeps_edit_history() {
            LatestEdits::among(&found.annotations).apply(&mut found.events);
        }
        Ok(found)
    }

    /// The seqs of the oldest `limit` pinned messages, without reading the messages.
    pub async fn pinned_seqs(&self, room: RoomId, limit: usize) -> Result<Vec<u64>, store::Error> {
        let tail = self.tail_outline(room).await?;
        Ok(self.pin_page(room, 0, limit, &tail).await?.0)
    }

    /// A page of seqs, and the `after` value of the next page.
    async fn pin_page(&self, room: RoomId, after: u64, limit: usize, tail: &[Arc<Event>]) -> Result<(Vec<u64>, Option<u64>), store::Error> {
        // Each tail event may remove one row from the page, so that many extra rows are read.
        let rows_max = limit + tail.len();
        let range = Range::all(Annotation::pins(room), rows_max).from(after.saturating_add(1).to_be_bytes().to_vec());
        let rows = self.env.records.list::<Annotation>(range).await?;
        let is_complete = rows.len() < rows_max;
        let mut pinned: BTreeSet<u64> = rows.iter().filter_map(|(row, _)| row.0.body.target()).collect();
        let last = pinned.last().copied();
        let in_page = |target: u64| target > after && (is_complete || last.is_some_and(|last| target <= last));
        for event in tail {
            match event.body {
                EventBody::Pin { target, on: true } if in_page(target) => drop(pinned.insert(target)),
                EventBody::Pin { target, on: false } | EventBody::Delete { target, .. } => drop(pinned.remove(&target)),
                _ => {}
            }
        }
        let next = pinned.iter().copied().nth(limit.saturating_sub(1)).or(last).filter(|_| pinned.len() > limit || !is_complete);
        Ok((pinned.into_iter().take(limit).collect(), next))
    }
}
