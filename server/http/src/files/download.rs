//! Serves file content through signed links, with ranges and conditional requests (RFC 9110, sections 13 and 14).

use std::ops::Range;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use features::files::{Content, Files, Variant, is_archive};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schema::FileId;
use serde::Deserialize;

use super::transfer::text;
use crate::request::{Params, QueryParams};
use crate::service::Service;
use crate::{Http, Problem};

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_');
/// Without `sandbox`, which disables the browsers' own PDF and media viewers.
const INLINE_POLICY: &str = "default-src 'none'; img-src 'self'; media-src 'self'; object-src 'self'; style-src 'unsafe-inline'";
const DOWNLOAD_POLICY: &str = "default-src 'none'; sandbox allow-downloads";

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Link {
    expires: u64,
    signature: String,
    download: bool,
}

pub async fn serve(
    State(http): State<Http>,
    Service(files): Service<Files>,
    Params((file, variant)): Params<(FileId, Variant)>,
    QueryParams(link): QueryParams<Link>,
    method: Method,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let content = files.resolve(file, variant, link.expires, &link.signature).await?;
    let is_export = is_archive(file.0);
    if is_export {
        Box::pin(http.0.auth.sign_in.check_export_link(file)).await?;
    }
    let max_age = link.expires.saturating_sub(features::now_ms() / 1000);
    // A cached export would outlast its suspension.
    let caching = if is_export { "private, no-store".to_owned() } else { format!("public, max-age={max_age}, immutable") };
    respond(&files, &content, link.download, &caching, &method, &headers).await
}

/// `caching` is the `Cache-Control` policy.
pub async fn respond(
    files: &Files,
    content: &Content,
    is_download: bool,
    caching: &str,
    method: &Method,
    headers: &HeaderMap,
) -> Result<Response, Problem> {
    let size = content.size;
    let etag = format!("\"{:x}\"", content.version);
    let inline = content.inline && !is_download;
    // A cache replaces its stored headers with those of a 304, so the policy belongs here.
    let common = [
        ("etag", etag.clone()),
        ("cache-control", format!("{caching}, no-transform")),
        ("content-security-policy", (if inline { INLINE_POLICY } else { DOWNLOAD_POLICY }).to_owned()),
    ];
    if text(headers, "if-none-match").is_some_and(|tags| tags == "*" || tags.contains(&etag)) {
        return Ok((StatusCode::NOT_MODIFIED, common).into_response());
    }
    let is_current = text(headers, "if-range").is_none_or(|tag| tag == etag);
    let (status, range, content_range) = match text(headers, "range").filter(|_| is_current).and_then(|range| byte_range(range, size)) {
        None => (StatusCode::OK, 0..size, None),
        Some(range) if range.is_empty() => {
            let headers = [("content-range", format!("bytes */{size}"))];
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, headers, "the range is outside the file").into_response());
        }
        Some(range) => {
            let headers = [("content-range", format!("bytes {}-{}/{size}", range.start, range.end - 1))];
            (StatusCode::PARTIAL_CONTENT, range, Some(headers))
        }
    };
    let representation = [
        ("accept-ranges", "bytes".to_owned()),
        ("content-type", content.content_type.clone()),
        ("content-length", (range.end - range.start).to_string()),
        ("content-disposition", disposition(content, inline)),
    ];
    let body = if *method == Method::HEAD { Body::empty() } else { Body::from_stream(files.open(content, range).await?) };
    Ok((status, common, content_range, representation, body).into_response())
}

/// `None` if the header is to be ignored, which includes multiple ranges. An empty range is unsatisfiable.
fn byte_range(header: &str, size: u64) -> Option<Range<u64>> {
    Some(match header.strip_prefix("bytes=")?.trim().split_once('-')? {
        ("", suffix) => size.saturating_sub(suffix.parse().ok()?)..size,
        (first, "") => first.parse().ok()?..size,
        (first, last) => first.parse().ok()?..last.parse::<u64>().ok()?.saturating_add(1).min(size),
    })
}

/// RFC 6266, with an ASCII name for clients such as curl.
fn disposition(content: &Content, inline: bool) -> String {
    let ascii = content.name.replace(|c: char| !c.is_ascii_alphanumeric() && !" .-()".contains(c), "_");
    let kind = if inline { "inline" } else { "attachment" };
    format!("{kind}; filename=\"{ascii}\"; filename*=UTF-8''{}", utf8_percent_encode(&content.name, ESCAPED))
}
