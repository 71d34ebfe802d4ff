//! Retries of requests that are safe to repeat.

use std::time::Duration;

use hyper::Method;
use schema::timing::Backoff;
use schema::wire::to_json;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Api, Error, is_temporary};

const TIMEOUT: Duration = Duration::from_secs(60);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_secs(1));

/// The retries of one request, which end after `TIMEOUT`.
#[derive(Default)]
pub(crate) struct Retries {
    failures: u32,
    waited: Duration,
}

impl Retries {
    pub fn next_delay(&mut self) -> Duration {
        let delay = BACKOFF.delay(self.failures);
        self.failures += 1;
        self.waited += delay;
        delay
    }

    /// Waits before the next attempt, or returns `error` if there should be none.
    pub async fn wait(&mut self, error: Error) -> Result<(), Error> {
        if self.waited >= TIMEOUT || !(is_temporary(&error) || matches!(error, Error::Http(_) | Error::Status { status: 429, .. })) {
            return Err(error);
        }
        tokio::time::sleep(self.next_delay()).await;
        Ok(())
    }
}

impl Api {
    pub(crate) async fn call_with_retries<T: DeserializeOwned>(&self, method: Method, path: &str, body: Option<Value>) -> Result<T, Error> {
        let body = body.map(|body| to_json(&body));
        let mut retries = Retries::default();
        loop {
            let attempt = tokio::time::timeout(TIMEOUT, self.call(method.clone(), path, body.clone())).await;
            match attempt.map_err(|_| Error::Http("no response within a minute".to_owned()))? {
                Ok(response) => return Ok(response),
                Err(error) => retries.wait(error).await?,
            }
        }
    }
}
