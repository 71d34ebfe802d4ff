//! Retries idempotent calls whose outcome is unknown. It suits start-up and long-running work, which should survive a brief store outage.
//! Calls that users wait for have timeouts instead (`limited.rs`).

use std::future::Future;
use std::time::Duration;

use crate::Error;

/// The delay doubles with each retry. The delays total about two minutes, in addition to the time of the calls.
const RETRIES_MAX: u32 = 12;
const RETRY_DELAY_MIN: Duration = Duration::from_millis(100);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(20);

/// Repeats `call` while it returns `Unknown`. Returns the last result when the retries are exhausted.
pub async fn retry_unknown<T, F: Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
    for attempt in 0..RETRIES_MAX {
        match call().await {
            Err(Error::Unknown(_)) => tokio::time::sleep((RETRY_DELAY_MIN * 2u32.pow(attempt)).min(RETRY_DELAY_MAX)).await,
            result => return result,
        }
    }
    call().await
}
