//! A cached OAuth 2 access token for the node's own requests.

use std::time::Duration;

use reqwest::RequestBuilder;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::{Refusal, describe, read_limited};

/// A failed request is not repeated for this long, unless the service asks for more.
const FAILURE_LIFETIME: Duration = Duration::from_secs(5);
const LIFETIME_S_MAX: u64 = 3600;
const BODY_BYTES_MAX: usize = 64 * 1024;

/// The result of the last request, and when to repeat it.
#[derive(Default)]
pub(crate) struct AccessToken(Mutex<Option<(Result<String, String>, Instant)>>);

impl AccessToken {
    /// Concurrent callers share one request. The error is the service's reason, without `secrets`.
    pub async fn get(&self, secrets: &[&str], request: impl FnOnce() -> Result<RequestBuilder, String>) -> Result<String, String> {
        let mut cached = self.0.lock().await;
        if let Some((result, _)) = cached.as_ref().filter(|(_, until)| Instant::now() < *until) {
            return result.clone();
        }
        let (result, lifetime) = fetch(request()?, secrets).await;
        let result = result.map_err(|reason| format!("access token request: {reason}"));
        *cached = Some((result.clone(), Instant::now() + lifetime));
        result
    }

    /// Forgets a token that was refused.
    pub async fn discard(&self, token: &str) {
        self.0.lock().await.take_if(|(cached, _)| cached.as_deref() == Ok(token));
    }
}

async fn fetch(request: RequestBuilder, secrets: &[&str]) -> (Result<String, String>, Duration) {
    let response = match request.send().await {
        Ok(response) => response,
        Err(error) => return (Err(describe(&error)), FAILURE_LIFETIME),
    };
    if !response.status().is_success() {
        let pause = super::retry_after(response.headers()).unwrap_or_default().clamp(FAILURE_LIFETIME, Duration::from_secs(LIFETIME_S_MAX));
        return (Err(Refusal::read(response, secrets).await.to_string()), pause);
    }
    let body: Value = serde_json::from_slice(&read_limited(response, BODY_BYTES_MAX).await.unwrap_or_default()).unwrap_or_default();
    let lifetime = Duration::from_secs(body["expires_in"].as_u64().unwrap_or(LIFETIME_S_MAX).min(LIFETIME_S_MAX));
    match body["access_token"].as_str() {
        Some(token) => (Ok(token.to_owned()), lifetime * 9 / 10),
        None => (Err("the response has no `access_token`".to_owned()), FAILURE_LIFETIME),
    }
}
