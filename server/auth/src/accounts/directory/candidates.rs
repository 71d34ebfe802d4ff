//! Looks up the users that may match a text in the search index, with a limited number of rows.

use std::collections::HashSet;

use schema::UserId;
use schema::record::UserTerm;
use store::records::decode;

use super::Filter;
use super::terms::{Position, SHARDS};
use crate::{Accounts, Error};

/// The longest words of a query are looked up. The others only filter.
const WORDS_MAX: usize = 3;
/// The search index does not tell usernames from display names, so this many are looked up separately.
const USERNAMES_MAX: usize = 20;

/// Users who may match a text. Their names have not been checked.
#[derive(Default)]
pub struct Candidates {
    /// Matches at the start of a word come first.
    pub users: Vec<UserId>,
    /// Whether every match is among them.
    pub is_complete: bool,
}

impl Accounts {
    /// Looks `text` up in the indexes alone, and stops at about `count` users for each of its words. Usernames that start with it come first.
    pub async fn indexed_candidates(&self, text: &str, count: usize) -> Result<Candidates, Error> {
        if !self.is_index_complete().await? {
            return Ok(Candidates::default());
        }
        let filter = Filter::new(text, None);
        let mut users: Vec<UserId> = self.by_username(&filter, USERNAMES_MAX).await?.iter().map(|user| user.id).collect();
        let found = self.candidates(&filter.text, count.div_ceil(usize::from(SHARDS))).await?;
        users.extend(found.users);
        Ok(Candidates { users: distinct(users), is_complete: found.is_complete })
    }

    /// `text` must be folded. Each look-up reads up to `shard_rows` rows of every shard.
    pub(super) async fn candidates(&self, text: &str, shard_rows: usize) -> Result<Candidates, Error> {
        let mut words: Vec<&str> = text.split_whitespace().collect();
        let phrase = (words.len() > 1).then(|| words.join(" "));
        words.sort_by_key(|word| std::cmp::Reverse(word.len()));
        words.truncate(WORDS_MAX);
        let mut users = Vec::new();
        for word in words {
            let found = self.look_up(word, shard_rows).await?;
            if found.is_complete {
                return Ok(found);
            }
            users.extend(found.users);
        }
        // Every word is common, as in "john smith". The words in sequence are much rarer.
        if let Some(phrase) = phrase {
            users = [self.look_up(&phrase, shard_rows).await?.users, users].concat();
        }
        Ok(Candidates { users: distinct(users), is_complete: false })
    }

    async fn look_up(&self, text: &str, shard_rows: usize) -> Result<Candidates, Error> {
        let terms = self.terms().await?;
        // The index has a single ASCII character only at the start of a word.
        let mut found = Candidates { users: Vec::new(), is_complete: text.len() > 1 };
        for position in [Position::WordStart, Position::Inside] {
            let shards = self.env.records().scan_all(terms.ranges(position, text, shard_rows)).await?;
            let is_truncated = shards.iter().any(|rows| rows.len() >= shard_rows);
            // Each shard starts with the names that end with the text, so the shards are interleaved.
            for row in (0..shard_rows).flat_map(|at| shards.iter().filter_map(move |rows| rows.get(at))) {
                found.users.push(decode::<UserTerm>(row)?.user);
            }
            if is_truncated {
                found.is_complete = false;
                break;
            }
        }
        Ok(Candidates { users: distinct(found.users), ..found })
    }
}

fn distinct(mut users: Vec<UserId>) -> Vec<UserId> {
    let mut seen = HashSet::new();
    users.retain(|user| seen.insert(*user));
    users
}
