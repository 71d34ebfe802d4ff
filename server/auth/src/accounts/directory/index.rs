//! Keeps the search index in step with the `User` table.
//!
//! A row's stamp is the version of the `User` row that it was derived from, so writers can finish in any order.

use schema::UserId;
use schema::future::boxed;
use schema::record::{DirectoryEntry, ERASURE_STAMP, Key, User, UserIndexState, UserTerm};
use store::{RecordsExt, Write};

use super::terms::Terms;
use crate::accounts::erase::is_anonymous;
use crate::{Accounts, Error, secret};

impl Accounts {
    /// Must run before the `User` row is written, so that a crash cannot leave a user who cannot be found.
    pub(crate) async fn index_new_user(&self, user: &User) -> Result<(), Error> {
        boxed(async move { Ok(self.env.records().put_many(insertions(self.terms().await?, user, 1)).await?) }).await
    }

    /// Indexes the user's current names.
    pub(crate) async fn reindex_user(&self, id: UserId) -> Result<(), Error> {
        let Some((user, version)) = self.env.records().fetch::<User>(User::key_of(id)).await? else { return Ok(()) };
        Ok(self.env.records().put_many(insertions(self.terms().await?, &user, version)).await?)
    }

    /// Removes the rows that only the previous names had. `version` is that of the `User` row with the new names.
    pub(crate) async fn unindex_previous_names(&self, previous: &User, current: &User, version: u64) -> Result<(), Error> {
        let terms = self.terms().await?;
        let previous = terms.keys(previous);
        let current = terms.keys(current);
        let deletions: Vec<Write> = previous.difference(&current).map(|key| Write::delete(key.clone(), version)).collect();
        if !deletions.is_empty() {
            self.env.records().put_many(deletions).await?;
        }
        Ok(())
    }

    /// Removes the user for good. It must run while the `User` row still has the names from which the keys derive.
    pub(crate) async fn unindex_user(&self, id: UserId) -> Result<(), Error> {
        let mut keys: Vec<Key> = vec![DirectoryEntry::key_of(id)];
        if let Some(user) = self.user(id).await?.filter(|user| !is_anonymous(user)) {
            keys.extend(self.terms().await?.keys(&user));
        }
        Ok(self.env.records().put_many(keys.into_iter().map(|key| Write::delete(key, ERASURE_STAMP)).collect()).await?)
    }

    /// The first call in an installation creates the secret.
    pub(super) async fn terms(&self) -> Result<Terms, Error> {
        self.directory.terms.get_or_try_init(|| self.load_terms()).await.copied()
    }

    async fn load_terms(&self) -> Result<Terms, Error> {
        boxed(async move {
            let new = UserIndexState { secret: secret::salt()?, indexed_up_to: String::new(), is_complete: false };
            let keep = |stored: Option<UserIndexState>| Ok(stored.unwrap_or_else(|| new.clone()));
            Ok(Terms(self.env.update(UserIndexState::key_of(), keep).await?.secret))
        })
        .await
    }
}

pub(super) fn insertions(terms: Terms, user: &User, version: u64) -> Vec<Write> {
    if is_anonymous(user) {
        return Vec::new();
    }
    let insertion = |key: Key| Write::put(&UserTerm { user: user.id, partition: key.partition, sort: key.sort }, version);
    terms.keys(user).into_iter().map(insertion).collect()
}
