//! Marks a copy's destination as incomplete until it is verified, and keeps two different sources out of one destination.

use schema::record::{BackupStatus, Installation, Key, KnownStorage, Restored, RestoredAccounts};
use xxhash_rust::xxh3::Xxh3;

use super::{PAGE_ROWS, Sums, add, is_copied, source_installation};
use crate::identity::{CopyState, StoreIdentity};
use crate::retry::retry_bulk;
use crate::{Embedded, Error, Expect, Records, Row, outbound_pause};

const USED: &str = "the destination already holds an installation; copy into a new keyspace or store";
const OTHER_SOURCE: &str = "the destination holds a copy of other data, or of this data before it changed; use a new keyspace or store";
const CONTENDED: &str = "another process is using the destination; stop it, and run the command again";

/// In place of a checksum, while the source is unknown.
const ANY_SOURCE: u64 = 0;

/// Marks an empty store as incomplete before the source can be read, so that no node starts a new installation on it meanwhile.
///
/// Returns `false`, and changes nothing, if the store holds an installation.
pub async fn reserve(to: &dyn Records) -> Result<bool, Error> {
    if let Some((found, _)) = StoreIdentity::read(to).await? {
        return Ok(!found.is_complete());
    }
    let identity = StoreIdentity { copy: Some(CopyState { source: ANY_SOURCE, is_verified: false }), ..StoreIdentity::generate() };
    if !identity.write(to, Expect::Absent).await? {
        return Err(Error::Unusable(CONTENDED.into()));
    }
    to.sync().await?;
    Ok(true)
}

/// Must precede every write to `to` except [`reserve`]. `encrypts` says whether rows are encrypted on the way. Reads all of `from` once.
///
/// Returns the destination's identity. If that is complete, the same rows were copied before and must not be written again.
pub async fn begin(from: &Embedded, to: &dyn Records, encrypts: bool, on_progress: impl FnMut(usize)) -> Result<StoreIdentity, Error> {
    let installation = source_installation(from).await?;
    let (found, expect) = StoreIdentity::read(to).await?.map_or((None, Expect::Absent), |(identity, expect)| (Some(identity), expect));
    if found.as_ref().is_some_and(|found| found.copy.is_none() || found.claim.is_some()) {
        return Err(Error::Unusable(USED.into()));
    }
    let source = checksum(from, encrypts, on_progress).await?;
    let Some(found) = found.filter(|found| found.copy.is_some_and(|copy| copy.source != ANY_SOURCE)) else {
        let parent = StoreIdentity::read(from).await?.map_or_else(|| StoreIdentity::from(&installation), |(identity, _)| identity);
        let identity = StoreIdentity { copy: Some(CopyState { source, is_verified: false }), ..parent.successor() };
        return if identity.write(to, expect).await? { Ok(identity) } else { Err(Error::Unusable(CONTENDED.into())) };
    };
    if found.copy.is_some_and(|copy| copy.source != source) {
        return Err(Error::Unusable(OTHER_SOURCE.into()));
    }
    if !found.is_complete() {
        for key in volatile_rows() {
            if let Some(row) = from.get(key).await? {
                replace_if_present(to, &row).await?;
            }
        }
    }
    Ok(found)
}

/// Lets nodes use the destination. The caller must have verified it.
pub async fn finish(to: &dyn Records) -> Result<(), Error> {
    let contended = || Error::Unusable(CONTENDED.into());
    let (mut identity, expect) = StoreIdentity::read(to).await?.ok_or_else(contended)?;
    identity.copy.as_mut().ok_or_else(contended)?.is_verified = true;
    if identity.write(to, expect).await? { to.sync().await } else { Err(contended()) }
}

/// The unencrypted rows that a backup changes, or that differ between two restores of one.
fn volatile_rows() -> [Key; 6] {
    [
        Installation::key_of(),
        Restored::key_of(),
        RestoredAccounts::key_of(),
        KnownStorage::key_of(),
        BackupStatus::key_of(),
        outbound_pause::key(),
    ]
}

/// An absent row is left to the copy, because a keyring can be created only before the installation.
async fn replace_if_present(to: &dyn Records, row: &Row) -> Result<(), Error> {
    if retry_bulk(|| to.get(row.key.clone())).await?.is_some() {
        retry_bulk(|| to.put(row.key.clone(), row.value.clone(), Expect::Any)).await?;
    }
    Ok(())
}

async fn checksum(from: &Embedded, encrypts: bool, mut on_progress: impl FnMut(usize)) -> Result<u64, Error> {
    let ignored = volatile_rows();
    let mut sums = Sums::new();
    let mut after = None;
    loop {
        let rows = from.rows(after, PAGE_ROWS).await?;
        let Some(last) = rows.last() else { break };
        after = Some(last.key.clone());
        rows.iter().filter(|row| is_copied(row) && !ignored.contains(&row.key)).for_each(|row| add(&mut sums, row));
        on_progress(rows.len());
    }
    let mut hash = Xxh3::with_seed(encrypts.into());
    sums.values().for_each(|sum| hash.update(&sum.hash.to_be_bytes()));
    Ok(hash.digest())
}
