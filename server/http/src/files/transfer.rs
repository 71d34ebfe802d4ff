//! How file transfers differ from JSON requests: streamed bodies, a longer deadline and extra headers.

use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::{FromRequest, MatchedPath, Request};
use axum::http::{HeaderMap, HeaderValue, Method, header};
use features::files::ByteStream;
use futures_util::{StreamExt, TryStreamExt};
use schema::ErrorCode;

use crate::{Http, Problem};

/// An upload also ends when its client sends nothing for 30 s.
const UPLOAD_DEADLINE: Duration = Duration::from_secs(6 * 3600);
const UPLOAD_ROUTES: &[&str] = &[
    "/v1/admin/imports",
    "/v1/uploads",
    "/v1/uploads/{file}",
    "/v1/rooms/{room}/files",
    "/v1/rooms/{room}/picture",
    "/v1/server/rooms/{room}/picture",
    "/v1/server/rooms/{room}/users/{user}/files",
    "/v1/me/picture",
    "/v1/workspaces/{room}/emoji",
];

/// `None` if the request is not an upload.
pub fn deadline(request: &Request) -> Option<Duration> {
    let route = request.extensions().get::<MatchedPath>()?.as_str();
    let has_body = [Method::POST, Method::PUT, Method::PATCH].contains(request.method());
    (has_body && UPLOAD_ROUTES.contains(&route)).then_some(UPLOAD_DEADLINE)
}

/// Adds the headers that the errors of these routes need too.
pub(crate) fn add_headers(route: &str, headers: &mut HeaderMap) {
    if route.starts_with("/v1/uploads") {
        headers.insert("tus-resumable", HeaderValue::from_static("1.0.0"));
        headers.insert("tus-version", HeaderValue::from_static("1.0.0"));
    } else if route.ends_with("/{file}/{variant}") {
        // The URL authorises the download, so any page may embed it.
        headers.insert("cross-origin-resource-policy", HeaderValue::from_static("cross-origin"));
        headers.entry(header::VARY).or_insert(HeaderValue::from_static("Origin"));
    }
}

/// A request body that is one whole file.
pub struct FileBody {
    pub declared_type: String,
    pub length: u64,
    pub content: ByteStream,
}

impl FromRequest<Http> for FileBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &Http) -> Result<Self, Problem> {
        let declared_type = text(request.headers(), "content-type").unwrap_or_default().to_ascii_lowercase();
        if declared_type.starts_with("multipart/form-data") {
            let detail = "multipart forms are not supported; send the file itself as the request body, as `curl --data-binary @file` does";
            return Err(Problem::new(ErrorCode::BadRequest, detail));
        }
        let length = HttpBody::size_hint(request.body()).exact();
        let length = length.ok_or_else(|| Problem::new(ErrorCode::BadRequest, "Content-Length is required"))?;
        Ok(Self { declared_type, length, content: stream(request.into_body()) })
    }
}

pub fn stream(body: Body) -> ByteStream {
    body.into_data_stream().map_err(std::io::Error::other).boxed()
}

pub fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}
