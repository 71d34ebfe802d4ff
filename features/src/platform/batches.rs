//! Bounds how many calls of one request run at once.

use futures_util::future::try_join_all;

/// Runs `size` calls at a time, and returns their results in order.
pub(crate) async fn in_batches<T, E, F: Future<Output = Result<T, E>>>(size: usize, calls: Vec<F>) -> Result<Vec<T>, E> {
    let mut results = Vec::with_capacity(calls.len());
    let mut calls = calls.into_iter();
    while calls.len() > 0 {
        let batch: Vec<F> = calls.by_ref().take(size).collect();
        results.extend(try_join_all(batch).await?);
    }
    Ok(results)
}
