//! Pure. The marker that starts every post: `[room/sender/number/intended/lag]`. It lets recipients identify a post without coordination.

use std::fmt::Write;

use serde::{Deserialize, Serialize};

use super::prose;
use crate::plan::Random;

/// The minimum text length, which fits any marker.
pub(crate) const MARKER_BYTES_MAX: usize = 64;

const FILLER: &str = "canary-q7x the quick brown fox jumps over the lazy dog and lies down in the sun again, ";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Marker {
    /// The room and user numbers from the plan.
    pub room: u32,
    pub sender: u32,
    /// Counts the sender's messages in this room from 1, without gaps.
    pub number: u32,
    /// The scheduled time on the run clock, and how much later the message was sent.
    pub intended_us: u64,
    pub lag_us: u64,
}

impl Marker {
    /// Returns the marker padded with filler to `bytes`. The marker itself is never truncated.
    pub fn text(&self, bytes: usize) -> String {
        let mut text = String::with_capacity(bytes.max(MARKER_BYTES_MAX));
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

    /// Whether `text` is exactly what a sender posts with this marker.
    pub(crate) fn matches(&self, text: &str) -> bool {
        self.text(text.len()) == text || self.prose(text.len()) == text
    }

    /// Parses the marker at the start of `text`.
    pub fn parse(text: &str) -> Option<Self> {
        let (inner, _) = text.strip_prefix('[')?.split_once(']')?;
        let mut parts = inner.split('/');
        let mut next = || parts.next()?.parse::<u64>().ok();
        let room = next()?;
        let sender = next()?;
        let number = next()?;
        let intended_us = next()?;
        let lag_us = next()?;
        let to_u32 = |n: u64| u32::try_from(n).ok();
        Some(Self { room: to_u32(room)?, sender: to_u32(sender)?, number: to_u32(number)?, intended_us, lag_us })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marker_round_trips_and_text_has_the_requested_length() {
        let marker = Marker { room: 3, sender: 99, number: 7, intended_us: 123_456_789, lag_us: 42 };
        for bytes in [64, 128, 1000] {
            let text = marker.text(bytes);
            assert_eq!((text.len(), Marker::parse(&text)), (bytes, Some(marker)));
        }
        assert_eq!((Marker::parse("hello"), Marker::parse("[1/2]"), Marker::parse("[1/2/x/4/5] hi")), (None, None, None));
    }

    #[test]
    fn prose_keeps_its_marker_and_altered_text_does_not_match() {
        let marker = Marker { room: 3, sender: 99, number: 7, intended_us: 123_456_789, lag_us: 42 };
        let text = marker.prose(128);
        assert_eq!((text.len(), Marker::parse(&text)), (128, Some(marker)));
        assert!(marker.matches(&text) && marker.matches(&marker.text(128)));
        assert!(!marker.matches(&text.replacen(' ', "_", 1)));
    }

    #[test]
    fn longest_marker_fits_the_limit() {
        let longest = Marker { room: 9_999_999, sender: 999_999, number: u32::MAX, intended_us: 10u64.pow(13) - 1, lag_us: 10u64.pow(10) };
        assert!(longest.text(0).len() <= MARKER_BYTES_MAX);
    }
}
