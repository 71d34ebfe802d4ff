//! The store, clock and node that every part of this crate uses, and conditional writes of their rows.

use std::future::ready;
use std::sync::Arc;

use features::Host;
use features::platform::rows;
use schema::UserId;
use schema::record::{Key, Record, Username};
use store::ephemeral::Clock;
use store::{Expect, Put, Records};
use tokio::sync::{Mutex, MutexGuard};

use crate::Error;

/// Serialises a node's concurrent attempts to create the same rows. A task must hold only one stripe at a time.
pub(crate) struct StripedLock(Vec<Mutex<()>>);

impl Default for StripedLock {
    fn default() -> Self {
        Self((0..=u8::MAX).map(|_| Mutex::new(())).collect())
    }
}

impl StripedLock {
    pub(crate) async fn lock(&self, stripe: u8) -> MutexGuard<'_, ()> {
        self.0[usize::from(stripe)].lock().await
    }
}

#[derive(Clone)]
pub(crate) struct Env {
    pub records: Arc<dyn Records>,
    pub clock: Clock,
    pub host: Host,
}

impl Env {
    /// Atomic read-modify-write. Returns the stored row.
    pub(crate) async fn update<R: Record + Clone>(&self, key: Key, change: impl Fn(Option<R>) -> Result<R, Error>) -> Result<R, Error> {
        rows::transact(self.records(), key, move |row| ready(change(row).map(|row| (Some(row.clone()), row)))).await
    }

    /// Errors: the store's; `Unknown` only if it cannot tell whether the write happened.
    pub(crate) async fn put<R: Record>(&self, record: &R, expect: Expect) -> Result<Put, Error> {
        Ok(rows::put(self.records(), record.key(), record.encode_row(), expect).await?)
    }

    pub(crate) fn now(&self) -> u64 {
        (self.clock)()
    }

    /// The time by which to delete what has expired. While the node distrusts its clock this is 0, so that nothing is.
    pub(crate) fn expiry_time(&self) -> u64 {
        // Read first, so that the check covers it.
        let now = self.now();
        if self.host.is_clock_held() { 0 } else { now }
    }

    pub(crate) fn records(&self) -> &dyn Records {
        &*self.records
    }

    pub(crate) async fn has_marker(&self, name: &str) -> Result<bool, Error> {
        Ok(self.records().get(Username::key_of(name)).await?.is_some())
    }

    pub(crate) async fn set_marker(&self, name: &str) -> Result<(), Error> {
        self.update(Username::key_of(name), |_: Option<Username>| Ok(marker(name))).await.map(drop)
    }
}

/// A permanent fact about the installation, stored among the username claims. `name` must not be a valid username.
fn marker(name: &str) -> Username {
    Username { name: name.to_owned(), user: UserId::default() }
}
