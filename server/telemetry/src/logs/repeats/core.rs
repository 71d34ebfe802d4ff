//! Pure. Limits how many log lines of each kind are written per interval, and counts the rest.

use std::collections::HashMap;
use std::hash::Hash;

pub(crate) const INTERVAL_MS: u64 = 10_000;
/// More than the program has logging call sites. Kinds beyond this limit are never suppressed.
const KINDS_MAX: usize = 2_048;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    Write,
    /// The first line suppressed since the last summary. The caller must pass its message to `set_text`.
    SuppressFirst,
    Suppress,
}

/// Lines of one kind that were not written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Suppressed<K> {
    pub kind: K,
    pub lines: u64,
    /// The message of the first suppressed line.
    pub text: String,
}

#[derive(Debug)]
pub(crate) struct Repeats<K> {
    lines_max: u32,
    kinds: HashMap<K, KindState>,
}

#[derive(Debug, Default)]
struct KindState {
    since_ms: u64,
    written: u32,
    suppressed: u64,
    text: String,
}

impl KindState {
    fn is_expired(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.since_ms) >= INTERVAL_MS
    }
}

impl<K: Copy + Eq + Hash> Repeats<K> {
    /// `lines_max` applies per kind and interval. 0 means no limit.
    pub fn new(lines_max: u32) -> Self {
        Self { lines_max, kinds: HashMap::new() }
    }

    pub fn admit(&mut self, kind: K, now_ms: u64) -> Decision {
        if self.lines_max == 0 || (self.kinds.len() >= KINDS_MAX && !self.kinds.contains_key(&kind)) {
            return Decision::Write;
        }
        let state = self.kinds.entry(kind).or_insert_with(|| KindState { since_ms: now_ms, ..KindState::default() });
        if state.is_expired(now_ms) {
            (state.since_ms, state.written) = (now_ms, 0);
        }
        if state.written < self.lines_max {
            state.written += 1;
            return Decision::Write;
        }
        state.suppressed += 1;
        if state.suppressed == 1 { Decision::SuppressFirst } else { Decision::Suppress }
    }

    pub fn set_text(&mut self, kind: K, text: String) {
        if let Some(state) = self.kinds.get_mut(&kind) {
            state.text = text;
        }
    }

    /// Returns the lines suppressed since the last call, and removes the kinds whose interval has expired.
    pub fn take_suppressed(&mut self, now_ms: u64) -> Vec<Suppressed<K>> {
        let suppressed = self.kinds.iter_mut().filter(|(_, state)| state.suppressed > 0);
        let summaries = suppressed.map(|(kind, state)| Suppressed {
            kind: *kind,
            lines: std::mem::take(&mut state.suppressed),
            text: std::mem::take(&mut state.text),
        });
        let summaries = summaries.collect();
        self.kinds.retain(|_, state| !state.is_expired(now_ms));
        summaries
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(repeats: &mut Repeats<u32>, kind: u32, lines: u32, now_ms: u64) -> u32 {
        (0..lines).map(|_| u32::from(repeats.admit(kind, now_ms) == Decision::Write)).sum()
    }

    #[test]
    fn limits_lines_per_kind_and_interval_and_counts_the_rest_once() {
        let mut repeats = Repeats::new(3);
        assert_eq!((written(&mut repeats, 1, 3, 0), written(&mut repeats, 2, 1, 0)), (3, 1));
        assert_eq!((repeats.admit(1, 5), repeats.admit(1, 6)), (Decision::SuppressFirst, Decision::Suppress));
        repeats.set_text(1, "again".into());
        assert_eq!(repeats.take_suppressed(7), [Suppressed { kind: 1, lines: 2, text: "again".into() }]);
        assert_eq!(repeats.take_suppressed(8), []);
        assert_eq!(
            repeats.admit(1, INTERVAL_MS - 1),
            Decision::SuppressFirst,
            "the interval continues, and the earlier lines were summarised"
        );
        assert_eq!(written(&mut repeats, 1, 9, INTERVAL_MS), 3);
        assert_eq!(repeats.take_suppressed(INTERVAL_MS)[0].lines, 7);
    }

    #[test]
    fn expired_kinds_are_removed_and_excess_kinds_are_written() {
        let mut repeats = Repeats::new(1);
        let kinds = KINDS_MAX as u32;
        (0..kinds).for_each(|kind| assert_eq!(written(&mut repeats, kind, 2, 0), 1));
        assert_eq!(written(&mut repeats, kinds, 2, 0), 2);
        assert_eq!(repeats.take_suppressed(INTERVAL_MS).len(), KINDS_MAX);
        assert!(repeats.kinds.is_empty());
        assert_eq!(written(&mut repeats, kinds, 2, INTERVAL_MS), 1);
    }

    #[test]
    fn zero_limit_suppresses_nothing() {
        assert_eq!(written(&mut Repeats::new(0), 1, 1_000, 0), 1_000);
    }
}
