//! User search by any part of a username or display name. A node keeps no users in memory, and a search reads a limited number of rows.
//!
//! Candidates come from the `Usernames` table, which is ordered, and from a stored index (`terms`). Each is checked against its `User`
//! row, which remains the source of truth.

mod backfill;
pub(crate) mod candidates;
mod index;
pub(crate) mod list;
mod terms;

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use schema::UserId;
use schema::future::boxed;
use schema::record::User;
use tokio::sync::{Mutex, OnceCell};

use self::terms::Terms;
use super::Accounts;
use super::erase::is_anonymous;
use crate::{Error, name, unicode};

/// Candidates that are read at once. Up to this many matches are all ranked; of more, a search ranks those that it finds first.
const BATCH: usize = 128;
/// The limits on the index rows that a search reads of each shard.
const SHARD_ROWS_MIN: usize = 24;
const SHARD_ROWS_MAX: usize = 1_000;

/// A node's search state.
#[derive(Default)]
pub(super) struct Directory {
    terms: OnceCell<Terms>,
    is_complete: AtomicBool,
    /// Held while a backfill runs.
    backfill: Arc<Mutex<()>>,
}

#[derive(Clone, Debug)]
pub struct UserQuery {
    /// Every word must occur in the username or display name. An empty text matches all users.
    pub text: String,
    /// Restricts the results to these users.
    pub among: Option<HashSet<UserId>>,
    pub order: UserOrder,
    pub limit: usize,
}

#[derive(Clone, Debug)]
pub enum UserOrder {
    /// Username prefixes, then word prefixes, then other matches.
    Relevance,
    /// By username, starting after this lower-case name.
    NameAfter(String),
}

impl Accounts {
    /// `NameAfter` reads until it has `limit` users; [`Self::search_page`] limits that work.
    pub async fn search(self: &Arc<Self>, query: UserQuery) -> Result<Vec<User>, Error> {
        boxed(async move {
            let UserQuery { text, among, order, limit } = query;
            let filter = Filter::new(&text, among);
            let mut users = Vec::new();
            match order {
                _ if limit == 0 => {}
                UserOrder::Relevance => {
                    users = self.find_relevant(&filter, limit).await?;
                    users.sort_by_cached_key(|user| (filter.rank(user), user.name.to_ascii_lowercase()));
                    users.dedup_by_key(|user| user.id);
                    users.truncate(limit);
                }
                UserOrder::NameAfter(after) => {
                    let mut next = Some(after);
                    while let Some(after) = next.take().filter(|_| users.len() < limit) {
                        let page = self.page(&filter, &after, limit - users.len()).await?;
                        users.extend(page.users);
                        next = page.next;
                    }
                }
            }
            Ok(users)
        })
        .await
    }

    /// Tries one source after another until it has `limit` matches. They are unordered and may repeat.
    async fn find_relevant(self: &Arc<Self>, filter: &Filter, limit: usize) -> Result<Vec<User>, Error> {
        let mut scope: Vec<UserId> = filter.among.iter().flatten().copied().collect();
        if filter.among.is_some() && scope.len() <= 2 * BATCH {
            return self.matching(filter, &scope).await;
        }
        let mut found = self.by_username(filter, limit).await?;
        if found.len() >= limit {
            return Ok(found);
        }
        if self.is_index_complete().await? {
            let candidates = self.candidates(&filter.text, (limit / 2).clamp(SHARD_ROWS_MIN, SHARD_ROWS_MAX)).await?;
            self.add_matches(filter, candidates.users, limit, &mut found).await?;
            if candidates.is_complete {
                return Ok(found);
            }
        } else if filter.among.is_none() {
            self.start_backfill();
            found.extend(self.walk(filter, "", limit.max(BATCH)).await?.users);
        }
        // Other users' matches may have crowded out those in the scope, so the scope itself is read.
        scope.sort_unstable();
        self.add_matches(filter, scope, limit, &mut found).await?;
        Ok(found)
    }

    /// The matches among the first `limit` usernames that start with the text.
    async fn by_username(&self, filter: &Filter, limit: usize) -> Result<Vec<User>, Error> {
        if !filter.text.bytes().all(|byte| name::ALLOWED_CHARS.contains(&byte)) {
            return Ok(Vec::new());
        }
        let mut found = self.scan_names(filter.text.as_bytes(), b"", limit).await?;
        found.retain(|user| filter.matches(user));
        Ok(found)
    }

    async fn add_matches(&self, filter: &Filter, mut candidates: Vec<UserId>, limit: usize, found: &mut Vec<User>) -> Result<(), Error> {
        let known: HashSet<UserId> = found.iter().map(|user| user.id).collect();
        candidates.retain(|user| !known.contains(user) && filter.includes(*user));
        for batch in candidates.chunks(BATCH) {
            if found.len() >= limit {
                break;
            }
            found.extend(self.matching(filter, batch).await?);
        }
        Ok(())
    }

    async fn matching(&self, filter: &Filter, candidates: &[UserId]) -> Result<Vec<User>, Error> {
        let rows = self.versioned_users(candidates).await?;
        Ok(rows.into_iter().flatten().map(|(user, _)| user).filter(|user| filter.matches(user)).collect())
    }
}

struct Filter {
    /// Folded.
    text: String,
    among: Option<HashSet<UserId>>,
}

impl Filter {
    fn new(text: &str, among: Option<HashSet<UserId>>) -> Self {
        Self { text: unicode::fold(text.trim().trim_start_matches('@')), among }
    }

    fn includes(&self, user: UserId) -> bool {
        self.among.as_ref().is_none_or(|users| users.contains(&user))
    }

    fn matches(&self, user: &User) -> bool {
        let names = folded_names(user);
        self.includes(user.id) && !is_anonymous(user) && self.text.split_whitespace().all(|word| names.contains(word))
    }

    fn rank(&self, user: &User) -> u8 {
        match folded_names(user) {
            names if names.starts_with(&self.text) => 0,
            names if names.contains(&format!(" {}", self.text)) => 1,
            _ => 2,
        }
    }
}

fn folded_names(user: &User) -> String {
    unicode::fold(&format!("{} {}", user.name, user.display))
}
