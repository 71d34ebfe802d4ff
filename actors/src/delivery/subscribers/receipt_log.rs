//! Pure. A room's latest messages and its members' last receipts, from which follow the authors that a new receipt concerns.

use std::collections::VecDeque;

use schema::peer::{MessageReceipts, ReceiptAdvance, ReceiptBatch};
use schema::server::ReadMark;
use schema::viewer::ReadCount;
use schema::{Event, EventBody, UserId};

use super::receipt_positions::Positions;

/// The messages that a small room tracks. A receipt that reaches back further goes to all members.
const SMALL_MESSAGES_MAX: usize = 16;
/// The messages that have counts in a large room.
pub(crate) const LARGE_MESSAGES_MAX: usize = 200;

#[derive(Debug, Default)]
pub(crate) struct ReceiptLog {
    messages: VecDeque<MessageReceipts>,
    /// Invariant: `messages` holds every undeleted message after this seq.
    complete_after: u64,
    positions: Positions,
    /// Whether `positions` includes the stored receipts, so that the counts are totals.
    is_loaded: bool,
    /// Whether no event or receipt has arrived since the last `sweep`.
    is_quiet: bool,
}

impl ReceiptLog {
    /// A log that knows no message up to `complete_after`.
    pub fn starting_after(complete_after: u64) -> Self {
        Self { complete_after, ..Self::default() }
    }

    /// A log with counts, from the room's latest messages and all stored receipts.
    pub fn loaded<'a>(messages: impl IntoIterator<Item = &'a Event>, stored: impl IntoIterator<Item = ReadMark>) -> Self {
        let mut log = Self { is_loaded: true, ..Self::default() };
        messages.into_iter().for_each(|event| log.apply(event));
        log.record(stored, true);
        log
    }

    pub fn is_loaded(&self) -> bool {
        self.is_loaded
    }

    /// The counts of the author's messages that have receipts. Empty unless the log is loaded.
    pub fn counts_of(&self, author: UserId) -> Vec<ReadCount> {
        let own = self.messages.iter().filter(|message| self.is_loaded && message.author == author && message.read + message.delivered > 0);
        own.map(MessageReceipts::count).collect()
    }

    /// Returns true if the log has been quiet since the previous call and should be dropped. Each member's next receipt then goes to all
    /// members, once. A loaded log stays, because authors would lose their counts.
    pub fn sweep(&mut self) -> bool {
        std::mem::replace(&mut self.is_quiet, true) && !self.is_loaded
    }

    pub fn apply(&mut self, event: &Event) {
        self.is_quiet = false;
        match event.body {
            EventBody::Message(_) => {
                if self.messages.len() >= if self.is_loaded { LARGE_MESSAGES_MAX } else { SMALL_MESSAGES_MAX } {
                    self.complete_after = self.messages.pop_front().map_or(self.complete_after, |oldest| oldest.seq);
                }
                self.messages.push_back(MessageReceipts { seq: event.seq, author: event.user, read: 0, delivered: 0 });
            }
            EventBody::Delete { target, .. } => self.messages.retain(|message| message.seq != target),
            // A former member's receipts stop counting.
            EventBody::Member { user, role: None, .. } => {
                let Some(to) = self.positions.remove(user) else { return };
                for message in &mut self.messages {
                    let (is_read, is_delivered) = ReceiptAdvance { user, from: (0, 0), to }.covers(message);
                    message.read = message.read.saturating_sub(is_read.into());
                    message.delivered = message.delivered.saturating_sub(is_delivered.into());
                }
            }
            _ => {}
        }
    }

    /// Records receipts, and returns them with the messages that they newly cover. A repeated receipt is not counted again.
    pub fn record(&mut self, marks: impl IntoIterator<Item = ReadMark>, is_large: bool) -> ReceiptBatch {
        self.is_quiet = false;
        let mut receipts = Vec::new();
        let mut is_complete = true;
        let mut is_covered = vec![false; self.messages.len()];
        for ReadMark { user, seq, delivered, .. } in marks {
            let position = self.positions.entry(user);
            let receipt = ReceiptAdvance { user, from: *position, to: (position.0.max(seq), position.1.max(delivered)) };
            *position = receipt.to;
            let starts = [(receipt.from.0, receipt.to.0), (receipt.from.1, receipt.to.1)].into_iter().filter(|(from, to)| from < to);
            if let Some(start) = starts.map(|(from, _)| from).min() {
                is_complete &= start >= self.complete_after;
                let first = self.messages.partition_point(|message| message.seq <= start);
                for (message, is_covered) in self.messages.range_mut(first..).zip(&mut is_covered[first..]) {
                    let (is_read, is_delivered) = receipt.covers(message);
                    message.read += u32::from(is_read);
                    message.delivered += u32::from(is_delivered);
                    *is_covered |= is_read || is_delivered;
                }
            }
            receipts.push(receipt);
        }
        let covered = self.messages.iter().zip(is_covered).filter(|(_, is_covered)| *is_covered).map(|(message, _)| *message);
        ReceiptBatch { receipts, messages: (is_complete || is_large).then(|| covered.collect()), is_large }
    }
}

