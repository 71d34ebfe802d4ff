//! Adds the users that predate the search index to it, in the order of their names and from a stored cursor.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use schema::record::{DirectoryEntry, ERASURE_STAMP, UserIndexState};
use store::{Expect, Put, RecordsExt, Write};

use super::index::insertions;
use super::terms::Terms;
use crate::{Accounts, Error};

const RETRY_INTERVAL: Duration = Duration::from_secs(30);
const PAGE: usize = 100;
/// Pages between two updates of the cursor. Each update waits for durability, which takes seconds on some databases.
const PAGES_PER_STEP: usize = 100;

impl Accounts {
    /// Indexes the remaining users. It returns early if another node is doing the same. After an error, the next call resumes.
    pub async fn build_user_index(&self) -> Result<(), Error> {
        let _running = self.directory.backfill.lock().await;
        self.backfill().await
    }

    /// Starts the backfill, and again after a failure, until the index is complete.
    pub async fn keep_backfilling(self: Arc<Self>) {
        while !self.directory.is_complete.load(Ordering::Relaxed) {
            self.start_backfill();
            actors::tick::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Runs `build_user_index` in the background, unless it is running or has nothing to do.
    pub(super) fn start_backfill(self: &Arc<Self>) {
        let directory = &self.directory;
        if directory.is_complete.load(Ordering::Relaxed) {
            return;
        }
        let Ok(running) = directory.backfill.clone().try_lock_owned() else { return };
        let accounts = self.clone();
        features::task::spawn(async move {
            if let Err(error) = accounts.backfill().await {
                tracing::warn!(%error, "failed to build the user search index; retrying within 30 s");
            }
            drop(running);
        });
    }

    /// Whether the index has every user.
    pub(super) async fn is_index_complete(&self) -> Result<bool, Error> {
        let is_complete = &self.directory.is_complete;
        if !is_complete.load(Ordering::Relaxed) {
            let state = self.env.records().fetch::<UserIndexState>(UserIndexState::key_of()).await?;
            is_complete.fetch_or(state.is_some_and(|(state, _)| state.is_complete), Ordering::Relaxed);
        }
        Ok(is_complete.load(Ordering::Relaxed))
    }

    async fn backfill(&self) -> Result<(), Error> {
        let terms = self.terms().await?;
        let mut indexed = 0;
        while !self.is_index_complete().await? {
            let (mut state, version) = self.env.records().fetch::<UserIndexState>(UserIndexState::key_of()).await?.ok_or(Error::Retry)?;
            indexed += self.backfill_step(terms, &mut state).await?;
            if let Put::Conflict { .. } = self.env.put(&state, Expect::Version(version)).await? {
                break;
            }
            if indexed > 0 {
                tracing::info!(users = indexed, finished = state.is_complete, "building the user search index");
            }
        }
        Ok(())
    }

    /// Durably indexes the users after the cursor, advances it in `state`, and returns their number.
    async fn backfill_step(&self, terms: Terms, state: &mut UserIndexState) -> Result<usize, Error> {
        let barrier = self.env.records().write_barrier().await?;
        let mut indexed = 0;
        while !state.is_complete && indexed < PAGE * PAGES_PER_STEP {
            let users = self.scan_versioned_names(b"", state.indexed_up_to.as_bytes(), PAGE).await?;
            let mut writes = Vec::new();
            for (user, version) in &users {
                writes.extend(insertions(terms, user, *version));
                writes.push(Write::delete(DirectoryEntry::key_of(user.id), ERASURE_STAMP));
            }
            if !writes.is_empty() {
                self.env.records().put_many(writes).await?;
            }
            indexed += users.len();
            state.indexed_up_to = users.get(PAGE - 1).map(|(last, _)| last.name.to_ascii_lowercase()).unwrap_or_default();
            state.is_complete = state.indexed_up_to.is_empty();
        }
        match barrier {
            _ if indexed == 0 => {}
            Some(barrier) => barrier.await?,
            None => self.env.records().sync().await?,
        }
        Ok(indexed)
    }
}
