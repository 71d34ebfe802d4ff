//! Sends a request in the format of Standard Webhooks.

use std::time::Duration;

use bytes::Bytes;
use reqwest::{Method, Response, header};
use serde::Serialize;

use super::secret;
use crate::now_ms;
use crate::outbound::{self, Outbound};

/// Fits the longest message with every character escaped.
const RESPONSE_BYTES_MAX: usize = 128 * 1024;

pub struct Endpoint<'a> {
    pub url: &'a str,
    pub secret: &'a str,
    /// Adds a second signature during a rotation.
    pub previous_secret: Option<&'a str>,
    /// Covers the whole exchange, including the response body.
    pub timeout: Duration,
}

/// Contains only the error code from the response body, because the rest could repeat a message.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub struct Failure {
    pub reason: String,
    pub status: Option<u16>,
    pub retry_after: Option<Duration>,
}

impl Failure {
    pub fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), status: None, retry_after: None }
    }
}

#[derive(Serialize)]
pub struct Payload<K, D> {
    r#type: K,
    timestamp: String,
    data: D,
}

impl<K, D> Payload<K, D> {
    pub fn new(kind: K, at_ms: u64, data: D) -> Self {
        let time = jiff::Timestamp::from_millisecond(at_ms as i64).unwrap_or_default();
        Self { r#type: kind, timestamp: format!("{time:.3}"), data }
    }
}

pub fn payload(kind: impl Serialize, at_ms: u64, data: impl Serialize) -> Bytes {
    schema::wire::to_json(&Payload::new(kind, at_ms, data))
}

impl Endpoint<'_> {
    /// Succeeds on a 2xx status. `id` must be the same for every attempt.
    pub async fn post(&self, outbound: &Outbound, id: &str, body: Bytes) -> Result<Response, Failure> {
        if outbound.is_paused() {
            return Err(Failure::new(outbound::PAUSED));
        }
        let timestamp = now_ms() / 1000;
        let signatures =
            Vec::from_iter([Some(self.secret), self.previous_secret].iter().filter_map(|key| secret::sign((*key)?, id, timestamp, &body)));
        let request = tokio::time::timeout(self.timeout, outbound.prepare(Method::POST, self.url))
            .await
            .map_err(|_| Failure::new("the request timed out"))?
            .map_err(|error| Failure::new(error.message))?
            .timeout(self.timeout)
            .header(header::CONTENT_TYPE, "application/json")
            .header("webhook-id", id)
            .header("webhook-timestamp", timestamp)
            .header("webhook-signature", signatures.join(" "));
        let response = request.body(body.clone()).send().await.map_err(|error| Failure::new(outbound::describe_to_user(&error)))?;
        if response.status().is_success() {
            return Ok(response);
        }
        let retry_after = outbound::retry_after(response.headers());
        let outbound::Refusal { status, code, .. } = outbound::Refusal::read(response, &[self.secret]).await;
        let code = if String::from_utf8_lossy(&body).contains(&code) { "" } else { &code };
        Err(Failure { reason: format!("HTTP {status} {code}").trim_end().to_owned(), status: Some(status), retry_after })
    }
}

pub async fn read_body(response: Response) -> Result<Bytes, Failure> {
    outbound::read_limited(response, RESPONSE_BYTES_MAX).await.map_err(|error| Failure::new(error.message))
}
