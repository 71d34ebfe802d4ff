//! Sends reports to a Sentry DSN, one request each, with the server's existing HTTP and TLS libraries. The transports of Sentry's own
//! client would add other libraries, and they delay process exit.

use std::io;
use std::time::Duration;

use features::outbound::{Refusal, describe, retry_after, unpooled_client};
use reqwest::header::{CONTENT_TYPE, USER_AGENT};
use reqwest::{Client, StatusCode};
use sentry_types::protocol::v7::{Envelope, Event};
use sentry_types::{Dsn, ParseDsnError};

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
    Refused(Refusal),
    #[error("the service did not respond within {} s", REQUEST_TIMEOUT.as_secs())]
    Timeout,
    #[error("the service cannot be reached: {0}")]
    Unreachable(String),
    #[error("cannot serialise the report: {0}")]
    Serialize(#[from] io::Error),
}

/// Validates a DSN; an empty one disables reporting. The error omits the DSN, because it contains a key.
pub fn check(dsn: &str) -> Result<(), String> {
    if dsn.is_empty() { Ok(()) } else { parse_dsn(dsn).map(drop) }
}

/// Sends an envelope without items, which creates no report.
pub async fn probe(dsn: &str) -> Result<(), String> {
    match Sentry::new(dsn)?.post(b"{}\n".to_vec()).await {
        // Some versions refuse an empty envelope.
        Err(Error::Refused(refusal)) if refusal.status == 400 && refusal.description.contains("empty") => Ok(()),
        result => result.map_err(|error| error.to_string()),
    }
}

fn parse_dsn(dsn: &str) -> Result<Dsn, String> {
    dsn.parse().map_err(|error: ParseDsnError| {
        format!("invalid DSN ({error}); copy it from your project's settings, in the form \"https://key@sentry.example.org/1\"")
    })
}

pub(crate) struct Sentry {
    envelopes: String,
    auth: String,
    client: Client,
}

impl Sentry {
    /// Fails like `check`.
    pub fn new(dsn: &str) -> Result<Self, String> {
        let dsn = parse_dsn(dsn)?;
        Ok(Self { envelopes: dsn.envelope_api_url().into(), auth: dsn.to_auth(Some(CLIENT)).to_string(), client: unpooled_client() })
    }

    pub async fn send(&self, event: Event<'static>) -> Result<(), Error> {
        let mut body = Vec::new();
        Envelope::from(event).to_writer(&mut body)?;
        self.post(body).await
    }

    /// Sentry asks clients not to repeat a request that got a response.
    async fn post(&self, body: Vec<u8>) -> Result<(), Error> {
        let request = self.client.post(&self.envelopes).timeout(REQUEST_TIMEOUT).header(USER_AGENT, CLIENT);
        let request = request.header(CONTENT_TYPE, "application/x-sentry-envelope").header("x-sentry-auth", &self.auth).body(body);
        let response =
            request.send().await.map_err(|error| if error.is_timeout() { Error::Timeout } else { Error::Unreachable(describe(&error)) })?;
        match response.status() {
            StatusCode::TOO_MANY_REQUESTS => {
                Err(Error::RateLimited(retry_after(response.headers()).unwrap_or(RETRY_AFTER_DEFAULT).min(RETRY_AFTER_MAX)))
            }
            status if !status.is_success() => Err(Error::Refused(Refusal::read(response, &[&self.auth]).await)),
            _ => Ok(()),
        }
    }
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
