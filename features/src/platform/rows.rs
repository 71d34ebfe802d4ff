//! Reads of conditional rows, and the one compare-and-set loop.

use std::future::ready;
use std::time::Duration;

use bytes::Bytes;
use schema::ErrorCode;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{Key, Record};
use store::records::decode;
use store::{Expect, Put, Range, Records, RecordsExt, Write};

use crate::Host;

/// Above every limit on the rows of a listed partition.
const LIST_MAX: usize = 10_000;
const PAGE: usize = 200;
/// With the delays of [`back_off`], about four seconds.
pub const CONFLICT_RETRIES: u64 = 40;
const UNKNOWN_RETRIES: usize = 4;

pub async fn get<R: Record>(host: &Host, key: Key) -> Result<Option<R>, RequestError> {
    Ok(host.records().fetch::<R>(key).await?.map(|(record, _)| record))
}

/// The row of each key, in the same order.
pub async fn get_all<R: Record>(host: &Host, keys: Vec<Key>) -> Result<Vec<Option<R>>, store::Error> {
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let found = host.records().scan_all(keys.into_iter().map(Range::one).collect()).await?;
    found.iter().map(|rows| rows.first().map(decode::<R>).transpose()).collect()
}

/// The stored row with the key of `empty`, or else `empty`.
pub async fn load<R: Record>(host: &Host, empty: R) -> Result<R, store::Error> {
    Ok(host.records().fetch::<R>(empty.key()).await?.map_or(empty, |(row, _)| row))
}

pub async fn list<R: Record>(host: &Host, partition: Key) -> Result<Vec<R>, RequestError> {
    Ok(host.records().list::<R>(Range::all(partition, LIST_MAX)).await?.into_iter().map(|(record, _)| record).collect())
}

/// Every row of the range, read in pages of its limit.
pub(crate) async fn list_all<R: Record>(host: &Host, mut range: Range) -> Result<Vec<R>, store::Error> {
    let mut rows = Vec::new();
    loop {
        let page = host.records().scan(range.clone()).await?;
        for row in &page {
            rows.push(decode(row)?);
        }
        let Some(last) = page.get(range.limit - 1) else { return Ok(rows) };
        range = range.from(Range::one(last.key.clone()).to);
    }
}

/// Errors: `NotFound`.
pub async fn delete(host: &Host, key: Key) -> Result<(), RequestError> {
    host.records().get(key.clone()).await?.ok_or(ErrorCode::NotFound)?;
    Ok(host.records().delete(key).await?)
}

/// Deletes the matching rows of a partition.
pub async fn delete_where<R: Record>(records: &dyn Records, partition: Key, matches: impl Fn(&R) -> bool) -> Result<(), store::Error> {
    let mut from = Vec::new();
    loop {
        let page = records.scan(Range::all(partition.clone(), PAGE).from(from)).await?;
        for row in &page {
            if matches(&decode(row)?) {
                records.delete(row.key.clone()).await?;
            }
        }
        let Some(last) = page.get(PAGE - 1) else { return Ok(()) };
        from = [&last.key.sort[..], &[0]].concat();
    }
}

/// Deletes the plainly written rows of a partition, each with its own stamp.
pub(crate) async fn delete_stamped(records: &dyn Records, partition: Key) -> Result<(), store::Error> {
    let mut range = Range::all(partition, PAGE);
    loop {
        let page = records.scan(range.clone()).await?;
        let Some(last) = page.last() else { return Ok(()) };
        range = range.from(Range::one(last.key.clone()).to);
        let deletions = page.into_iter().map(|row| Write::delete(row.key, row.stamp)).collect();
        records.put_many(deletions).await?;
    }
}

/// Atomic read-modify-write. `change` returns the row to store, if any, and the result; it runs again after a conflict.
///
/// Errors: those of `change`, or `Unknown` after too many conflicts or if the store cannot tell whether the write happened.
pub async fn transact<R, T, E, F>(records: &dyn Records, key: Key, mut change: impl FnMut(Option<R>) -> F) -> Result<T, E>
where
    R: Record,
    E: From<store::Error>,
    F: Future<Output = Result<(Option<R>, T), E>>,
{
    for attempt in 0..CONFLICT_RETRIES {
        let stored = records.get(key.clone()).await?;
        let current = stored.as_ref().map(decode).transpose()?;
        let (changed, result) = change(current).await?;
        let value = changed.map(|row| row.encode_row()).filter(|value| stored.as_ref().is_none_or(|row| row.value != value));
        let Some(value) = value else { return Ok(result) };
        if let Put::Done { .. } = put(records, key.clone(), value, stored.map_or(Expect::Absent, |row| Expect::Version(row.stamp))).await? {
            return Ok(result);
        }
        back_off(attempt).await;
    }
    Err(store::Error::Unknown("too many concurrent changes of one row".into()).into())
}

/// [`transact`] for a change that produces the whole row. Returns the stored row.
pub async fn update<R: Record + Clone>(
    host: &Host,
    key: Key,
    change: impl Fn(Option<R>) -> Result<R, RequestError>,
) -> Result<R, RequestError> {
    transact(host.records(), key, move |row| ready(change(row).map(|row| (Some(row.clone()), row)))).await
}

/// [`transact`] for a row that reads as `empty` while it does not exist. An unchanged row is not written.
pub(crate) async fn modify<R, T, E>(host: &Host, empty: R, change: impl Fn(&mut R) -> Result<T, E>) -> Result<T, E>
where
    R: Record + Clone + PartialEq,
    E: From<store::Error>,
{
    let key = empty.key();
    let apply = move |stored: Option<R>| {
        let before = stored.unwrap_or_else(|| empty.clone());
        let mut after = before.clone();
        ready(change(&mut after).map(|result| ((after != before).then_some(after), result)))
    };
    transact(host.records(), key, apply).await
}

/// [`modify`] for a change that cannot fail. Returns the row as it was before and after.
pub async fn edit<R: Record + Clone + PartialEq>(host: &Host, empty: R, change: impl Fn(&mut R)) -> Result<(R, R), store::Error> {
    let apply = move |row: &mut R| {
        let before = row.clone();
        change(row);
        Ok((before, row.clone()))
    };
    modify(host, empty, apply).await
}

/// A conditional write that is repeated until its outcome is known. After `Conflict` it has certainly not happened.
pub async fn put(records: &dyn Records, key: Key, value: Bytes, expect: Expect) -> Result<Put, store::Error> {
    boxed(async move {
        let mut outcome = records.put(key.clone(), value.clone(), expect).await;
        for _ in 1..UNKNOWN_RETRIES {
            let Err(unknown @ store::Error::Unknown(_)) = outcome else { break };
            outcome = records.put(key.clone(), value.clone(), expect).await;
            if let Ok(conflict @ Put::Conflict { .. }) = outcome {
                // The conflict may be with the earlier attempt. Only the very next version can show that.
                let next = if let Expect::Version(version) = expect { version + 1 } else { 1 };
                return match records.get(key).await? {
                    Some(row) if row.value == value => Ok(Put::Done { version: row.stamp }),
                    Some(row) if row.stamp > next => Err(unknown),
                    _ => Ok(conflict),
                };
            }
        }
        outcome
    })
    .await
}

/// Waits a random time that grows with each attempt, so that competing writers separate.
pub async fn back_off(attempt: u64) {
    tokio::time::sleep(Duration::from_millis(rand::random_range(0..=10 * (attempt + 1)))).await;
}
