//! Pure. The current reactions to one message.
//!
//! A room accepts a repeated reaction, and the removal of one that does not exist, so an exact count needs the set of users.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Bound;

use schema::UserId;
use schema::emoji::{is_text, without_selectors};
use schema::rest::{ReactionEntry, ReactionSummary};

/// The users listed per emoji.
pub(super) const REACTORS_MAX: usize = 20;
/// Estimates that include the unused space in the trees' nodes.
const REACTION_BYTES: usize = 56;
const EMOJI_BYTES: usize = 768;

#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The key is the emoji without variation selectors. No entry is empty.
    emoji: BTreeMap<String, Reactors>,
    /// Whether the message has ever had a reaction.
    pub is_used: bool,
}

#[derive(Debug, Default)]
struct Reactors {
    spellings: Vec<String>,
    /// The seq of each reaction, by its user and the index of its spelling.
    seqs: BTreeMap<(UserId, u32), u64>,
    /// The number of distinct users.
    count: u32,
    /// The oldest reactions of distinct users, as seq, user and spelling. Empty if it must be computed again.
    oldest: Vec<(u64, UserId, u32)>,
}

impl Reactors {
    fn has(&self, user: UserId) -> bool {
        self.seqs.range((user, 0)..=(user, u32::MAX)).next().is_some()
    }

    fn set(&mut self, user: UserId, spelling: &str, seq: Option<u64>) {
        let index = self.spellings.iter().position(|known| known == spelling).unwrap_or(self.spellings.len());
        if index == self.spellings.len() {
            self.spellings.push(spelling.to_owned());
        }
        self.count -= u32::from(self.has(user));
        match seq {
            Some(seq) => _ = self.seqs.insert((user, index as u32), seq),
            None => _ = self.seqs.remove(&(user, index as u32)),
        }
        self.count += u32::from(self.has(user));
        let is_later = self.oldest.get(REACTORS_MAX - 1).is_some_and(|(last, ..)| seq.is_none_or(|seq| seq > *last));
        if !is_later || self.oldest.iter().any(|(_, listed, _)| *listed == user) {
            self.oldest.clear();
        }
    }

    fn find_oldest(&mut self) {
        if !self.oldest.is_empty() {
            return;
        }
        for (&(user, spelling), &seq) in &self.seqs {
            let is_too_late = self.oldest.get(REACTORS_MAX - 1).is_some_and(|(last, ..)| *last <= seq);
            if is_too_late || self.oldest.iter().any(|(earlier, listed, _)| *listed == user && *earlier <= seq) {
                continue;
            }
            self.oldest.retain(|(_, listed, _)| *listed != user);
            let index = self.oldest.partition_point(|(earlier, ..)| *earlier < seq);
            self.oldest.insert(index, (seq, user, spelling));
            self.oldest.truncate(REACTORS_MAX);
        }
    }

    /// Needs `find_oldest`.
    fn spelling(&self, key: &str) -> String {
        canonical_emoji(key).unwrap_or(&self.spellings[self.oldest[0].2 as usize]).to_owned()
    }
}

/// The fully-qualified spelling (Unicode TS #51). `None` if the text is not an emoji.
pub fn canonical_emoji(emoji: &str) -> Option<&'static str> {
    emojis::get(&without_selectors(emoji).collect::<String>()).map(emojis::Emoji::as_str)
}

fn key_of(emoji: &str) -> String {
    without_selectors(emoji).collect()
}

impl Tally {
    /// The last call for a user and a spelling decides.
    pub fn set(&mut self, user: UserId, emoji: &str, seq: u64, is_on: bool) {
        self.is_used = true;
        let reactors = self.emoji.entry(key_of(emoji)).or_default();
        reactors.set(user, emoji, is_on.then_some(seq));
        if reactors.count == 0 {
            self.emoji.remove(&key_of(emoji));
        }
    }

    pub fn reactions(&self) -> usize {
        self.emoji.values().map(|reactors| reactors.seqs.len()).sum()
    }

    pub fn bytes(&self) -> usize {
        self.emoji.len() * EMOJI_BYTES + self.reactions() * REACTION_BYTES
    }

    pub fn emoji(&self) -> impl Iterator<Item = &String> {
        self.emoji.keys()
    }

    /// Whether the user, or else anybody, has a reaction whose text an erasure would remove.
    pub fn has_text(&self, user: Option<UserId>) -> bool {
        self.emoji.iter().any(|(key, reactors)| is_text(key) && user.is_none_or(|user| reactors.has(user)))
    }

