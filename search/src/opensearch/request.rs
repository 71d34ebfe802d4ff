//! Sends requests to OpenSearch, and keeps as much of a refusal as is safe to show.

use std::fmt;

use anyhow::{Context, Result};
use reqwest::{RequestBuilder, StatusCode};
use serde_json::{Value, json};

/// An error response. Its `Display` has only the error's type, because the reason may quote the credentials.
#[derive(Debug)]
pub struct Refused {
    pub status: StatusCode,
    /// It quotes no message text.
    pub body: Value,
}

impl Refused {
    fn kind(&self) -> &str {
        self.body["error"]["type"].as_str().unwrap_or("no details")
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "OpenSearch returned {}: {}", self.status, self.kind())
    }
}

impl std::error::Error for Refused {}

/// For a request without message text. An error whose type is `tolerated` yields `Null`.
pub(super) async fn send(request: RequestBuilder, tolerated: &[&str]) -> Result<Value> {
    let response = request.send().await.context("cannot reach OpenSearch")?;
    let status = response.status();
    let body = response.json::<Value>().await;
    if status.is_success() {
        return body.context("invalid response from OpenSearch");
    }
    let refused = Refused { status, body: body.unwrap_or_default() };
    if tolerated.contains(&refused.kind()) { Ok(Value::Null) } else { Err(refused.into()) }
}

/// For a request with the words of messages or of a query. A reason can quote them, unless it is about permissions.
pub(super) async fn send_text(request: RequestBuilder) -> Result<Value> {
    send(request, &[]).await.map_err(|mut error| {
        if let Some(refused) = error.downcast_mut::<Refused>()
            && !matches!(refused.status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)
        {
            refused.body = json!({ "error": { "type": refused.body["error"]["type"] } });
        }
        error
    })
}
