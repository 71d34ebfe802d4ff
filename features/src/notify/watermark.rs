//! Pure. How far a user's inbox is read or mailed.
//!
//! Events can share a time, and their entries can be stored apart. A watermark therefore names the entries that it covers at its own time.

use schema::RoomId;
use schema::record::{InboxRow, NotifyAccount};

/// Keeps the account's row small. With more ties, a watermark covers its whole millisecond.
const TIES_MAX: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Watermark {
    pub at: u64,
    /// The room and event of each covered entry at `at`. Empty if all are covered.
    pub ties: Vec<(RoomId, u64)>,
}

impl Watermark {
    pub fn read(account: &NotifyAccount) -> Self {
        Self { at: account.activity_read, ties: account.activity_read_ties.clone() }
    }

    pub fn digested(account: &NotifyAccount) -> Self {
        Self { at: account.digested, ties: account.digested_ties.clone() }
    }

    /// Covers all entries before `at`, and those of `rows` at that time.
    pub fn through(at: u64, rows: &[InboxRow]) -> Self {
        let ties: Vec<_> = rows.iter().filter(|row| row.at == at).filter_map(|row| Some((row.room, row.event?))).collect();
        Self { at, ties: if ties.len() <= TIES_MAX { ties } else { Vec::new() } }
    }

    pub fn covers(&self, row: &InboxRow) -> bool {
        let covers_tie = || self.ties.is_empty() || row.event.is_none_or(|event| self.ties.contains(&(row.room, event)));
        row.at < self.at || row.at == self.at && covers_tie()
    }

    /// The one that covers more. Entries are only added, so of two at the same time, the longer list contains the shorter.
    pub(crate) fn further(self, other: Self) -> Self {
        std::cmp::max_by_key(self, other, |mark| (mark.at, mark.ties.is_empty(), mark.ties.len()))
    }
}

#[cfg(test)]
mod tests {
    use schema::UserId;
    use schema::rest::ActivityKind;

    use super::*;

    fn row(at: u64, event: u64) -> InboxRow {
        let user = UserId::default();
        let room = RoomId::default();
        InboxRow { user, at, kind: ActivityKind::Mention, room, seq: event, actor: user, emoji: None, event: Some(event) }
    }

    #[test]
    fn an_entry_that_is_stored_later_with_the_same_time_is_not_covered() {
        let rows = [row(9, 2), row(10, 3), row(10, 4), row(11, 5)];
        let covered = |mark: &Watermark| rows.iter().filter(|row| mark.covers(row)).count();
        let first = Watermark::through(10, &rows[..2]);
        let second = Watermark::through(10, &rows);
        assert_eq!((covered(&first), covered(&second)), (2, 3));
        assert_eq!(first.clone().further(second.clone()), second);
        assert_eq!(second.clone().further(first), second);
    }

    #[test]
    fn a_watermark_without_ties_covers_its_whole_millisecond() {
        let stored = Watermark::read(&NotifyAccount { activity_read: 10, ..NotifyAccount::default() });
        assert!(stored.further(Watermark::through(10, &[row(10, 3)])).covers(&row(10, 4)));
    }
}
