//! The released form of a problem, `hubbub::http::Problem`. Handlers use [`crate::Problem`], which also has a reason.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use hubbub_telemetry::logs::RequestId;
use schema::ErrorCode;
use schema::server::Refusal;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub code: ErrorCode,
    /// One sentence.
    pub detail: String,
    pub retry_after_ms: Option<u32>,
}

impl Problem {
    pub fn new(code: ErrorCode, detail: impl Into<String>) -> Self {
        Self { code, detail: detail.into(), retry_after_ms: None }
    }

    pub fn after_ms(self, ms: u32) -> Self {
        Self { retry_after_ms: Some(ms), ..self }
    }

    /// Renders the problem. `status` is that of the error code, unless HTTP has a more specific one.
    pub fn write(self, status: StatusCode, request: &RequestId) -> Response {
        crate::Problem::from(Refusal { id: 0, code: self.code, message: self.detail, retry_after_ms: self.retry_after_ms })
            .write(status, request)
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let mut response = crate::problem::status_of(self.code).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

macro_rules! from {
    ($($source:ty),*) => {$(
        impl From<$source> for Problem {
            fn from(source: $source) -> Self {
                let crate::Problem { code, detail, retry_after_ms, .. } = source.into();
                Self { code, detail, retry_after_ms }
            }
        }
    )*};
}

from!(ErrorCode, actors::error::Refused, Refusal, hubbub_auth::Error, features::Error, store::Error);
