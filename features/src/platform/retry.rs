//! Failure handling shared by the feed and jobs.

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt;

/// The delay after a failure: `first`, doubled for each earlier failure, up to `max`.
pub fn back_off(earlier_failures: u32, first: Duration, max: Duration) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(earlier_failures)).min(max)
}

/// Turns a panic into an error, so that a bug in a feature causes a retry instead of ending its worker.
pub async fn catch_panic<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|_| Err(anyhow::anyhow!("the handler panicked")))
}
