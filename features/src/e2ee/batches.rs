//! Helpers for reading and trimming many rows.

use futures_util::future::try_join_all;

use crate::Error;

const CONCURRENCY: usize = 16;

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
