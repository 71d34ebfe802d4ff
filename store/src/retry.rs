//! Retries idempotent calls whose outcome is unknown. It suits start-up and long-running work, which should survive a brief store outage.
//! Calls that users wait for have timeouts instead (`limited.rs`).

use std::future::Future;
use std::time::Duration;

use schema::timing::Backoff;

use crate::Error;

/// The delays total about two minutes, in addition to the time of the calls.
const RETRIES_MAX: u32 = 12;
const REJECTIONS_MAX: u32 = 8;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(20));

/// Repeats `call` while it returns `Unknown`. Returns the last result when the retries are exhausted.
pub async fn retry_unknown<T, F: Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
    for delay in BACKOFF.delays(RETRIES_MAX) {
        match call().await {
            Err(Error::Unknown(_)) => tokio::time::sleep(delay).await,
            result => return result,
        }
    }
    call().await
}

/// Like [`retry_unknown`], and also repeats a rejected call for some seconds. A database rejects valid statements while its schema or
/// its permissions change, which must not end hours of work.
pub async fn retry_bulk<T, F: Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
    let mut rejections = 0;
    for delay in BACKOFF.delays(RETRIES_MAX) {
        match call().await {
            Err(Error::Unknown(_)) => {}
            Err(Error::Unusable(_)) if rejections < REJECTIONS_MAX => rejections += 1,
            result => return result,
        }
        tokio::time::sleep(delay).await;
    }
    call().await
}
