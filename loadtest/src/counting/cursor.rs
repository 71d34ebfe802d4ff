//! Pure. A client's position in a room. Seqs have no gaps, so a position proves that every event arrived once and in order.

use std::ops::Range;

use anyhow::{Result, ensure};

#[derive(Debug, Default)]
pub struct Cursor {
    /// The seq that the live stream must deliver next, or 0 before the first subscription.
    next: u64,
    /// The seqs below `next` that must still be fetched, in ascending order.
    gaps: Vec<Range<u64>>,
}

impl Cursor {
    /// The position to resume after, or `None` before the first subscription.
    pub fn position(&self) -> Option<u64> {
        self.next.checked_sub(1)
    }

    pub(crate) fn first_missing(&self) -> Option<u64> {
        self.gaps.first().map(|gap| gap.start)
    }

    pub(crate) fn last_missing(&self) -> Option<u64> {
        self.gaps.last().map(|gap| gap.end - 1)
    }

    /// The seq up to which nothing is missing.
    pub(crate) fn complete_to(&self) -> Option<u64> {
        self.first_missing().unwrap_or(self.next).checked_sub(1)
    }

    pub fn start(&mut self, head: u64) {
        self.next = head + 1;
    }

    pub(crate) fn on_live(&mut self, seqs: &Range<u64>) -> Result<()> {
        if !seqs.is_empty() {
            ensure!(self.next > 0, "seq {} arrived before the subscription was confirmed", seqs.start);
            ensure!(seqs.start >= self.next, "seq {} arrived again, after seq {}", seqs.start, self.next - 1);
            ensure!(seqs.start == self.next, "seq {} arrived, but seq {} was due", seqs.start, self.next);
            self.next = seqs.end;
        }
        Ok(())
    }

    /// Applies the range of `reaction_totals`, which may overlap earlier seqs.
    pub(crate) fn on_reactions(&mut self, seqs: &Range<u64>) -> Result<()> {
        ensure!(seqs.start <= self.next, "totals from seq {} arrived, but seq {} was due", seqs.start, self.next);
        self.next = self.next.max(seqs.end);
        Ok(())
    }

    /// Applies messages that were fetched backwards from the last missing seq. Returns the seqs that were missing.
    pub(crate) fn on_older_page(&mut self, seqs: &Range<u64>) -> Range<u64> {
        let Some(gap) = self.gaps.last_mut().filter(|gap| seqs.contains(&(gap.end - 1))) else { return 0..0 };
        let filled = seqs.start.max(gap.start)..gap.end;
        gap.end = filled.start;
        if gap.start == gap.end {
            self.gaps.pop();
        }
        filled
    }

    /// The live stream continues after `head`, and the events before that must be fetched.
    pub(crate) fn skip_to(&mut self, head: u64) -> Result<()> {
        ensure!(head + 1 >= self.next, "the stream restarts after seq {head}, but seq {} was already delivered", self.next - 1);
        if head >= self.next {
            self.gaps.push(self.next..head + 1);
        }
        self.next = head + 1;
        Ok(())
    }

    /// Applies a page that was requested from the first missing seq. Returns the seqs that were missing.
    pub fn on_page(&mut self, seqs: &Range<u64>) -> Result<Range<u64>> {
        let Some(gap) = self.gaps.first_mut().filter(|_| !seqs.is_empty()) else { return Ok(0..0) };
        ensure!(seqs.start == gap.start, "a history page starts at seq {}, but seq {} was requested", seqs.start, gap.start);
        let filled = gap.start..seqs.end.min(gap.end);
        gap.start = filled.end;
        if gap.start == gap.end {
            self.gaps.remove(0);
        }
        Ok(filled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(head: u64) -> Cursor {
        let mut cursor = Cursor::default();
        cursor.start(head);
        cursor
    }

    #[test]
    fn a_lost_or_repeated_event_is_a_violation() {
        assert!(at(4).on_live(&(5..8)).is_ok());
        assert!(at(4).on_live(&(6..8)).unwrap_err().to_string().contains("seq 5 was due"));
        assert!(at(4).on_live(&(4..8)).unwrap_err().to_string().contains("again"));
        assert!(at(4).skip_to(3).is_err());
        assert!(Cursor::default().on_live(&(1..2)).is_err());
    }

    #[test]
    fn totals_may_overlap_and_older_pages_fill_backwards() {
        let mut cursor = at(4);
        cursor.on_reactions(&(3..8)).unwrap();
        cursor.on_reactions(&(5..6)).unwrap();
        assert!(cursor.on_reactions(&(9..10)).is_err());
        cursor.skip_to(20).unwrap();
        assert!(cursor.on_older_page(&(10..15)).is_empty());
        assert_eq!(cursor.on_older_page(&(15..21)), 15..21);
        assert_eq!(cursor.last_missing(), Some(14));
        assert_eq!(cursor.on_older_page(&(1..15)), 8..15);
        assert_eq!(cursor.complete_to(), Some(20));
    }

    #[test]
    fn skipped_ranges_are_missing_until_pages_fill_them() {
        let mut cursor = at(4);
        cursor.skip_to(10).unwrap();
        cursor.on_live(&(11..13)).unwrap();
        cursor.skip_to(14).unwrap();
        assert_eq!((cursor.position(), cursor.first_missing()), (Some(14), Some(5)));
        assert!(cursor.on_page(&(6..9)).is_err());
        assert_eq!(cursor.on_page(&(5..9)).unwrap(), 5..9);
        assert_eq!(cursor.on_page(&(9..15)).unwrap(), 9..11);
        assert_eq!(cursor.complete_to(), Some(12));
        assert_eq!(cursor.on_page(&(13..20)).unwrap(), 13..15);
        assert_eq!(cursor.complete_to(), Some(14));
    }
}
