//! Broadcasts the receipts of the rooms that this node owns, and loads the stored ones that the counts of a large room start from.

use std::sync::Arc;

use schema::record::Receipt;
use schema::server::{Read, ReadMark};
use schema::{RoomId, UserId};
use store::{Range, RecordsExt};

use super::Delivery;
use super::subscribers::LARGE_MESSAGES_MAX;

const ROWS_PAGE: usize = 1_000;

impl Delivery {
    pub(super) fn broadcast_receipts(self: &Arc<Self>, read: Read) {
        let room = read.room;
        let Some(head) = self.subscribers.route_receipts(read) else { return };
        let this = self.clone();
        tokio::spawn(async move {
            let loaded = tokio::try_join!(this.reader.latest_messages(room, head, LARGE_MESSAGES_MAX), this.stored_receipts(room));
            let loaded = loaded.inspect_err(|error| tracing::warn!(%room, %error, "failed to load a large room's receipts"));
            this.subscribers.finish_receipt_load(room, head, loaded.ok());
        });
    }

    async fn stored_receipts(&self, room: RoomId) -> Result<Vec<ReadMark>, store::Error> {
        let (mut marks, mut from) = (Vec::new(), Vec::new());
        loop {
            let range = Range::all(Receipt::key_of(room, UserId::default()), ROWS_PAGE).from(from);
            let rows = self.reader.records.list::<Receipt>(range).await?;
            let last = rows.get(ROWS_PAGE - 1).map(|(row, _)| row.user);
            let mark = |Receipt { user, seq, delivered, .. }| ReadMark { user, seq, delivered, ordinal: 0, unread_from: None };
            marks.extend(rows.into_iter().map(|(row, _)| mark(row)));
            let Some(last) = last else { return Ok(marks) };
            from = [last.as_bytes().as_slice(), &[0]].concat();
        }
    }
}
