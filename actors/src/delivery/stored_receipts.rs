//! Reads and writes the stored receipts of a room. A member's receipt is the maximum of their `ReceiptPosition` rows and of the `Receipt`
//! row that was written below feature level 3.

use std::collections::BTreeMap;

use schema::peer::ReadMarker;
use schema::record::{Receipt, ReceiptPosition};
use schema::rest::ReceiptEntry;
use schema::{RoomId, UserId};
use store::{Error, Range, Records, RecordsExt, Write};

/// The receipts of the first `limit` members after `after` who have one.
pub async fn list(records: &dyn Records, room: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<ReceiptEntry>, Error> {
    let from = after.map(|user| [user.as_bytes().as_slice(), &[u8::MAX]].concat()).unwrap_or_default();
    let combined = Range::all(Receipt::key_of(room, UserId::default()), limit).from(from.clone());
    // A member has up to two positions.
    let positions = Range::all(delivered_row(room, UserId::default(), 0).key, limit.saturating_mul(2)).from(from);
    let (combined, positions) = tokio::try_join!(records.list::<Receipt>(combined), records.list::<ReceiptPosition>(positions))?;
    let mut receipts: BTreeMap<UserId, (u64, u64)> = combined.into_iter().map(|(row, _)| (row.user, (row.seq, row.delivered))).collect();
    for (position, _) in positions {
        let (read, delivered) = receipts.entry(position.user).or_default();
        *delivered = position.seq.max(*delivered);
        if position.is_read {
            *read = position.seq.max(*read);
        }
    }
    Ok(receipts.into_iter().take(limit).map(|(user, (seq, delivered))| ReceiptEntry { user, seq, delivered }).collect())
}

pub fn delivered_row(room: RoomId, user: UserId, seq: u64) -> Write {
    Write::put(&ReceiptPosition { room, user, is_read: false, seq }, seq)
}

/// The rows that store a session's marker as a receipt.
pub fn rows_of_marker(room: RoomId, user: UserId, marker: ReadMarker) -> impl Iterator<Item = Write> {
    let ReadMarker { seq, delivered, .. } = marker;
    let read = (seq > 0).then(|| Write::put(&ReceiptPosition { room, user, is_read: true, seq }, seq));
    read.into_iter().chain((delivered > seq).then(|| delivered_row(room, user, delivered)))
}
