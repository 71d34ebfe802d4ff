//! Sends reports to a Sentry DSN, one request each, with the server's existing HTTP and TLS libraries. The transports of Sentry's own
//! client would add other libraries, and they delay process exit.

use std::io;
use std::time::Duration;

use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, RETRY_AFTER, USER_AGENT};
use hyper::{Request, Response, StatusCode};
use sentry_types::protocol::v7::{Envelope, Event};
use sentry_types::{Dsn, ParseDsnError};

use crate::telemetry::outbound::{Outbound, outbound};

const CLIENT: &str = concat!("hubbub/", env!("CARGO_PKG_VERSION"));
/// Covers the whole request, from the DNS lookup to the response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause after a 429 without `Retry-After`.
const RETRY_AFTER_DEFAULT: Duration = Duration::from_secs(60);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3_600);

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("rate limited by the service for {} s", .0.as_secs())]
    RateLimited(Duration),
    #[error("the service returned {0}")]
    Refused(StatusCode),
    #[error("the service did not respond within {} s", REQUEST_TIMEOUT.as_secs())]
    Timeout,
    #[error("the service cannot be reached: {0:#}")]
    Unreachable(anyhow::Error),
    #[error("cannot serialise the report: {0}")]
    Serialize(#[from] io::Error),
}

/// Validates a DSN; an empty one disables reporting. The error omits the DSN, because it contains a key.
pub fn check(dsn: &str) -> Result<(), String> {
    if dsn.is_empty() { Ok(()) } else { parse_dsn(dsn).map(drop) }
}

fn parse_dsn(dsn: &str) -> Result<Dsn, String> {
    dsn.parse().map_err(|error: ParseDsnError| {
        format!("invalid DSN ({error}); copy it from your project's settings, in the form \"https://key@sentry.example.org/1\"")
    })
}

pub struct Sentry {
    envelopes: String,
    auth: String,
    client: Outbound,
}

impl Sentry {
    /// Fails like `check`.
    pub fn new(dsn: &str) -> Result<Self, String> {
        let dsn = parse_dsn(dsn)?;
        Ok(Self { envelopes: dsn.envelope_api_url().into(), auth: dsn.to_auth(Some(CLIENT)).to_string(), client: outbound() })
    }

    pub async fn send(&self, event: Event<'static>) -> Result<(), Error> {
        let mut body = Vec::new();
        Envelope::from(event).to_writer(&mut body)?;
        let response = tokio::time::timeout(REQUEST_TIMEOUT, self.post(body)).await.map_err(|_| Error::Timeout)??;
        match response.status() {
            StatusCode::TOO_MANY_REQUESTS => Err(Error::RateLimited(retry_after(&response))),
            status if !status.is_success() => Err(Error::Refused(status)),
            _ => Ok(()),
        }
    }

    async fn post(&self, body: Vec<u8>) -> Result<Response<Incoming>, Error> {
        let request = Request::post(&self.envelopes)
            .header(USER_AGENT, CLIENT)
            .header(CONTENT_TYPE, "application/x-sentry-envelope")
            .header("x-sentry-auth", &self.auth)
            .body(Full::from(body))
            .map_err(|error| Error::Unreachable(error.into()))?;
        self.client.request(request).await.map_err(|error| Error::Unreachable(error.into()))
    }
}

fn retry_after(response: &Response<Incoming>) -> Duration {
    let seconds = response.headers().get(RETRY_AFTER).and_then(|after| after.to_str().ok()?.parse().ok());
    seconds.map_or(RETRY_AFTER_DEFAULT, Duration::from_secs).min(RETRY_AFTER_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_dsn_error_omits_the_key() {
        for dsn in ["", "https://abcdef@sentry.example.org/1", "http://abcdef@127.0.0.1:9000/glitch/tip/7", "http://abcdef@[::1]:9000/7"] {
            assert_eq!(check(dsn), Ok(()), "{dsn}");
        }
        for dsn in ["abcdef", "https://abcdef@sentry.example.org", "https://sentry.example.org/1", "ftp://abcdef@sentry.example.org/1"] {
            let error = check(dsn).unwrap_err();
            assert!(error.starts_with("invalid DSN (") && !error.contains("abcdef"), "{error}");
        }
    }

    #[test]
    fn reports_go_to_the_project_envelope_endpoint() {
        let sentry = Sentry::new("http://abcdef@[::1]/glitch/tip/7").unwrap();
        assert_eq!(sentry.envelopes, "http://[::1]/glitch/tip/api/7/envelope/");
        assert!(sentry.auth.contains("sentry_key=abcdef"));
    }
}
