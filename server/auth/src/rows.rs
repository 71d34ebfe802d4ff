//! Conditional writes of account rows.

use std::future::ready;

use features::platform::rows;
pub(super) use features::platform::rows::{CONFLICT_RETRIES, back_off};
use schema::record::{Key, Record};
use store::{Expect, Put};
use tokio::sync::{Mutex, MutexGuard};

use super::{Auth, Error};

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
    /// Atomic read-modify-write. Returns the stored row.
    pub(super) async fn update<R: Record + Clone>(&self, key: Key, change: impl Fn(Option<R>) -> Result<R, Error>) -> Result<R, Error> {
        rows::transact(self.records(), key, move |row| ready(change(row).map(|row| (Some(row.clone()), row)))).await
    }

    /// Errors: the store's; `Unknown` only if it cannot tell whether the write happened.
    pub(super) async fn put<R: Record>(&self, record: &R, expect: Expect) -> Result<Put, Error> {
        Ok(rows::put(self.records(), record.key(), record.encode_row(), expect).await?)
    }
}
