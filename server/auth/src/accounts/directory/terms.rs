//! Pure. The row keys of the search index, which hold no readable text.
//!
//! A name has one row for each position at which a match can start. A chain of keyed hashes runs over the characters from there on. Its
//! state after two characters selects the partition, and each later character adds two bytes to the sort key. The rows that match a
//! text are therefore one range in each shard. Everything here is part of the stored format.

use std::collections::BTreeSet;

use schema::UserId;
use schema::record::{Key, Table, User};
use sha2::{Digest, Sha256};
use store::Range;

use crate::unicode::fold;

pub(super) const SHARDS: u8 = 16;
/// The characters that select the partition.
const HEAD_CHARS: usize = 2;
/// Longer texts are looked up by their beginning.
const TERM_CHARS: usize = 16;
/// Folding can make a name many times longer.
const NAME_CHARS: usize = 128;

/// Where in a word a match starts.
#[derive(Clone, Copy)]
pub enum Position {
    WordStart = 0,
    Inside = 1,
}

/// The installation's secret, without which a key cannot be tested against a guess.
#[derive(Clone, Copy)]
pub struct Terms(pub [u8; 32]);

impl Terms {
    /// The keys of all of the user's rows.
    pub fn keys(&self, user: &User) -> BTreeSet<Key> {
        let name = user.name.to_ascii_lowercase();
        let display = fold(&user.display);
        let mut keys = BTreeSet::new();
        self.add_keys(&mut keys, user.id, &name);
        if display != name {
            self.add_keys(&mut keys, user.id, &display);
        }
        keys
    }

    fn add_keys(&self, keys: &mut BTreeSet<Key>, user: UserId, name: &str) {
        let chars: Vec<char> = name.chars().take(NAME_CHARS).collect();
        for (at, first) in chars.iter().enumerate().filter(|(_, first)| !first.is_whitespace()) {
            let starts_word = at == 0 || chars[at - 1].is_whitespace();
            let position = if starts_word { Position::WordStart } else { Position::Inside };
            if at + HEAD_CHARS <= chars.len() {
                keys.insert(self.key(position, &chars[at..], user));
            }
            // One ideograph is a useful query. One Latin letter inside a word would match most users.
            if starts_word || !first.is_ascii() {
                keys.insert(self.key(position, &[*first], user));
            }
        }
    }

    /// The zero byte sorts a term before its extensions. The tag makes the key unique without linking a user's rows to each other.
    fn key(&self, position: Position, term: &[char], user: UserId) -> Key {
        let Hashed { head, tail, state } = self.hash(term);
        let tag = step(&state, user.as_bytes());
        Key::new(Table::UserTerms, &[&[position as u8, tag[31] % SHARDS], &head], &[&tail, &[0], &tag[..8]])
    }

    /// One range per shard, with up to `limit` rows that match the folded text. A few may be hash collisions.
    pub fn ranges(&self, position: Position, text: &str, limit: usize) -> Vec<Range> {
        let Hashed { head, tail, .. } = self.hash(&text.chars().take(TERM_CHARS).collect::<Vec<_>>());
        let end = [&tail[..], &[u8::MAX]].concat();
        let partition = |shard: u8| Key::new(Table::UserTerms, &[&[position as u8, shard], &head], &[]);
        (0..SHARDS).map(|shard| Range::all(partition(shard), limit).from(tail.clone()).to(end.clone())).collect()
    }

    fn hash(&self, term: &[char]) -> Hashed {
        let mut hashed = Hashed { head: [0; 8], tail: Vec::new(), state: self.0 };
        for (at, letter) in term.iter().take(TERM_CHARS).enumerate() {
            hashed.state = step(&hashed.state, &u32::from(*letter).to_be_bytes());
            if at < HEAD_CHARS {
                hashed.head.copy_from_slice(&hashed.state[..8]);
            } else {
                hashed.tail.extend([hashed.state[0].clamp(1, u8::MAX - 1), hashed.state[1]]);
            }
        }
        hashed
    }
}

struct Hashed {
    head: [u8; 8],
    tail: Vec<u8>,
    /// Secret: at most a quarter of any state is stored.
    state: [u8; 32],
}

fn step(state: &[u8; 32], input: &[u8]) -> [u8; 32] {
    Sha256::new_with_prefix(state).chain_update(input).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str, display: &str) -> User {
        User { id: UserId::from_bytes([7; 16]), name: name.into(), display: display.into(), admin: false, created_at: 1, last_seen: None }
    }

    fn finds(terms: Terms, keys: &BTreeSet<Key>, position: Position, text: &str) -> bool {
        let contains =
            |range: &Range, key: &Key| range.partition.partition == key.partition && range.from <= key.sort && key.sort < range.to;
        terms.ranges(position, text, 1).iter().any(|range| keys.iter().any(|key| contains(range, key)))
    }

    #[test]
    fn every_part_of_a_name_lies_in_the_range_of_its_text() {
        let terms = Terms([1; 32]);
        let keys = terms.keys(&user("Ada", "Augusta King-Noel of Lovelace 李明"));
        for text in ["a", "ad", "ada", "k", "king-noel of lovelace", "augusta k", "李"] {
            assert!(finds(terms, &keys, Position::WordStart, text), "{text}");
        }
        for text in ["da", "noel", "velace", "ce", "明"] {
            assert!(finds(terms, &keys, Position::Inside, text) && !finds(terms, &keys, Position::WordStart, text), "{text}");
        }
        for text in ["adam", "kong", "z"] {
            assert!(!finds(terms, &keys, Position::Inside, text) && !finds(terms, &keys, Position::WordStart, text), "{text}");
        }
        assert!(!finds(Terms([2; 32]), &keys, Position::WordStart, "ada"), "another secret");
    }

    #[test]
    fn the_rows_of_a_name_are_limited() {
        assert!(Terms([1; 32]).keys(&user("ada", &"\u{FDFA}".repeat(80))).len() <= 2 * NAME_CHARS + 3);
    }
}
