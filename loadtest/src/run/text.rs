//! Pure. The mark at the beginning of every message that a run posts: `[room/sender/number/intended/lag]`. By it every
//! receiver knows what it got without asking anybody.

use std::fmt::Write;

use serde::{Deserialize, Serialize};

use super::prose;
use crate::plan::Random;

/// A text must have room for any mark.
pub const MARK_BYTES_MAX: usize = 64;

const FILLER: &str = "canary-q7x the quick brown fox jumps over the lazy dog and lies down in the sun again, ";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Mark {
    /// Room and virtual user by their numbers in the plan.
    pub room: u32,
    pub sender: u32,
    /// The sender's messages in this room, from 1, without gaps.
    pub number: u32,
    /// Microseconds of the run's clock, and how much later it was really sent.
    pub intended_us: u64,
    pub lag_us: u64,
}

impl Mark {
    /// The whole text, at least as long as the mark.
    pub fn text(&self, bytes: usize) -> String {
        let mut text = String::with_capacity(bytes.max(MARK_BYTES_MAX));
        let Self { room, sender, number, intended_us, lag_us } = self;
        write!(text, "[{room}/{sender}/{number}/{intended_us}/{lag_us}]").ok();
        while text.len() < bytes {
            let more = (bytes - text.len()).min(FILLER.len());
            text.push_str(&FILLER[..more]);
        }
        text
    }

    /// Like `text`, with varied words that follow from the room, sender and number.
    pub(super) fn prose(&self, bytes: usize) -> String {
        let mut text = self.text(0);
        prose::fill(&mut text, bytes, Random::of(u64::from(self.room) << 32 | u64::from(self.sender), self.number.into()));
        text
    }

    /// Whether `text` is exactly what a sender posts with this mark.
    pub(super) fn matches(&self, text: &str) -> bool {
        self.text(text.len()) == text || self.prose(text.len()) == text
    }

    /// Of a text that a run posted.
    pub fn of(text: &str) -> Option<Self> {
        let (inner, _) = text.strip_prefix('[')?.split_once(']')?;
        let mut parts = inner.split('/');
        let mut next = || parts.next()?.parse::<u64>().ok();
        let (room, sender, number) = (next()?, next()?, next()?);
        let (intended_us, lag_us) = (next()?, next()?);
        let small = |n: u64| u32::try_from(n).ok();
        Some(Self { room: small(room)?, sender: small(sender)?, number: small(number)?, intended_us, lag_us })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_read_back_and_the_text_has_its_length() {
        let mark = Mark { room: 3, sender: 99, number: 7, intended_us: 123_456_789, lag_us: 42 };
        for bytes in [64, 128, 1000] {
            let text = mark.text(bytes);
            assert_eq!((text.len(), Mark::of(&text)), (bytes, Some(mark)));
        }
        assert_eq!((Mark::of("hello"), Mark::of("[1/2]"), Mark::of("[1/2/x/4/5] hi")), (None, None, None));
    }

    #[test]
    fn prose_keeps_its_mark_and_an_altered_text_does_not_match() {
        let mark = Mark { room: 3, sender: 99, number: 7, intended_us: 123_456_789, lag_us: 42 };
        let text = mark.prose(128);
        assert_eq!((text.len(), Mark::of(&text)), (128, Some(mark)));
        assert!(mark.matches(&text) && mark.matches(&mark.text(128)));
        assert!(!mark.matches(&text.replacen(' ', "_", 1)));
    }

    #[test]
    fn the_longest_mark_fits() {
        let most = Mark { room: 9_999_999, sender: 999_999, number: u32::MAX, intended_us: 10u64.pow(13) - 1, lag_us: 10u64.pow(10) };
        assert!(most.text(0).len() <= MARK_BYTES_MAX);
    }
}