#[cfg(test)]
mod tests {
    use schema::{Cmid, RoomId};

    use super::*;

    fn user(n: u8) -> UserId {
        UserId::from_bytes([n; 16])
    }
    fn message(seq: u64, author: u8) -> Event {
        let body = EventBody::Message(Default::default());
        Event { room: RoomId::default(), seq, ordinal: seq, at: seq, user: user(author), cmid: Cmid::default(), body }
    }
    fn mark(reader: u8, seq: u64, delivered: u64) -> ReadMark {
        ReadMark { user: user(reader), seq, delivered, ordinal: 0, unread_from: None }
    }
    fn counts(batch: ReceiptBatch) -> Option<Vec<(u64, u32, u32)>> {
        Some(batch.messages?.iter().map(|message| (message.seq, message.read, message.delivered)).collect())
    }

    #[test]
    fn receipt_concerns_only_the_messages_of_others_that_it_newly_covers() {
        let mut log = ReceiptLog::starting_after(0);
        [message(2, 1), message(3, 2), message(4, 3)].iter().for_each(|event| log.apply(event));
        assert_eq!(counts(log.record([mark(2, 3, 3)], false)), Some(vec![(2, 1, 1)]));
        assert_eq!(counts(log.record([mark(2, 3, 4)], false)), Some(vec![(4, 0, 1)]));
        assert_eq!(counts(log.record([mark(2, 3, 4), mark(2, 2, 2)], false)), Some(vec![]), "repeated receipts count once");
    }

    #[test]
    fn receipt_that_reaches_before_the_log_concerns_everyone_in_a_small_room() {
        let mut log = ReceiptLog::starting_after(10);
        log.apply(&message(11, 1));
        assert_eq!(counts(log.record([mark(2, 11, 11)], false)), None);
        log.apply(&message(12, 1));
        assert_eq!(counts(log.record([mark(2, 12, 12)], false)), Some(vec![(12, 1, 1)]));
        (13..=13 + SMALL_MESSAGES_MAX as u64).for_each(|seq| log.apply(&message(seq, 1)));
        assert_eq!(counts(log.record([mark(2, 20, 20)], false)), None, "the message at 13 has left the log");
    }

    #[test]
    fn log_without_counts_is_dropped_after_a_whole_quiet_period() {
        let mut log = ReceiptLog::starting_after(0);
        assert!(!log.sweep());
        log.apply(&message(1, 1));
        assert!(!log.sweep());
        log.record([mark(2, 1, 1)], false);
        assert_eq!([log.sweep(), log.sweep()], [false, true]);
        let mut loaded = ReceiptLog::loaded(&[message(1, 1)], [mark(2, 1, 1)]);
        assert_eq!([loaded.sweep(), loaded.sweep()], [false, false]);
    }

    #[test]
    fn counts_include_stored_receipts() {
        let mut log = ReceiptLog::loaded(&[message(5, 1), message(6, 2)], [mark(1, 6, 6), mark(3, 5, 6), mark(4, 0, 5)]);
        assert_eq!(counts(log.record([mark(4, 6, 6)], true)), Some(vec![(5, 2, 2), (6, 2, 3)]));
        log.apply(&Event { body: EventBody::Member { user: user(3), role: None, members: 3, previous: None }, ..message(7, 3) });
        assert_eq!(log.counts_of(user(2)), [ReadCount { seq: 6, read: 2, delivered: 2 }]);
    }
}
