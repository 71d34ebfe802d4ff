//! Projects whatever blocks a slot's journal has, including those below the watermark, whose rows may be lost.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use schema::block::Block;
use schema::record::{MentionRow, Watermark};
use schema::{RoomId, SlotId};
use store::{Append, Appended, Error, Fenced};
use uuid::Uuid;

use super::{Resumption, in_use};
use crate::projector::{erasure, project, write_all};
use crate::recovery::journal_events;
use crate::recovery::repair::StoredRoom;

/// Returns the watermark to store once the rows are durable. `is_projected` means that an interrupted attempt has stored those rows.
pub async fn replay(resumption: Resumption<'_>, slot: SlotId, is_projected: bool) -> Result<Watermark, Error> {
    let Resumption { journal, records, epoch, .. } = resumption;
    let Fenced::Ok { head } = journal.fence(slot, epoch).await? else { return Err(in_use()) };
    if !is_projected {
        project_blocks(resumption, slot).await?;
    }
    // A watermark cannot fall, so empty blocks raise the head to it.
    let watermark = records.get(Watermark::key_of(slot)).await?.map_or(0, |row| row.stamp);
    for head in head..watermark {
        let block = Block { events: Vec::new() }.encode();
        if journal.append(Append { slot, epoch, head, batch: Uuid::now_v7(), block }).await? != Appended::Applied {
            return Err(in_use());
        }
    }
    Ok(Watermark { slot, block: head.max(watermark) })
}

async fn project_blocks(resumption: Resumption<'_>, slot: SlotId) -> Result<(), Error> {
    let Resumption { journal, records, .. } = resumption;
    let mut floors: HashMap<RoomId, u64> = HashMap::new();
    let mut from = 1;
    while let Some(mut events) = journal_events(journal, slot, &mut from).await? {
        for event in &events {
            if let Entry::Vacant(entry) = floors.entry(event.room) {
                entry.insert(StoredRoom { records, slot, id: event.room }.floor().await?);
            }
        }
        // Retention has purged the other rows, which must not return.
        events.retain(|event| event.seq > floors[&event.room] || event.body.outlives_floor());
        let mut writes = project(slot, &events);
        writes.retain(|write| !MentionRow::is_legacy_key(&write.key));
        write_all(records, writes).await?;
        erasure::apply(records, &events, resumption.keeps_edit_history).await?;
    }
    Ok(())
}
