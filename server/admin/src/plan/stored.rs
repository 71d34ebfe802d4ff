//! Counts the stored messages, and estimates their mean text size from a few rooms.

use schema::record::{HistoryRow, RoomHead};
use schema::{EventBody, RoomId, SlotId};
use store::{Error, Range, Records, RecordsExt};

const ROOMS_PAGE: usize = 1000;
/// Events sampled from one room per slot.
const SAMPLE_EVENTS: usize = 16;

/// Returns the message count and the mean text size in bytes. Reads the head of every room.
pub async fn messages(records: &dyn Records, slots: u16) -> Result<(u64, f64), Error> {
    let mut messages = 0;
    let mut texts = 0;
    let mut bytes = 0;
    for slot in (0..slots).map(SlotId) {
        let mut from = bytes::Bytes::new();
        let mut sample_room = None;
        loop {
            let page = Range::all(RoomHead::key_of(slot, RoomId::default()), ROOMS_PAGE).from(from);
            let heads = store::records::room_heads(records, page).await?;
            messages += heads.iter().map(|head| head.ordinal).sum::<u64>();
            sample_room = sample_room.or(heads.iter().copied().find(|head| head.ordinal > 0));
            match heads.last() {
                Some(last) if heads.len() == ROOMS_PAGE => from = [last.room.as_bytes(), &[0][..]].concat().into(),
                _ => break,
            }
        }
        let Some(head) = sample_room else { continue };
        let last = Range::all(HistoryRow::key_of(head.room, head.head), SAMPLE_EVENTS).newest_first();
        for (HistoryRow(event), _) in records.list::<HistoryRow>(last).await? {
            if let EventBody::Message(message) = event.body {
                (texts, bytes) = (texts + 1, bytes + message.text.len());
            }
        }
    }
    Ok((messages, bytes as f64 / f64::from(texts.max(1))))
}
