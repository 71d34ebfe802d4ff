//! Classifies the responses of push services.

use std::time::{Duration, SystemTime};

use reqwest::RequestBuilder;
use serde_json::Value;

use crate::outbound;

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
}

pub(super) struct Response {
    pub status: u16,
    pub retry_after: Option<Duration>,
    /// `Null` unless the body is JSON.
    pub body: Value,
}

impl Response {
    pub async fn of(request: RequestBuilder) -> Result<Self, Failure> {
        let response = request.send().await.map_err(|error| Failure::temporary(outbound::describe(&error)))?;
        let status = response.status().as_u16();
        let retry_after = response.headers().get("retry-after").and_then(|value| retry_after(value.to_str().ok()?, SystemTime::now()));
        let body = outbound::read_limited(response, BODY_BYTES_MAX).await.unwrap_or_default();
        Ok(Self { status, retry_after, body: serde_json::from_slice(&body).unwrap_or_default() })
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

/// RFC 9110, 10.2.3: seconds or a date.
fn retry_after(value: &str, now: SystemTime) -> Option<Duration> {
    let seconds = value.trim().parse().ok().map(Duration::from_secs);
    let delay = seconds.or_else(|| httpdate::parse_http_date(value).ok()?.duration_since(now).ok())?;
    Some(delay.min(Duration::from_secs(super::TTL_S)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date_and_at_most_a_day() {
        let seconds = |value| retry_after(value, SystemTime::UNIX_EPOCH).map(|delay| delay.as_secs());
        assert_eq!(seconds("120"), Some(120));
        assert_eq!(seconds("Thu, 01 Jan 1970 00:01:00 GMT"), Some(60));
        assert_eq!(seconds("18446744073709551615"), Some(86_400));
        assert_eq!(seconds("soon"), None);
    }
}
