//! Read-modify-write of a conditional row.

use schema::ErrorCode;
use schema::record::{Key, Record};
use store::{Expect, Put, RecordsExt};

use crate::{Error, Host};

const ATTEMPTS: usize = 32;

/// Calls `change` again after each conflict with another writer. Returns the stored row.
pub async fn update<R: Record, F>(host: &Host, key: Key, change: impl Fn(Option<R>) -> F) -> Result<R, Error>
where
    F: Future<Output = Result<R, Error>>,
{
    for _ in 0..ATTEMPTS {
        let (current, version) = host.records().fetch::<R>(key.clone()).await?.unzip();
        let next = change(current).await?;
        if let Put::Done { .. } = host.records().store(&next, version.map_or(Expect::Absent, Expect::Version)).await? {
            return Ok(next);
        }
    }
    Err(Error::new(ErrorCode::Busy, "too many concurrent changes; retry later"))
}