    /// The totals of at most `limit` emoji, the oldest first, and the number of the others. The caller's own and the most used are kept.
    pub fn totals(&mut self, caller: Option<UserId>, limit: usize) -> (Vec<ReactionSummary>, usize) {
        let mut ranked = Vec::new();
        for (key, reactors) in &mut self.emoji {
            reactors.find_oldest();
            ranked.push((caller.is_some_and(|user| reactors.has(user)), key, &*reactors));
        }
        let omitted = ranked.len().saturating_sub(limit);
        ranked.sort_by_key(|(own, _, reactors)| (Reverse(*own), Reverse(reactors.count), reactors.oldest[0].0));
        ranked.truncate(limit);
        ranked.sort_by_key(|(_, _, reactors)| reactors.oldest[0].0);
        let mut totals = Vec::new();
        for (own, key, reactors) in ranked {
            let users = reactors.oldest.iter().map(|(_, user, _)| *user).collect();
            totals.push(ReactionSummary { emoji: reactors.spelling(key), count: reactors.count, users, own });
        }
        (totals, omitted)
    }

    /// Up to `limit` reactions that follow `after`, ordered by emoji and user. With `only`, those of that emoji.
    pub fn list(&mut self, only: Option<&str>, after: Option<&ReactionEntry>, limit: usize) -> Vec<ReactionEntry> {
        let only = only.map(key_of);
        let after = after.map(|entry| (key_of(&entry.emoji), entry.user));
        let first = after.as_ref().map_or(String::new(), |(key, _)| key.clone());
        let mut entries = Vec::new();
        for (key, reactors) in self.emoji.range_mut(first..) {
            if only.as_ref().is_some_and(|only| only != key) {
                continue;
            }
            reactors.find_oldest();
            let emoji = reactors.spelling(key);
            let start = match &after {
                Some((last, user)) if last == key => Bound::Excluded((*user, u32::MAX)),
                _ => Bound::Unbounded,
            };
            let mut previous = None;
            for (&(user, _), _) in reactors.seqs.range((start, Bound::Unbounded)) {
                if entries.len() == limit {
                    return entries;
                }
                if previous.replace(user) != Some(user) {
                    entries.push(ReactionEntry { emoji: emoji.clone(), user });
                }
            }
        }
        entries
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SPELLINGS: [&str; 3] = ["❤\u{fe0f}", "❤", "👍"];

    fn user(number: u8) -> UserId {
        UserId::from_bytes([number; 16])
    }

    proptest! {
        #[test]
        fn totals_and_lists_equal_a_recount(events in prop::collection::vec((0..30u8, 0..3usize, prop::bool::weighted(0.8)), 1..150)) {
            let mut tally = Tally::default();
            let mut current: Vec<(UserId, usize)> = Vec::new();
            for (seq, (number, spelling, is_on)) in events.into_iter().enumerate() {
                tally.set(user(number), SPELLINGS[spelling], seq as u64, is_on);
                current.retain(|reaction| *reaction != (user(number), spelling));
                current.extend(is_on.then_some((user(number), spelling)));

                let mut expected: Vec<ReactionSummary> = Vec::new();
                for (reactor, spelling) in &current {
                    let emoji = SPELLINGS[spelling / 2 * 2];
                    if expected.iter().all(|total| total.emoji != emoji) {
                        expected.push(ReactionSummary { emoji: emoji.into(), count: 0, users: Vec::new(), own: false });
                    }
                    let total = expected.iter_mut().find(|total| total.emoji == emoji).unwrap();
                    if !total.users.contains(reactor) {
                        total.users.push(*reactor);
                        total.count += 1;
                        total.own |= *reactor == user(7);
                    }
                }
                let count: u32 = expected.iter().map(|total| total.count).sum();
                expected.iter_mut().for_each(|total| total.users.truncate(REACTORS_MAX));
                prop_assert_eq!(tally.totals(Some(user(7)), 20), (expected, 0));

                let mut listed = tally.list(None, None, 5);
                listed.extend(tally.list(None, listed.last(), 100));
                prop_assert_eq!(listed.len(), count as usize);
                prop_assert_eq!(listed, tally.list(None, None, 100));
            }
        }
    }

    #[test]
    fn a_limit_keeps_the_most_used_emoji_and_the_callers_own() {
        let mut tally = Tally::default();
        for (seq, (number, emoji)) in [(1, "a"), (2, "b"), (3, "c"), (4, "c")].into_iter().enumerate() {
            tally.set(user(number), emoji, seq as u64, true);
        }
        let (totals, omitted) = tally.totals(Some(user(2)), 2);
        assert_eq!((totals.iter().map(|total| total.emoji.as_str()).collect::<Vec<_>>(), omitted), (vec!["b", "c"], 1));
    }
}
