//! Reads scattered messages of a room, for search results and threads.

use std::collections::HashSet;

use futures_util::future::try_join_all;
use schema::record::HistoryRow;
use schema::rest::MessageReactions;
use schema::{Event, EventBody, RoomId};
use store::Range;
use store::records::decode;

use super::damage::scan_readable;
use super::{LatestEdits, ReadPermit, Reader};

/// Messages read at the same time.
const CHUNK: usize = 32;

/// Undeleted messages and their latest annotations.
#[derive(Debug)]
pub struct SelectedMessages {
    pub events: Vec<Event>,
    pub marks: Vec<Event>,
    pub reactions: Vec<MessageReactions>,
    pub permit: ReadPermit,
}

impl Reader {
    /// The undeleted messages among `seqs`, in that order, and their latest edits, reactions and pins.
    pub async fn messages_at(&self, room: RoomId, seqs: &[u64]) -> Result<(Vec<Event>, Vec<Event>), store::Error> {
        let from = seqs.iter().copied().min().unwrap_or(u64::MAX);
        let to = seqs.iter().copied().max().unwrap_or(0);
        let tail = self.tail_excerpt(room, from, to).await?;
        let floor = self.floor_for(room, from, &tail).await?;
        let mut messages = Vec::new();
        let mut annotations = Vec::new();
        for chunk in seqs.chunks(CHUNK) {
            let ranges: Vec<Range> = chunk.iter().map(|seq| Range::one(HistoryRow::key_of(room, *seq))).collect();
            let stored = scan_readable(&*self.env.records, ranges).await?;
            let mut reads = Vec::new();
            for (seq, rows) in chunk.iter().zip(stored) {
                let event = match rows.first() {
                    Some(row) => decode::<HistoryRow>(row).inspect_err(|error| self.report_damage(room, error)).ok().map(|row| row.0),
                    None => tail.iter().find(|event| event.seq == *seq).map(|event| Event::clone(event)),
                };
                if let Some(event) = event.filter(|event| event.body.is_message() && event.seq > floor) {
                    messages.push(event);
                    reads.push(self.all_annotations(room, *seq, *seq, &tail));
                }
            }
            annotations.extend(try_join_all(reads).await?.into_iter().flatten());
        }
        let (deletions, annotations): (Vec<Event>, Vec<Event>) =
            annotations.into_iter().partition(|annotation: &Event| matches!(annotation.body, EventBody::Delete { .. }));
        let deleted: HashSet<u64> = deletions.iter().filter_map(|deletion| deletion.body.target()).collect();
        messages.retain(|message| !deleted.contains(&message.seq));
        let unprojected = tail.iter().map(|event| &**event).filter(|event| self.removes_earlier_text(event));
        let hidden = if self.keeps_edit_history() { &[] } else { &annotations[..] };
        LatestEdits::among(unprojected.chain(hidden)).apply(&mut messages);
        Ok((messages, annotations))
    }
}
