//! Reads and writes the stored receipts of a room. A member's receipt is the maximum of their `ReceiptPosition` rows and of the `Receipt`
//! row that was written below feature level 3.

use std::collections::BTreeMap;
use std::time::Duration;

use schema::record::{Receipt, ReceiptPosition};
use schema::rest::ReceiptEntry;
use schema::{RoomId, UserId};
use store::{Error, Range, Records, RecordsExt, Write};

use super::write_buffer::Position;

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

fn delivered_row(room: RoomId, user: UserId, seq: u64) -> Write {
    Write::put(&ReceiptPosition { room, user, is_read: false, seq }, seq)
}

/// The seqs up to which a member has read and received a room. 0 means no update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UnsavedReceipt {
    pub read: u64,
    pub delivered: u64,
}

impl Position for UnsavedReceipt {
    type Key = (RoomId, UserId);
    const NAME: &'static str = "receipts";
    /// Twice the interval at which the SDK sends delivery receipts, so that a busy room saves every other one.
    const SAVE_INTERVAL: Duration = Duration::from_secs(5);

    fn partition((room, _): &Self::Key) -> &[u8; 16] {
        room.as_bytes()
    }

    fn merge(&mut self, later: Self) {
        self.read = self.read.max(later.read);
        self.delivered = self.delivered.max(later.delivered);
    }

    fn rows(self, (room, user): Self::Key) -> impl Iterator<Item = Write> {
        let read = (self.read > 0).then(|| Write::put(&ReceiptPosition { room, user, is_read: true, seq: self.read }, self.read));
        // A read receipt implies delivery up to its seq.
        let delivered = (self.delivered > self.read).then(|| delivered_row(room, user, self.delivered));
        read.into_iter().chain(delivered)
    }
}
