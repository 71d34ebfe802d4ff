//! Users blocking other users.

use std::sync::Arc;

use schema::record::{BlockList, User};
use schema::{ErrorCode, UserId};
use store::RecordsExt;
use uuid::Uuid;

use super::cache::{Cache, Source};
use super::update::update;
use crate::personal::{BoxFuture, PersonalData};
use crate::{Error, Host};

const BLOCKED_MAX: usize = 5_000;

struct Lists;

impl Source for Lists {
    type Value = Vec<UserId>;
    const TOPIC: &'static str = "moderation.blocks";
    const CAPACITY: usize = 200_000;
    const RELOAD_AFTER_MS: u64 = 300_000;

    async fn load(&self, host: &Host, user: Uuid) -> Result<Vec<UserId>, Error> {
        let row = host.records().fetch::<BlockList>(BlockList::key_of(UserId(user))).await?;
        Ok(row.map(|(list, _)| list.blocked).unwrap_or_default())
    }
}

#[derive(Clone)]
pub struct Blocks {
    host: Host,
    cache: Arc<Cache<Lists>>,
}

impl Blocks {
    pub fn new(host: Host) -> Self {
        Self { cache: Cache::new(host.clone(), Lists), host }
    }

    /// Whether `user` has blocked `other`.
    pub async fn has_blocked(&self, user: UserId, other: UserId) -> Result<bool, Error> {
        Ok(self.host.is_upgraded() && self.cache.get(user.0).await?.binary_search(&other).is_ok())
    }

    /// Like `has_blocked`, but `None` if the list is not in memory.
    pub(super) fn peek(&self, user: UserId, other: UserId, now: u64) -> Option<bool> {
        self.cache.peek(user.0, now).map(|blocked| blocked.binary_search(&other).is_ok())
    }

    pub async fn list(&self, user: UserId) -> Result<Vec<UserId>, Error> {
        self.cache.read(user.0).await
    }

    pub async fn set(&self, user: UserId, other: UserId, is_blocked: bool) -> Result<(), Error> {
        if user == other {
            return Err(Error::new(ErrorCode::BadRequest, "you cannot block yourself"));
        }
        if is_blocked && self.host.records().get(User::key_of(other)).await?.is_none() {
            return Err(Error::new(ErrorCode::NotFound, "no such user"));
        }
        let change = |list: Option<BlockList>| async move {
            let mut blocked = list.map(|list| list.blocked).unwrap_or_default();
            blocked.retain(|id| *id != other);
            blocked.extend(is_blocked.then_some(other));
            blocked.sort_unstable();
            if blocked.len() > BLOCKED_MAX {
                return Err(Error::new(ErrorCode::BadRequest, format!("you can block at most {BLOCKED_MAX} users")));
            }
            Ok(BlockList { user, blocked })
        };
        update(&self.host, BlockList::key_of(user), change).await?;
        self.cache.invalidate(user.0);
        self.host.signal_user(user, "blocks", "");
        Ok(())
    }
}

impl PersonalData for Blocks {
    fn name(&self) -> &'static str {
        "blocks"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>> {
        Box::pin(async move { Ok(serde_json::to_value(self.list(user).await?)?) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            self.host.records().delete(BlockList::key_of(user)).await?;
            self.cache.invalidate(user.0);
            Ok(())
        })
    }
}
