//! A cached JSON document from an identity provider. Concurrent callers share one request, and a stale copy bridges an outage.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use features::outbound::{self, Refusal};
use features::platform::fault::Fault;
use reqwest::{RequestBuilder, Response, header};
use schema::ErrorCode;
use serde::de::DeserializeOwned;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::Instant;

use crate::Error;

const FRESH: Duration = Duration::from_secs(300);
const STALE: Duration = Duration::from_secs(24 * 3600);
/// The minimum time between requests, however many tokens name an unknown key.
const INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(5);
const REDIRECTS_MAX: usize = 3;
/// The clock difference that token validation tolerates.
pub(crate) const LEEWAY: Duration = Duration::from_secs(30);
const BYTES_MAX: usize = 1 << 20;
/// Keeps a slow provider from occupying all of the node's request permits.
pub const WAITING_MAX: usize = 128;

pub struct Remote<T> {
    client: reqwest::Client,
    cached: parking_lot::Mutex<Option<(Instant, Arc<T>)>>,
    /// When the last request ended, and whether it succeeded. Locked while a request is in flight.
    last_request: Mutex<Option<(Instant, bool)>>,
    waiting: Semaphore,
    fault: Fault,
}

impl<T: DeserializeOwned> Remote<T> {
    pub fn new(client: reqwest::Client) -> Self {
        Self {
            client,
            cached: parking_lot::Mutex::new(None),
            last_request: Mutex::new(None),
            waiting: Semaphore::new(WAITING_MAX),
            fault: Fault::default(),
        }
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
        let fetched: Result<T, String> = async { parse(self.fetch(url).await?, &[]).await }.await.map_err(|reason| at(url, &reason));
        self.fault.set(fetched.as_ref().err().map(String::as_str));
        *last_request = Some((Instant::now(), fetched.is_ok()));
        let document = Arc::new(fetched.map_err(|reason| {
            tracing::warn!(reason, "cannot load a document from the identity provider");
            unavailable()
        })?);
        *self.cached.lock() = Some((Instant::now(), document.clone()));
        Ok(document)
    }

    /// Fails while the latest request did.
    pub fn check(&self) -> Result<(), String> {
        self.fault.check()
    }

    /// Loads the document afresh, and compares the provider's clock with this node's.
    /// `not_found_advice` is appended to the error if the response has status 404.
    pub async fn probe(&self, url: &str, not_found_advice: &str) -> Result<T, String> {
        let located = |reason: String| match outbound::certificate_advice(&reason) {
            Some(_) => at(url, &reason),
            None => at(url, &reason) + "; check this URL",
        };
        let response = self.fetch(url).await.map_err(located)?;
        // A cached response has an old date, so only a date in the future proves a difference.
        let date = response.headers().get(header::DATE).and_then(|date| httpdate::parse_http_date(date.to_str().ok()?).ok());
        if let Some(behind) = date.and_then(|date| date.duration_since(SystemTime::now()).ok()).filter(|behind| *behind > LEEWAY) {
            return Err(format!("this machine's clock is {} s behind the provider's; synchronise it", behind.as_secs()));
        }
        let advice = if response.status() == reqwest::StatusCode::NOT_FOUND { not_found_advice } else { "" };
        parse(response, &[]).await.map_err(|reason| located(reason) + advice)
    }

    /// Follows redirects on the same host, but never from HTTPS to HTTP.
    async fn fetch(&self, url: &str) -> Result<Response, String> {
        let mut response = send(self.client.get(url)).await?;
        for _ in 0..REDIRECTS_MAX {
            let Some(next) = outbound::redirect_target(response.url(), &response) else { break };
            if next.origin() != response.url().origin() && (next.host() != response.url().host() || next.scheme() != "https") {
                return Err(format!("redirects to another site, {}", next.origin().ascii_serialization()));
            }
            response = send(self.client.get(next)).await?;
        }
        Ok(response)
    }

    fn younger_than(&self, age: Duration) -> Option<Arc<T>> {
        self.cached.lock().as_ref().filter(|(at, _)| at.elapsed() < age).map(|(_, document)| document.clone())
    }
}

/// The URL's credentials and query may be secret.
pub(crate) fn printable(url: &str) -> String {
    url::Url::parse(url).map(|url| format!("{}{}", url.origin().ascii_serialization(), url.path())).unwrap_or_default()
}

fn at(url: &str, reason: &str) -> String {
    let url = printable(url);
    if url.is_empty() { reason.to_owned() } else { format!("{url}: {reason}") }
}

pub async fn send(request: RequestBuilder) -> Result<Response, String> {
    request.header(header::ACCEPT, "application/json").timeout(TIMEOUT).send().await.map_err(|error| outbound::describe(&error))
}

pub async fn read_body(response: Response) -> Result<Bytes, String> {
    outbound::read_limited(response, BYTES_MAX).await.map_err(|error| error.message)
}

/// The error is the provider's reason, without `secrets`.
pub async fn read_json<T: DeserializeOwned>(request: RequestBuilder, secrets: &[&str]) -> Result<T, String> {
    parse(send(request).await?, secrets).await
}

async fn parse<T: DeserializeOwned>(response: Response, secrets: &[&str]) -> Result<T, String> {
    if !response.status().is_success() {
        return Err(Refusal::read(response, secrets).await.to_string());
    }
    serde_json::from_slice(&read_body(response).await?).map_err(|_| "the response is not the expected JSON document".to_owned())
}

pub fn unavailable() -> Error {
    Error::refused(ErrorCode::Unavailable, "the identity provider is unreachable or misconfigured; the server log has the reason".into())
}
