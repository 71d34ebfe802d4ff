//! Lists users in the order of their usernames, with limited work per page.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schema::UserId;
use schema::record::User;
use tokio::time::Instant;

use super::Filter;
use crate::{Accounts, Error, check_username};

/// The most users that one walk examines.
const EXAMINED_MAX: usize = 2_000;
const BATCH: usize = 250;
/// The index rows per shard that are read before each walk.
const SHARD_ROWS: [usize; 3] = [128, 512, 4_096];
/// How long a page without a match keeps walking. It keeps the request well within its client's timeout.
const EMPTY_PAGE_TIMEOUT: Duration = Duration::from_secs(5);

/// A page may be short or empty although `next` is present.
#[derive(Clone, Debug)]
pub struct UserPage {
    pub users: Vec<User>,
    /// The cursor of the next page; `None` at the end.
    pub next: Option<String>,
}

impl Accounts {
    /// Lists all users except erased ones. The cursor is opaque. Errors: `Invalid` for an invalid cursor.
    pub async fn list_users(&self, cursor: Option<&str>, limit: usize) -> Result<UserPage, Error> {
        let parse = |cursor: &str| String::from_utf8(URL_SAFE_NO_PAD.decode(cursor).ok()?).ok().filter(|name| check_username(name).is_ok());
        let after = cursor.map_or(Some(String::new()), parse);
        let after = after.ok_or_else(|| Error::Invalid("`cursor` must be the value that the previous page returned".into()))?;
        let page = self.search_page("", &after, limit).await?;
        Ok(UserPage { next: page.next.map(|name| URL_SAFE_NO_PAD.encode(name)), ..page })
    }

    /// The users that match `text`, after the username `after`. The cursor is the `after` of the next page.
    pub async fn search_page(&self, text: &str, after: &str, limit: usize) -> Result<UserPage, Error> {
        let filter = Filter::new(text, None);
        let limit = limit.max(1);
        let deadline = Instant::now() + EMPTY_PAGE_TIMEOUT;
        let mut page = self.page(&filter, &after.to_lowercase(), limit).await?;
        // An empty page would look as if nobody matched.
        while page.users.is_empty() && Instant::now() < deadline {
            let Some(after) = page.next.take() else { break };
            page = self.walk(&filter, &after, limit).await?;
        }
        Ok(page)
    }

    /// `limit` must not be 0.
    ///
    /// Walking through the users is cheaper than reading all of a common name's matches, unless they lie further on in the alphabet. The
    /// two therefore take turns until the page is full.
    pub(super) async fn page(&self, filter: &Filter, after: &str, limit: usize) -> Result<UserPage, Error> {
        if let Some(scope) = &filter.among {
            return self.page_among(filter, &scope.iter().copied().collect::<Vec<_>>(), after, limit).await;
        }
        if filter.text.len() <= 1 || !self.is_index_complete().await? {
            return self.walk(filter, after, limit).await;
        }
        let mut users = Vec::new();
        let mut next = Some(after.to_owned());
        for shard_rows in SHARD_ROWS {
            let wanted = limit - users.len();
            let Some(after) = next.take_if(|_| wanted > 0) else { break };
            let candidates = self.candidates(&filter.text, shard_rows).await?;
            let rest = if candidates.is_complete {
                self.page_among(filter, &candidates.users, &after, wanted).await?
            } else {
                self.walk(filter, &after, wanted).await?
            };
            users.extend(rest.users);
            next = rest.next;
        }
        Ok(UserPage { users, next })
    }

    /// `candidates` must include every match.
    async fn page_among(&self, filter: &Filter, candidates: &[UserId], after: &str, limit: usize) -> Result<UserPage, Error> {
        let mut users = self.matching(filter, candidates).await?;
        users.retain(|user| user.name.to_ascii_lowercase().as_str() > after);
        users.sort_by_cached_key(|user| user.name.to_ascii_lowercase());
        Ok(cut(users, limit))
    }

    /// Reads users in order, without the index.
    pub(super) async fn walk(&self, filter: &Filter, after: &str, limit: usize) -> Result<UserPage, Error> {
        let batch = if filter.text.is_empty() { limit.saturating_add(1).min(BATCH) } else { BATCH };
        let mut users = Vec::new();
        let mut after = after.to_owned();
        let mut examined = 0;
        while examined < EXAMINED_MAX {
            let read = self.users(&after, batch).await?;
            let last = read.get(batch - 1).map(|last| last.name.to_ascii_lowercase());
            examined += read.len();
            users.extend(read.into_iter().filter(|user| filter.matches(user)));
            let Some(last) = last.filter(|_| users.len() <= limit) else { return Ok(cut(users, limit)) };
            after = last;
        }
        Ok(UserPage { users, next: Some(after) })
    }
}

/// `users` must be all remaining matches, or more than `limit`.
fn cut(mut users: Vec<User>, limit: usize) -> UserPage {
    let next = (users.len() > limit).then(|| users[limit - 1].name.to_ascii_lowercase());
    users.truncate(limit);
    UserPage { users, next }
}
