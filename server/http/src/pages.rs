//! Serves the web client from the binary or from `node.web_dir`. Files with a hash in their name are cached forever and
//! all others are revalidated. A path without a file extension is a client-side route and gets `index.html`.

mod embedded;
mod index;
#[cfg(test)]
mod tests;

use std::path::{Component, Path, PathBuf};

use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use schema::ErrorCode;
use tower_http::services::fs::{Backend, ServeDir, TokioBackend};

use super::{Http, Problem};
use embedded::Embedded;

const INDEX: &str = "index.html";
/// The directory of the bundler's hashed files.
const HASHED: &str = "assets";
const NO_CLIENT: &str = "no web client is available: build it with `npm --prefix web ci && npm --prefix web run build` \
    and set node.web_dir to web/app/dist, or use a release build, which embeds it";

pub(crate) enum Pages {
    Embedded(Embedded),
    Directory(PathBuf),
}

impl Pages {
    pub fn new(directory: Option<PathBuf>) -> Self {
        Self::select(directory, embedded::CLIENT)
    }

    fn select(directory: Option<PathBuf>, embedded: Embedded) -> Self {
        let has_embedded = !embedded.0.is_empty();
        match directory {
            // Configuration files from older packages name a directory that no longer holds the client.
            Some(directory) if has_embedded && !directory.join(INDEX).exists() => {
                tracing::warn!(directory = %directory.display(), "node.web_dir has no index.html; serving the embedded web client");
                Self::Embedded(embedded)
            }
            Some(directory) => Self::Directory(directory),
            None if cfg!(debug_assertions) && !has_embedded => {
                Self::Directory(concat!(env!("CARGO_MANIFEST_DIR"), "/../../web/app/dist").into())
            }
            None => Self::Embedded(embedded),
        }
    }

    async fn respond(&self, request: Request) -> Response {
        let missing = || Problem::new(ErrorCode::NotFound, "no such route or file").into_response();
        let path = request.uri().path();
        if path.starts_with("/v1/") || !matches!(*request.method(), Method::GET | Method::HEAD) {
            return missing();
        }
        let Some(path) = safe_relative_path(path) else { return missing() };
        let headers = request.headers().clone();
        if path == Path::new(INDEX) {
            return self.index(&headers).await;
        }
        let file = match self {
            Self::Embedded(embedded) => serve_file(Path::new(""), *embedded, request).await,
            Self::Directory(directory) => serve_file(directory, TokioBackend, request).await,
        };
        match file {
            Some(response) => with_file_headers(response, path.starts_with(HASHED)),
            None if path.extension().is_none() => self.index(&headers).await,
            None => missing(),
        }
    }

    async fn index(&self, request: &HeaderMap) -> Response {
        let response = match self {
            Self::Embedded(embedded) => embedded.find(Path::new(INDEX)).map(|asset| index::respond(asset.bytes, request)),
            Self::Directory(directory) => tokio::fs::read(directory.join(INDEX)).await.map(|page| index::respond(&page, request)),
        };
        response.unwrap_or_else(|_| Problem::new(ErrorCode::NotFound, NO_CLIENT).into_response())
    }
}

pub async fn serve(State(http): State<Http>, request: Request) -> Response {
    http.0.pages.respond(request).await
}

async fn serve_file(root: &Path, backend: impl Backend, request: Request) -> Option<Response> {
    let mut files = ServeDir::with_backend(root, backend).append_index_html_on_directories(false).precompressed_br().precompressed_gzip();
    let response = files.try_call(request).await.ok()?;
    (response.status() != StatusCode::NOT_FOUND).then(|| response.into_response())
}

fn with_file_headers(mut response: Response, is_hashed: bool) -> Response {
    let is_immutable = is_hashed && !response.status().is_client_error();
    let caching = if is_immutable { "public, max-age=31536000, immutable" } else { "no-cache" };
    let headers = response.headers_mut();
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(caching));
    let text_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).filter(|value| value.starts_with("text/"));
    if let Some(Ok(value)) = text_type.map(|value| HeaderValue::try_from(format!("{value}; charset=utf-8"))) {
        headers.insert(header::CONTENT_TYPE, value);
    }
    response
}

/// Returns the relative file path, or `None` if it could escape the directory or name a hidden file.
fn safe_relative_path(path: &str) -> Option<PathBuf> {
    let decoded = percent_decode(path.strip_prefix('/')?)?;
    let relative = PathBuf::from(decoded);
    let is_safe = relative.components().all(|component| match component {
        Component::Normal(name) => name.to_str().is_some_and(|name| !name.starts_with('.') && !name.contains(['\\', '\0'])),
        _ => false,
    });
    is_safe.then_some(relative)
}

fn percent_decode(text: &str) -> Option<String> {
    let bytes = text.as_bytes();
    let mut decoded = Vec::with_capacity(text.len());
    let mut at = 0;
    while at < bytes.len() {
        if bytes[at] == b'%' {
            let digits = text.get(at + 1..at + 3)?;
            decoded.push(u8::from_str_radix(digits, 16).ok()?);
            at += 3;
        } else {
            decoded.push(bytes[at]);
            at += 1;
        }
    }
    String::from_utf8(decoded).ok()
}
