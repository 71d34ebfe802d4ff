//! Reads and updates of conditional rows.

use schema::ErrorCode;
use schema::record::{Key, Record};
use store::{Expect, Put, Range, RecordsExt};

use crate::{Error, Host};

/// Above every limit on the number of integrations.
const LIST_MAX: usize = 10_000;
const UPDATE_ATTEMPTS: usize = 16;

pub async fn get<R: Record>(host: &Host, key: Key) -> Result<Option<R>, Error> {
    Ok(host.records().fetch::<R>(key).await?.map(|(record, _)| record))
}

pub async fn list<R: Record>(host: &Host, partition: Key) -> Result<Vec<R>, Error> {
    Ok(host.records().list::<R>(Range::all(partition, LIST_MAX)).await?.into_iter().map(|(record, _)| record).collect())
}

/// Errors: `NotFound`.
pub async fn delete(host: &Host, key: Key) -> Result<(), Error> {
    host.records().get(key.clone()).await?.ok_or(ErrorCode::NotFound)?;
    Ok(host.records().delete(key).await?)
}

/// Read-modify-write, repeated after a conflict. An unchanged row is not written.
pub async fn update<R, F>(host: &Host, key: Key, change: F) -> Result<R, Error>
where
    R: Record + Clone + PartialEq,
    F: Fn(Option<R>) -> Result<R, Error>,
{
    for _ in 0..UPDATE_ATTEMPTS {
        let (before, version) = host.records().fetch::<R>(key.clone()).await?.unzip();
        let after = change(before.clone())?;
        let expect = version.map_or(Expect::Absent, Expect::Version);
        if before.as_ref() == Some(&after) || matches!(host.records().store(&after, expect).await?, Put::Done { .. }) {
            return Ok(after);
        }
    }
    Err(Error::new(ErrorCode::Busy, "too many concurrent changes; retry later"))
}
