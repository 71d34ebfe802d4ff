//! The writes that a deletion needs beyond its own rows. They depend on what is stored.

use std::sync::Arc;

use schema::record::{Annotation, ERASURE_STAMP, HistoryRow};
use schema::{Event, EventBody, RoomId};
use store::records::decode;
use store::{Error, Range, Records, Row, Write};

use super::history::edit_sort;
use crate::history::erased;

/// Edits of a deleted message that are read per store call. The first call is shared with other messages.
const FIRST_EDITS_PAGE: usize = 16;
const EDITS_PAGE: usize = 1_000;

/// A deleted message and its edits lose their bodies and keep their cmids. The rows of earlier events must be written already.
pub async fn rows(records: &dyn Records, deletions: &[Arc<Event>]) -> Result<Vec<Write>, Error> {
    let (mut targets, mut ranges, mut writes) = (Vec::new(), Vec::new(), Vec::new());
    for deletion in deletions {
        let EventBody::Delete { target, .. } = deletion.body else { continue };
        targets.push((deletion.room, target, ERASURE_STAMP + deletion.seq));
        ranges.extend([edits_and_pin(deletion.room, target, FIRST_EDITS_PAGE), Range::one(HistoryRow::key_of(deletion.room, target))]);
    }
    let mut results = records.scan_all(ranges).await?.into_iter();
    for (room, target, stamp) in targets {
        let (mut page, mut limit) = (results.next().unwrap_or_default(), FIRST_EDITS_PAGE);
        loop {
            for row in &page {
                erase_annotation(row, (room, target), stamp, &mut writes)?;
            }
            let Some(last) = page.get(limit - 1) else { break };
            limit = EDITS_PAGE;
            let rest = edits_and_pin(room, target, limit).from([&last.key.sort[..], &[0]].concat());
            page = records.scan(rest).await?;
        }
        for row in results.next().unwrap_or_default() {
            writes.push(Write::put(&HistoryRow(erased(&decode::<HistoryRow>(&row)?.0)), stamp));
        }
    }
    Ok(writes)
}

/// The message's last pin or unpin (`p`) follows its edits (`h`).
fn edits_and_pin(room: RoomId, target: u64, limit: usize) -> Range {
    let (from, to) = (Annotation::key_of(room, target, &edit_sort(0)), Annotation::key_of(room, target, b"q"));
    Range::all(Annotation::partition(room, target), limit).from(from.sort).to(to.sort)
}

fn erase_annotation(row: &Row, (room, target): (RoomId, u64), stamp: u64, writes: &mut Vec<Write>) -> Result<(), Error> {
    let Annotation(event) = decode(row)?;
    if matches!(event.body, EventBody::Pin { .. }) {
        writes.push(Write::delete(Annotation::pin_key_of(room, target), stamp));
    } else if matches!(event.body, EventBody::Edit { .. } | EventBody::EncryptedEdit { .. }) {
        writes.push(Write::put(&HistoryRow(erased(&event)), stamp));
        // The row stays without its text, so that a retry after a partial write finds the edit again.
        let blank = Annotation(Event { body: EventBody::Edit { target, text: String::new() }, ..event });
        writes.push(Write { key: row.key.clone(), ..Write::put(&blank, stamp) });
    } else if matches!(event.body, EventBody::EditCustom { .. }) {
        writes.push(Write::put(&HistoryRow(erased(&event)), stamp));
        writes.push(Write::delete(Annotation::key_of(room, target, b"c"), stamp));
        let blank = Annotation(Event { body: EventBody::EditCustom { target, custom: Default::default() }, ..event });
        writes.push(Write { key: row.key.clone(), ..Write::put(&blank, stamp) });
    }
    Ok(())
}
