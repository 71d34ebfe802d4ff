//! Maintains the directory that nodes of feature level 1 cache and search, for as long as the cluster may have such nodes.

use schema::UserId;
use schema::record::{DirectoryEntry, DirectoryVersion, Record, User};
use store::{RecordsExt, Write};

use crate::rows::CONFLICT_RETRIES;
use crate::{Auth, Error};

impl Auth {
    pub(super) async fn add_legacy_entry(&self, user: &User) -> Result<(), Error> {
        if self.has_legacy_directory() {
            self.records().put_many(vec![Write::put(&entry_of(user), 1)]).await?;
        }
        self.raise_legacy_version(user.id).await
    }

    /// Each write is read back, so concurrent calls converge on the latest names.
    pub(super) async fn update_legacy_entry(&self, id: UserId) -> Result<(), Error> {
        if !self.has_legacy_directory() {
            return Ok(());
        }
        for _ in 0..CONFLICT_RETRIES {
            let (stored, stamp) = self.records().fetch::<DirectoryEntry>(DirectoryEntry::key_of(id)).await?.unzip();
            let Some(entry) = self.user(id).await?.as_ref().map(entry_of) else { return Ok(()) };
            if stored.as_ref() == Some(&entry) {
                return self.raise_legacy_version(id).await;
            }
            self.records().put_many(vec![Write::put(&entry, stamp.unwrap_or(0) + 1)]).await?;
        }
        Err(Error::Again)
    }

    /// Two writers may choose the same version. Both wrote their rows before either stored it, so no reader misses one.
    pub(super) async fn raise_legacy_version(&self, user: UserId) -> Result<(), Error> {
        if !self.has_legacy_directory() {
            return Ok(());
        }
        let row = DirectoryVersion { shard: DirectoryEntry::shard_of(user) };
        let version = self.records().get(row.key()).await?.map_or(0, |row| row.stamp);
        Ok(self.records().put_many(vec![Write::put(&row, version + 1)]).await?)
    }

    fn has_legacy_directory(&self) -> bool {
        self.is_upgraded() && !self.has_index()
    }
}

fn entry_of(user: &User) -> DirectoryEntry {
    DirectoryEntry { user: user.id, name: user.name.clone(), display: user.display.clone() }
}
