//! Errors as `application/problem+json` (RFC 9457).
//!
//! A `Problem` travels as an extension of an empty response. The middleware renders it, because it knows the request id.

use axum::http::{HeaderValue, Response, StatusCode, header};
use axum::response::IntoResponse;
use hubbub_auth as auth;
use hubbub_telemetry::logs::RequestId;
use schema::error::{Reason, RequestError};
use schema::{ErrorCode, rest};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub code: ErrorCode,
    /// One sentence.
    pub detail: String,
    pub retry_after_ms: Option<u32>,
    pub reason: Option<Reason>,
}

impl Problem {
    pub fn new(code: ErrorCode, detail: impl Into<String>) -> Self {
        Self { code, detail: detail.into(), retry_after_ms: None, reason: None }
    }
    pub fn after_ms(self, ms: u32) -> Self {
        Self { retry_after_ms: Some(ms), ..self }
    }

    /// Renders the problem. `status` is that of the error code, unless HTTP has a more specific one.
    pub fn write(self, status: StatusCode, request: &RequestId) -> axum::response::Response {
        let Self { code, detail, retry_after_ms, reason } = self;
        let body = rest::Problem {
            r#type: format!("urn:hubbub:error:{}", code.text()),
            title: code.sentence().to_owned(),
            status: status.as_u16(),
            code: code.text().to_owned(),
            number: code.number(),
            reason,
            detail,
            temporary: code.is_temporary(),
            request: Some(request.to_string()),
        };
        let mut response = Response::new(axum::body::Body::from(schema::wire::to_json(&body)));
        *response.status_mut() = status;
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if code.is_temporary() || retry_after_ms.is_some() {
            let seconds = retry_after_ms.unwrap_or(1000).div_ceil(1000).max(1);
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
            if code == ErrorCode::RateLimited {
                let limit = HeaderValue::from_str(&format!("\"user\";r=0;t={seconds}"));
                headers.extend(limit.map(|limit| (header::HeaderName::from_static("ratelimit"), limit)));
            }
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

pub fn status_of(code: ErrorCode) -> StatusCode {
    StatusCode::from_u16(code.http_status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

impl IntoResponse for Problem {
    fn into_response(self) -> axum::response::Response {
        let mut response = status_of(self.code).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

impl From<ErrorCode> for Problem {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, code.sentence())
    }
}

impl From<RequestError> for Problem {
    fn from(RequestError { code, message, retry_after_ms, reason }: RequestError) -> Self {
        Self { code, detail: message, retry_after_ms, reason }
    }
}

impl From<Reason> for Problem {
    fn from(reason: Reason) -> Self {
        RequestError::from(reason).into()
    }
}

impl From<auth::Error> for Problem {
    fn from(error: auth::Error) -> Self {
        let code = error.code();
        let retry_after_ms = error.retry_after_ms();
        if code == ErrorCode::Internal {
            tracing::error!(%error, "account operation failed");
            return code.into();
        }
        let detail = if let auth::Error::Store(_) = error { code.sentence().to_owned() } else { error.to_string() };
        Self { code, detail, retry_after_ms, reason: error.reason() }
    }
}

impl From<store::Error> for Problem {
    fn from(error: store::Error) -> Self {
        store::code_of(error).into()
    }
}
