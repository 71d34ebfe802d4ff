//! The quota in bytes that a user's files and documents share. Usage is the sum over a list, so repeating a step cannot skew it.

use schema::record::OwnedFiles;
use schema::{FileId, UserId};
use store::{Range, RecordsExt};

use super::rows;
use crate::{Error, Host};

/// Keeps each shard well below the row size limit.
pub const ITEMS_MAX: usize = 250_000;

/// An id and the bytes that it counts. An item without a file record belongs to a document.
pub type Item = (FileId, u64);

pub async fn items(host: &Host, user: UserId) -> Result<Vec<Item>, Error> {
    let shards = host.records().list::<OwnedFiles>(Range::all(OwnedFiles::partition(user), OwnedFiles::SHARDS.into())).await?;
    Ok(shards.into_iter().flat_map(|(shard, _)| shard.files).collect())
}

pub fn total(items: &[Item]) -> u64 {
    items.iter().map(|(_, bytes)| *bytes).sum()
}

/// `None` removes the item.
pub async fn set(host: &Host, user: UserId, id: FileId, bytes: Option<u64>) -> Result<(), store::Error> {
    let change = |shard: &mut OwnedFiles| {
        shard.files.retain(|(item, _)| *item != id);
        shard.files.extend(bytes.map(|bytes| (id, bytes)));
    };
    rows::edit(host, OwnedFiles::shard_for(user, id), change).await.map(drop)
}

/// Removes the matching items from the shard of `id`.
pub async fn remove_where(host: &Host, user: UserId, id: FileId, matches: impl Fn(FileId) -> bool) -> Result<(), store::Error> {
    let change = |shard: &mut OwnedFiles| shard.files.retain(|(item, _)| !matches(*item));
    rows::edit(host, OwnedFiles::shard_for(user, id), change).await.map(drop)
}
