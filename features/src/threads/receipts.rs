//! Who has seen a thread's replies.
//!
//! Read markers cannot tell: following, a mention and "mark all as read" also move them past replies that were never shown.

use futures_util::future::join_all;
use schema::authz::Action;
use schema::error::RequestError;
use schema::limits::RECEIPT_MEMBERS_MAX;
use schema::record::{Record, ThreadReceiptRow};
use schema::rest::ThreadReceipt;
use schema::{RoomId, UserId};
use serde_json::json;
use store::{Range, RecordsExt};

use super::following::members_among;
use super::{Threads, rows};

impl Threads {
    pub(super) async fn record_receipt(&self, user: UserId, room: RoomId, root: u64, seq: u64) -> Result<(), RequestError> {
        if self.host.is_concealed_in(user, room).await {
            return Ok(());
        }
        let receipt = ThreadReceiptRow { room, root, user, seq };
        if seq <= rows::load(&self.host, ThreadReceiptRow { seq: root, ..receipt }).await?.seq {
            return Ok(());
        }
        self.host.records().put_max(receipt.key(), receipt.encode_row(), seq).await?;
        if self.host.room(room).await?.is_some_and(|view| view.members <= RECEIPT_MEMBERS_MAX) {
            self.host.signal_room(room, "thread_read", json!({ "root": root, "user": user, "seq": seq }).to_string());
        }
        Ok(())
    }

    /// A page of the current members' receipts, ordered by user, and the `after` of the next page.
    pub async fn receipts(
        &self,
        user: UserId,
        room: RoomId,
        root: u64,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<(Vec<ThreadReceipt>, Option<UserId>), RequestError> {
        self.host.authorize(user, room, Action::Read).await?;
        let key = ThreadReceiptRow { room, root, user: after.unwrap_or_default(), seq: 0 }.key();
        let rows = self.host.records().list::<ThreadReceiptRow>(Range::all(key.clone(), limit).from(Range::one(key).to)).await?;
        let readers: Vec<UserId> = rows.iter().map(|(row, _)| row.user).collect();
        let members = members_among(&self.host, room, &readers).await?;
        let concealed = join_all(readers.iter().map(|reader| self.host.is_concealed_in(*reader, room)).collect::<Vec<_>>()).await;
        let shown = rows.iter().zip(concealed).filter(|((row, _), is_concealed)| !is_concealed && members.contains(&row.user));
        let receipts = shown.map(|((row, _), _)| ThreadReceipt { user: row.user, seq: row.seq }).collect();
        Ok((receipts, readers.last().copied().filter(|_| readers.len() == limit)))
    }
}
