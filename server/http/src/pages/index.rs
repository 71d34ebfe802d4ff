//! Serves `index.html` with its base URL set to the path prefix that a reverse proxy has stripped.

use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use schema::ErrorCode;
use xxhash_rust::xxh3::xxh3_64;

use crate::Problem;

const PREFIX_HEADER: &str = "x-forwarded-prefix";

pub fn respond(template: &[u8], request: &HeaderMap) -> Response {
    let prefix = request.get(PREFIX_HEADER).map_or(Some(""), |value| value.to_str().ok());
    let Some(base) = prefix.and_then(base_path) else {
        let detail = "X-Forwarded-Prefix must be a path such as /chat, made of letters, digits and - . _ ~ % @ +";
        return Problem::new(ErrorCode::BadRequest, detail).into_response();
    };
    let page = String::from_utf8_lossy(template).replacen("<base href=\"/\"", &format!("<base href=\"{base}\""), 1);
    let etag = format!("\"{:x}\"", xxh3_64(page.as_bytes()));
    // A proxy that compresses the page turns the ETag into a weak one, which still matches (RFC 9110, 13.1.2).
    let is_cached = request.get(header::IF_NONE_MATCH).and_then(|tags| tags.to_str().ok()).is_some_and(|tags| tags.contains(&etag));
    let headers = [(header::ETAG, etag.as_str()), (header::CACHE_CONTROL, "no-cache"), (header::VARY, PREFIX_HEADER)];
    if is_cached { (StatusCode::NOT_MODIFIED, headers).into_response() } else { (headers, Html(page)).into_response() }
}

/// Normalises a prefix to `/a/b/`. The result is always a same-origin path that needs no HTML escaping, so the header
/// is safe to accept from any client.
fn base_path(prefix: &str) -> Option<String> {
    let is_valid = prefix.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-._~%@+".contains(&byte));
    let segments = prefix.split('/').filter(|segment| !segment.is_empty());
    is_valid.then(|| segments.fold("/".to_owned(), |base, segment| base + segment + "/"))
}
