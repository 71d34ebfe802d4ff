//! Conditional writes whose outcome is known: a write that may or may not have happened is repeated until it is told.

use std::time::Duration;

use schema::record::{Key, Record};
use store::{Expect, Put, RecordsExt};
use tokio::sync::{Mutex, MutexGuard};

use super::{Auth, Error};

const TRIES: usize = 4;
pub(super) const CONFLICT_RETRIES: u64 = 32;

/// Waits a random time that grows with each attempt, so that competing writers separate.
pub(super) async fn back_off(attempt: u64) {
    tokio::time::sleep(Duration::from_millis(rand::random_range(0..=10 * (attempt + 1)))).await;
}

/// Serialises a node's concurrent attempts to create the same rows. A task must hold only one stripe at a time.
pub(super) struct StripedLock(Vec<Mutex<()>>);

impl Default for StripedLock {
    fn default() -> Self {
        Self((0..=u8::MAX).map(|_| Mutex::new(())).collect())
    }
}

impl StripedLock {
    pub(super) async fn lock(&self, stripe: u8) -> MutexGuard<'_, ()> {
        self.0[usize::from(stripe)].lock().await
    }
}

impl Auth {
    /// Atomic read-modify-write. `change` must be idempotent, because a write with an unknown outcome is retried.
    pub(super) async fn update<R: Record + Clone + PartialEq>(
        &self,
        key: Key,
        change: impl Fn(Option<R>) -> Result<R, Error>,
    ) -> Result<R, Error> {
        for attempt in 0..CONFLICT_RETRIES {
            let (stored, version) = self.records().fetch::<R>(key.clone()).await?.unzip();
            let changed = change(stored.clone())?;
            let expect = version.map_or(Expect::Absent, Expect::Version);
            if stored.as_ref() == Some(&changed) || matches!(self.put(&changed, expect).await?, Put::Done { .. }) {
                return Ok(changed);
            }
            back_off(attempt).await;
        }
        Err(Error::Again)
    }

    /// Errors: the store's; `Unknown` only when it stays so.
    pub(super) async fn put<R: Record>(&self, record: &R, expect: Expect) -> Result<Put, Error> {
        let mut unknown = None;
        for _ in 0..TRIES {
            match self.records().store(record, expect).await {
                Err(store::Error::Unknown(why)) => unknown = Some(store::Error::Unknown(why)),
                Ok(Put::Conflict { version }) if unknown.is_some() => {
                    // Perhaps with our own earlier try.
                    let mine = schema::wire::to_msgpack(record);
                    let row = self.records().get(record.key()).await?;
                    let landed = row.filter(|row| row.value == mine);
                    return Ok(landed.map_or(Put::Conflict { version }, |row| Put::Done { version: row.stamp }));
                }
                known => return Ok(known?),
            }
        }
        Err(unknown.map_or(Error::Again, Error::Store))
    }
}
