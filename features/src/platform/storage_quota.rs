//! The quota in bytes that a user's files and documents share. Usage is the sum over lists, so repeating a step cannot skew it.
//!
//! A shard's row lists documents and the first few files. Further files go to pages, of which the shard holds only the totals, so
//! reading the usage does not read them. An interrupted change of a page is repeated by the file's expiry or removal.

use schema::error::RequestError;
use schema::record::{OwnedFiles, OwnedPage, OwnedShard, Record};
use schema::{FileId, UserId};
use store::Range;

use super::rows;
use crate::Host;

/// Keeps each shard well below the row size limit.
pub const ITEMS_MAX: usize = 250_000;
/// A user with few files needs no pages, which saves a write for each upload.
const SHARD_FILES_MAX: usize = 16;
/// The number of rows that a read returns at most.
const READ_ROWS: usize = 32;

/// An id and the bytes that it counts. An item without a file record belongs to a document.
pub type Item = (FileId, u64);

#[derive(Default)]
pub struct Total {
    pub items: usize,
    pub bytes: u64,
}

pub async fn items(host: &Host, user: UserId) -> Result<Vec<Item>, RequestError> {
    let shards = shards(host, user).await?;
    let pages: Vec<OwnedPage> = rows::list_all(host, Range::all(OwnedPage::partition(user), READ_ROWS)).await?;
    Ok(shards.into_iter().flat_map(|shard| shard.files).chain(pages.into_iter().flat_map(|page| page.files)).collect())
}

pub async fn total(host: &Host, user: UserId) -> Result<Total, RequestError> {
    let mut total = Total::default();
    for shard in shards(host, user).await? {
        total.items += shard.files.len();
        total.bytes += shard.files.iter().map(|(_, bytes)| *bytes).sum::<u64>();
        for (_, _, files, bytes) in shard.pages {
            total.items += files;
            total.bytes += bytes;
        }
    }
    Ok(total)
}

async fn shards(host: &Host, user: UserId) -> Result<Vec<OwnedShard>, store::Error> {
    rows::list_all(host, Range::all(OwnedFiles::partition(user), READ_ROWS)).await
}

/// Adds a file whose id is new.
pub(crate) async fn add_file(host: &Host, user: UserId, id: FileId, bytes: u64) -> Result<(), store::Error> {
    let add_if_fits = |shard: &mut OwnedShard| {
        let fits = shard.files.len() < SHARD_FILES_MAX;
        shard.files.extend(fits.then_some((id, bytes)));
        Ok::<bool, store::Error>(fits)
    };
    if rows::modify(host, OwnedShard::of(user, id), add_if_fits).await? { Ok(()) } else { set_in_page(host, user, id, Some(bytes)).await }
}

pub async fn remove_file(host: &Host, user: UserId, id: FileId) -> Result<(), store::Error> {
    set(host, user, id, None).await?;
    set_in_page(host, user, id, None).await
}

async fn set_in_page(host: &Host, user: UserId, id: FileId, bytes: Option<u64>) -> Result<(), store::Error> {
    let change = |page: &mut OwnedPage| {
        let before = page.files.len();
        page.files.retain(|(item, _)| *item != id);
        page.revision += u64::from(bytes.is_some() || page.files.len() < before);
        page.files.extend(bytes.map(|bytes| (id, bytes)));
        Ok::<bool, store::Error>(page.revision > 0)
    };
    if !rows::modify(host, OwnedPage::of(user, id), change).await? {
        return Ok(());
    }
    // The page is read after the shard, so a stale total loses the shard's conditional write.
    let copy_total = move |stored: Option<OwnedShard>| async move {
        let page = rows::load(host, OwnedPage::of(user, id)).await?;
        let mut shard = stored.unwrap_or_else(|| OwnedShard::of(user, id));
        shard.pages.retain(|(number, ..)| *number != page.page);
        shard.pages.push(page.total());
        shard.pages.sort_unstable();
        Ok::<_, store::Error>((Some(shard), ()))
    };
    rows::transact(host.records(), OwnedShard::of(user, id).key(), copy_total).await
}

/// Sets an item in the shard's own row. `None` removes it.
pub async fn set(host: &Host, user: UserId, id: FileId, bytes: Option<u64>) -> Result<(), store::Error> {
    let change = |shard: &mut OwnedShard| {
        shard.files.retain(|(item, _)| *item != id);
        shard.files.extend(bytes.map(|bytes| (id, bytes)));
    };
    rows::edit(host, OwnedShard::of(user, id), change).await.map(drop)
}

/// Removes the matching items from the row of the shard of `id`.
pub async fn remove_where(host: &Host, user: UserId, id: FileId, matches: impl Fn(FileId) -> bool) -> Result<(), store::Error> {
    let change = |shard: &mut OwnedShard| shard.files.retain(|(item, _)| !matches(*item));
    rows::edit(host, OwnedShard::of(user, id), change).await.map(drop)
}
