//! User search by any part of a username or display name.
//!
//! The store holds one directory row per user (`index`). A node that serves searches caches those rows (`cache`) and
//! scans them in memory. Matches are then read from the `User` table, which remains the source of truth.

mod cache;
mod index;

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use futures_util::{StreamExt, TryStreamExt, stream};
use schema::UserId;
use schema::record::User;
use tokio::sync::Mutex;

use self::cache::{Cache, Entry, Shard};
use super::{Auth, Error, READS_IN_FLIGHT, name, unicode};

/// A node's search state.
#[derive(Default)]
pub(super) struct Directory {
    cache: Mutex<Cache>,
    /// Held while a backfill runs.
    backfill: Arc<Mutex<()>>,
    /// Set when this node wrote a user but not their directory row.
    needs_backfill: AtomicBool,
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

impl Auth {
    /// Until the cluster is upgraded and the directory is built, only username prefixes match.
    pub async fn search(&self, mut query: UserQuery) -> Result<Vec<User>, Error> {
        query.text = unicode::fold(query.text.trim().trim_start_matches('@'));
        if !self.directory_is_ready().await? {
            return self.search_by_prefix(query).await;
        }
        let shards = self.0.directory.cache.lock().await.refresh(self.records()).await?;
        let limit = query.limit;
        let found = tokio::task::spawn_blocking(move || query.best_matches(&shards)).await;
        let found = found.map_err(|_| Error::Broken("user search task failed"))?;
        let mut users = Vec::new();
        for ids in found.chunks(limit.max(1)) {
            if users.len() >= limit {
                break;
            }
            let rows: Vec<_> = stream::iter(ids.to_vec()).map(|id| self.user(id)).buffered(READS_IN_FLIGHT).try_collect().await?;
            users.extend(rows.into_iter().flatten());
        }
        users.truncate(limit);
        Ok(users)
    }

    async fn search_by_prefix(&self, query: UserQuery) -> Result<Vec<User>, Error> {
        if !query.text.bytes().all(|byte| name::ALLOWED_CHARS.contains(&byte)) {
            return Ok(Vec::new());
        }
        let mut users = self.scan_names(query.text.as_bytes(), query.after().as_bytes(), query.limit).await?;
        users.retain(|user| query.includes(user.id));
        Ok(users)
    }
}

impl UserQuery {
    /// Extra candidates that make up for directory rows whose sign-up never finished.
    const SPARE_MATCHES: usize = 200;

    fn after(&self) -> &str {
        match &self.order {
            UserOrder::Relevance => "",
            UserOrder::NameAfter(name) => name,
        }
    }

    fn includes(&self, user: UserId) -> bool {
        self.among.as_ref().is_none_or(|users| users.contains(&user))
    }

    fn rank(&self, entry: &Entry) -> u8 {
        match self.order {
            UserOrder::NameAfter(_) => 0,
            UserOrder::Relevance if entry.text.starts_with(&self.text) => 0,
            UserOrder::Relevance if entry.text.split(' ').any(|word| word.starts_with(&self.text)) => 1,
            UserOrder::Relevance => 2,
        }
    }

    fn best_matches(&self, shards: &[Shard]) -> Vec<UserId> {
        let words: HashSet<&str> = self.text.split_whitespace().collect();
        let mut found: Vec<_> = shards
            .iter()
            .flat_map(|shard| shard.iter())
            .filter(|entry| words.iter().all(|word| entry.text.contains(word)) && entry.name() > self.after() && self.includes(entry.user))
            .map(|entry| (self.rank(entry), entry.name(), entry.user))
            .collect();
        let wanted = self.limit.saturating_add(Self::SPARE_MATCHES);
        if found.len() > wanted {
            found.select_nth_unstable(wanted);
            found.truncate(wanted);
        }
        found.sort_unstable();
        found.into_iter().map(|(_, _, user)| user).collect()
    }
}
