//! Read receipts, together with the messages whose authors they concern.

use serde::{Deserialize, Serialize};

use crate::id::UserId;
use crate::server::ReadMark;
use crate::viewer::ReadCount;

/// The receipts of one room and relay tick.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptBatch {
    pub receipts: Vec<ReceiptAdvance>,
    /// The messages that the receipts newly cover. `None`: they are unknown, so every member is concerned.
    pub messages: Option<Vec<MessageReceipts>>,
    /// The room has more than [`crate::limits::RECEIPT_MEMBERS_MAX`] members, so only the authors of `messages` receive anything.
    pub is_large: bool,
}

/// A member's previous and current position, each as (read seq, delivered seq).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptAdvance {
    pub user: UserId,
    pub from: (u64, u64),
    pub to: (u64, u64),
}

/// A message, and the number of other members who have read and received it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageReceipts {
    pub seq: u64,
    pub author: UserId,
    pub read: u32,
    pub delivered: u32,
}

impl MessageReceipts {
    pub fn count(&self) -> ReadCount {
        ReadCount { seq: self.seq, read: self.read, delivered: self.delivered }
    }
}

impl ReceiptAdvance {
    /// Whether the advance newly marks the message as read, and as delivered. Authors do not count for their own messages.
    pub fn covers(&self, message: &MessageReceipts) -> (bool, bool) {
        let covers = |from: u64, to: u64| self.user != message.author && from < message.seq && message.seq <= to;
        (covers(self.from.0, self.to.0), covers(self.from.1, self.to.1))
    }

    pub fn mark(&self) -> ReadMark {
        ReadMark { user: self.user, seq: self.to.0, delivered: self.to.1, ordinal: 0, unread_from: None }
    }
}
