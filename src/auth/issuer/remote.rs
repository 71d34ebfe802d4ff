//! A cached JSON document from an identity provider. Concurrent callers share one request, and a stale copy bridges an outage.

use std::sync::Arc;
use std::time::Duration;

use features::outbound;
use schema::ErrorCode;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::Instant;

use crate::auth::Error;

const FRESH: Duration = Duration::from_secs(300);
const STALE: Duration = Duration::from_secs(24 * 3600);
/// The minimum time between requests, however many tokens name an unknown key.
const INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(5);
const BYTES_MAX: usize = 1 << 20;
/// Keeps a slow provider from occupying all of the node's request permits.
pub const WAITING_MAX: usize = 128;

pub struct Remote<T> {
    client: reqwest::Client,
    cached: parking_lot::Mutex<Option<(Instant, Arc<T>)>>,
    /// When the last request ended, and whether it succeeded. Locked while a request is in flight.
    last_request: Mutex<Option<(Instant, bool)>>,
    waiting: Semaphore,
}

impl<T: DeserializeOwned> Remote<T> {
    pub fn new(client: reqwest::Client) -> Self {
        Self { client, cached: parking_lot::Mutex::new(None), last_request: Mutex::new(None), waiting: Semaphore::new(WAITING_MAX) }
    }

    pub async fn get(&self, url: &str) -> Result<Arc<T>, Error> {
        if let Some(document) = self.younger_than(FRESH) {
            return Ok(document);
        }
        let Some(stale) = self.younger_than(STALE) else { return self.reload(url).await };
        let is_in_flight = self.last_request.try_lock().is_err();
        Ok(if is_in_flight { stale } else { self.reload(url).await.unwrap_or(stale) })
    }

    /// Returns a copy that arrived after this call began.
    pub async fn reload(&self, url: &str) -> Result<Arc<T>, Error> {
        let start = Instant::now();
        let _waiting = self.waiting.try_acquire().map_err(|_| Error::Busy)?;
        let mut last_request = self.last_request.lock().await;
        match *last_request {
            Some((at, true)) if at >= start => return self.younger_than(STALE).ok_or_else(unavailable),
            Some((at, false)) if at + INTERVAL >= start => return Err(unavailable()),
            Some((at, _)) => tokio::time::sleep_until(at + INTERVAL).await,
            None => {}
        }
        let fetched = read_json::<T>(self.client.get(url)).await;
        *last_request = Some((Instant::now(), fetched.is_ok()));
        let document = Arc::new(fetched.map_err(|reason| {
            tracing::warn!(url = url.split('?').next(), reason, "cannot load a document from the identity provider");
            unavailable()
        })?);
        *self.cached.lock() = Some((Instant::now(), document.clone()));
        Ok(document)
    }

    fn younger_than(&self, age: Duration) -> Option<Arc<T>> {
        self.cached.lock().as_ref().filter(|(at, _)| at.elapsed() < age).map(|(_, document)| document.clone())
    }
}

/// Parses the body whatever the status, because OAuth errors are JSON too. The error never quotes the body.
pub async fn read_json<T: DeserializeOwned>(request: reqwest::RequestBuilder) -> Result<T, String> {
    let response =
        request.header("accept", "application/json").timeout(TIMEOUT).send().await.map_err(|error| outbound::describe(&error))?;
    let status = response.status();
    let body = outbound::read_limited(response, BYTES_MAX).await.map_err(|error| error.to_string())?;
    serde_json::from_slice(&body).map_err(|_| format!("the response (status {status}) is not the expected JSON document"))
}

pub fn unavailable() -> Error {
    Error::Refused(ErrorCode::Unavailable, "the identity provider is unreachable or misconfigured; the server log has the reason".into())
}
