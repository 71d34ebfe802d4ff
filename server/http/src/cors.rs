//! CORS for allowed origins. Credentials are never allowed: a page on another origin sends tokens, not the cookie.

use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};

const REQUEST_HEADERS: &str = "authorization, content-type, idempotency-key, hubbub-client, x-request-id, traceparent, tracestate";
const RESPONSE_HEADERS: &str = "retry-after, ratelimit, ratelimit-policy, x-request-id, traceresponse, www-authenticate, etag, location, \
    content-range, accept-ranges, content-disposition, upload-offset, upload-length, upload-expires, tus-resumable, tus-version, *";

/// tus clients discover the server's features with an `OPTIONS` request that is not a preflight.
pub(crate) fn is_preflight(request: &Parts) -> bool {
    request.method == Method::OPTIONS
        && (request.headers.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD) || request.uri.path() != "/v1/uploads")
}

/// Allows whatever headers the page asks for, because HTTP and tracing libraries add their own.
pub fn preflight(request: &HeaderMap) -> Response {
    let requested = request.get_all(header::ACCESS_CONTROL_REQUEST_HEADERS).into_iter().filter_map(|names| names.to_str().ok());
    let allowed = requested.fold(REQUEST_HEADERS.to_owned(), |allowed, names| allowed + ", " + names);
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, allowed.as_str()),
        (header::ACCESS_CONTROL_MAX_AGE, "600"),
        (header::VARY, "Access-Control-Request-Headers"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

pub fn allow(headers: &mut HeaderMap, origin: &HeaderValue) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static(RESPONSE_HEADERS));
    headers.insert(HeaderName::from_static("cross-origin-resource-policy"), HeaderValue::from_static("cross-origin"));
}
