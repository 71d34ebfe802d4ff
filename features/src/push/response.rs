//! Classifies the responses of push services.

use std::time::Duration;

use reqwest::RequestBuilder;
use serde_json::Value;

use crate::outbound::{self, Refusal};

const BODY_BYTES_MAX: usize = 16 * 1024;

/// Why a push was not accepted. The text is shown to the user and logged, so it must hold no address or token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// Retry, but not before `after`.
    Temporary { detail: String, after: Option<Duration> },
    /// A retry would fail the same way.
    Rejected(String),
    /// The subscription no longer exists.
    Gone(String),
}

impl Failure {
    pub(super) fn temporary(detail: impl Into<String>) -> Self {
        Self::Temporary { detail: detail.into(), after: None }
    }

    /// Interprets the result of a push to a device that does not exist: a service checks the credentials first.
    pub(super) fn of_probe(result: Result<(), Self>) -> Result<(), String> {
        match result {
            Ok(()) | Err(Self::Gone(_)) => Ok(()),
            Err(Self::Temporary { detail, .. } | Self::Rejected(detail)) => Err(detail),
        }
    }
}

pub(super) struct Response {
    pub status: u16,
    pub retry_after: Option<Duration>,
    /// `Null` unless the body is JSON.
    pub body: Value,
    /// The service's name for the error, or empty.
    pub code: String,
}

impl Response {
    pub async fn of(request: RequestBuilder, private: &[&str]) -> Result<Self, Failure> {
        let response = request.send().await.map_err(|error| Failure::temporary(outbound::describe(&error)))?;
        Ok(Self::read(response, private).await)
    }

    /// Logs the service's description of a refusal, without the `private` parts of the request.
    pub async fn read(response: reqwest::Response, private: &[&str]) -> Self {
        let status = response.status().as_u16();
        let retry_after = outbound::retry_after(response.headers());
        if response.status().is_success() {
            // Reading to the end keeps the connection reusable.
            let _ = outbound::read_limited(response, BODY_BYTES_MAX).await;
            return Self { status, retry_after, body: Value::Null, code: String::new() };
        }
        let service = response.url().origin().ascii_serialization();
        // Microsoft's service explains itself in a header.
        let header = response.headers().get("x-wns-error-description").cloned();
        let body = outbound::read_limited(response, BODY_BYTES_MAX).await.unwrap_or_default();
        let refusal = Refusal::parse(status, header.as_ref().map_or(&body, |header| header.as_bytes()), private);
        if !refusal.description.is_empty() && !matches!(status, 404 | 410) {
            tracing::warn!(service, reason = %refusal, "the push service refused a request");
        }
        Self { status, retry_after, body: serde_json::from_slice(&body).unwrap_or_default(), code: refusal.code }
    }

    /// `code` is the service's name for the error, or empty.
    pub fn describe(&self, code: &str) -> String {
        format!("HTTP {} {code:.64}", self.status).trim_end().to_owned()
    }

    /// Applies the rules that all services share.
    pub fn classify(&self, code: &str) -> Result<(), Failure> {
        match self.status {
            200..300 => Ok(()),
            408 | 429 | 500.. => Err(Failure::Temporary { detail: self.describe(code), after: self.retry_after }),
            _ => Err(Failure::Rejected(self.describe(code))),
        }
    }
}
