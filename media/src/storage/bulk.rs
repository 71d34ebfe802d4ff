//! Timeouts and retries for backups, restores and copies, where one failed request would waste hours of work.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use object_store::client::{HttpClient, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService};
use object_store::{BackoffConfig, RetryConfig};
use reqwest::{Method, StatusCode};

/// Eight concurrent parts of 4 MiB take nine minutes at 0.5 Mbit/s. TCP notices a dead peer much sooner.
pub(crate) const UPLOAD_TIMEOUT: Duration = Duration::from_secs(600);
pub const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// The random delays total about three minutes. A retry reuses the signature, which is valid for 15 minutes.
pub const RETRY: RetryConfig = RetryConfig {
    backoff: BackoffConfig { init_backoff: Duration::from_millis(500), max_backoff: Duration::from_secs(5), base: 8.0 },
    max_retries: 40,
    retry_timeout: Duration::from_secs(14 * 60),
};

/// A service that has never responded is probably misconfigured, so it is retried only for this long.
const FIRST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Classifies failures for the library, which repeats idempotent requests that were `Interrupted`, and none after `Unknown`.
#[derive(Debug)]
pub(crate) struct BulkClient {
    uploads: HttpClient,
    others: HttpClient,
    first_failure: OnceLock<Instant>,
    has_responded: AtomicBool,
}

impl BulkClient {
    pub fn new(uploads: HttpClient, others: HttpClient) -> Self {
        Self { uploads, others, first_failure: OnceLock::new(), has_responded: AtomicBool::new(false) }
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let is_download = request.method() == Method::GET && request.uri().query().is_none();
        let client = if request.body().content_length() > 0 { &self.uploads } else { &self.others };
        let response = client.execute(request).await?;
        self.has_responded.store(true, Ordering::Relaxed);
        if is_download && response.status().is_success() {
            return Ok(response);
        }
        // The library resumes a download whose body is cut off, but no other response, such as a listing.
        let (mut head, body) = response.into_parts();
        let body = body.bytes().await?;
        // S3 reports a stalled upload with a status that the library takes for final.
        if head.status == StatusCode::BAD_REQUEST && String::from_utf8_lossy(&body).contains("<Code>RequestTimeout</Code>") {
            head.status = StatusCode::REQUEST_TIMEOUT;
        }
        Ok(HttpResponse::from_parts(head, body.into()))
    }
}

#[async_trait]
impl HttpService for BulkClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        match self.send(request).await {
            // Callers fall back to other requests if a service lacks copies or exclusive writes.
            Ok(response) if response.status() == StatusCode::NOT_IMPLEMENTED => {
                Err(HttpError::new_boxed(HttpErrorKind::Unknown, response.status().to_string().into()))
            }
            Err(error)
                if !self.has_responded.load(Ordering::Relaxed)
                    && self.first_failure.get_or_init(Instant::now).elapsed() > FIRST_RESPONSE_TIMEOUT =>
            {
                Err(HttpError::new(HttpErrorKind::Unknown, error))
            }
            Err(error) if matches!(error.kind(), HttpErrorKind::Unknown | HttpErrorKind::Decode) => {
                Err(HttpError::new(HttpErrorKind::Interrupted, error))
            }
            result => result,
        }
    }
}
