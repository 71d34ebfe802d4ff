//! Failure handling shared by the feed and jobs.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt;

/// Turns a panic into an error, so that a bug in a feature causes a retry instead of ending its worker.
pub(crate) async fn catch_panic<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|_| Err(anyhow::anyhow!("the handler panicked")))
}
