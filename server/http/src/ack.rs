//! The response that acknowledges a committed room command.

use axum::Json;
use axum::http::{HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use schema::rest::Committed;

/// The response header for `traceparent` in W3C Trace Context Level 2.
const TRACE_RESPONSE: HeaderName = HeaderName::from_static("traceresponse");

pub struct Ack {
    pub committed: Committed,
    /// The request's span, if the caller sent `traceparent`.
    pub trace: Option<String>,
}

impl IntoResponse for Ack {
    fn into_response(self) -> Response {
        let mut response = Json(self.committed).into_response();
        if let Some(trace) = self.trace.and_then(|trace| HeaderValue::try_from(trace).ok()) {
            response.headers_mut().insert(TRACE_RESPONSE, trace);
        }
        response
    }
}
