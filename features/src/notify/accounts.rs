//! Reads and updates each user's `NotifyAccount`.

use std::time::Duration;

use schema::record::{Key, NotifyAccount, Record};
use schema::{ErrorCode, UserId};
use store::records::decode;
use store::{Expect, Put, Range, RecordsExt};

use super::Notifier;
use crate::Error;

const CONFLICT_RETRIES: u64 = 32;

impl Notifier {
    /// The stored account, or the defaults.
    pub(super) async fn account(&self, user: UserId) -> Result<NotifyAccount, store::Error> {
        let stored = self.host.records().fetch::<NotifyAccount>(NotifyAccount::key_of(user)).await?;
        Ok(stored.map_or_else(|| NotifyAccount { user, ..NotifyAccount::default() }, |(account, _)| account))
    }

    pub(super) async fn accounts(&self, users: &[UserId]) -> Result<Vec<Option<NotifyAccount>>, store::Error> {
        let keys = users.iter().copied().map(NotifyAccount::key_of).collect();
        self.fetch_all(keys).await
    }

    /// The row of each key, in the same order.
    pub(super) async fn fetch_all<R: Record>(&self, keys: Vec<Key>) -> Result<Vec<Option<R>>, store::Error> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let ranges = keys.into_iter().map(Range::one).collect();
        let found = self.host.records().scan_all(ranges).await?;
        found.iter().map(|rows| rows.first().map(decode::<R>).transpose()).collect()
    }

    /// Atomic read-modify-write. `change` runs again after a conflict.
    pub(super) async fn update(
        &self,
        user: UserId,
        change: impl Fn(&mut NotifyAccount) -> Result<(), Error> + Send,
    ) -> Result<NotifyAccount, Error> {
        for attempt in 1..=CONFLICT_RETRIES {
            let (stored, version) = self.host.records().fetch::<NotifyAccount>(NotifyAccount::key_of(user)).await?.unzip();
            let before = stored.unwrap_or_else(|| NotifyAccount { user, ..NotifyAccount::default() });
            let mut account = before.clone();
            change(&mut account)?;
            let expect = version.map_or(Expect::Absent, Expect::Version);
            if account == before || matches!(self.host.records().store(&account, expect).await?, Put::Done { .. }) {
                return Ok(account);
            }
            tokio::time::sleep(Duration::from_millis(rand::random_range(0..=10 * attempt))).await;
        }
        Err(ErrorCode::Unavailable.into())
    }
}
