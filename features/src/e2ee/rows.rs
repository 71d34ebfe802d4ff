//! Access to conditional rows. A missing row reads as the given empty one, which also supplies the key.

use futures_util::future::try_join_all;
use schema::ErrorCode;
use schema::record::Record;
use store::{Expect, Put, RecordsExt};

use crate::{Error, Host};

pub const ATTEMPTS: usize = 32;
const CONCURRENCY: usize = 16;

/// The row, and the condition under which it may be replaced.
pub async fn load<R: Record>(host: &Host, empty: R) -> Result<(R, Expect), Error> {
    let stored = host.records().fetch::<R>(empty.key()).await?;
    Ok(stored.map_or((empty, Expect::Absent), |(row, version)| (row, Expect::Version(version))))
}

/// Calls `change` again after each conflict. An unchanged row is not written.
pub async fn update<R, T, F>(host: &Host, empty: R, change: F) -> Result<T, Error>
where
    R: Record + Clone + PartialEq,
    F: Fn(&mut R) -> Result<T, Error>,
{
    for _ in 0..ATTEMPTS {
        let (before, expect) = load(host, empty.clone()).await?;
        let mut row = before.clone();
        let result = change(&mut row)?;
        if row == before || matches!(host.records().store(&row, expect).await?, Put::Done { .. }) {
            return Ok(result);
        }
    }
    Err(contended())
}

pub fn contended() -> Error {
    Error::new(ErrorCode::Busy, "too many concurrent changes; retry later")
}

/// Runs a few calls at a time, and returns their results in order.
pub async fn in_batches<T, F: Future<Output = Result<T, Error>>>(mut calls: Vec<F>) -> Result<Vec<T>, Error> {
    let mut results = Vec::with_capacity(calls.len());
    while !calls.is_empty() {
        let rest = calls.split_off(calls.len().min(CONCURRENCY));
        results.extend(try_join_all(calls).await?);
        calls = rest;
    }
    Ok(results)
}

pub fn keep_last<T>(items: &mut Vec<T>, count: usize) {
    items.drain(..items.len().saturating_sub(count));
}
