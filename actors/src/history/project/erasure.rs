//! The writes that a deletion needs beyond its own rows. They depend on what is stored.

use schema::record::{Annotation, ERASURE_STAMP, HistoryRow};
use schema::{Event, EventBody};
use store::{Error, Range, Records, RecordsExt, Write};

use super::history::edit_sort;
use crate::history::erased;

/// Edits of a deleted message that are read per store call.
const EDITS_PAGE: usize = 1_000;

/// A deleted message and its edits lose their bodies and keep their cmids. The rows of earlier events must be written already.
pub async fn rows(records: &dyn Records, delete: &Event) -> Result<Vec<Write>, Error> {
    let mut writes = Vec::new();
    let EventBody::Delete { target, .. } = delete.body else { return Ok(writes) };
    let (room, stamp) = (delete.room, ERASURE_STAMP + delete.seq);
    let mut from = Annotation::key_of(room, target, &edit_sort(0)).sort;
    // The message's last pin or unpin (`p`) follows its edits (`h`).
    let to = Annotation::key_of(room, target, b"q").sort;
    loop {
        let range = Range::all(Annotation::partition(room, target), EDITS_PAGE).from(from).to(to.clone());
        let page = records.scan(range).await?;
        for row in &page {
            let Annotation(event) = store::records::decode(row)?;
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
        }
        let Some(last) = page.get(EDITS_PAGE - 1) else { break };
        from = [&last.key.sort[..], &[0]].concat().into();
    }
    if let Some((HistoryRow(message), _)) = records.fetch(HistoryRow::key_of(room, target)).await? {
        writes.push(Write::put(&HistoryRow(erased(&message)), stamp));
    }
    Ok(writes)
}
