//! `/openapi.json`, `/asyncapi.json`, and their viewers at `/docs`.

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;

use super::{Http, pages};

const OPENAPI: &str = include_str!("../../../docs/api/openapi.json");
const ASYNCAPI: &str = include_str!("../../../docs/api/asyncapi.json");
const PAGE: &str = include_str!("../../../docs/api/index.html");
const SCRIPT: &str = include_str!("../../../docs/api/docs.js");
const STYLE: &str = include_str!("../../../docs/api/docs.css");
/// Swagger UI writes sanitised markup, so it cannot run under Trusted Types.
const VIEWER_POLICY: &str = "default-src 'self'; img-src 'self' data: blob:; style-src 'self' 'unsafe-inline'; object-src 'none'; \
    base-uri 'self'; form-action 'self'; frame-ancestors 'none'";

pub fn routes() -> Router<Http> {
    Router::new()
        .route("/openapi.json", get(|| text("application/json", OPENAPI)))
        .route("/asyncapi.json", get(|| text("application/json", ASYNCAPI)))
        .route("/docs", get(viewer))
        .route("/docs/docs.js", get(|| text("text/javascript; charset=utf-8", SCRIPT)))
        .route("/docs/docs.css", get(|| text("text/css; charset=utf-8", STYLE)))
}

/// Swagger UI comes with the web client. The built-in page is the fallback, and also covers the WebSocket protocol.
async fn viewer(http: State<Http>, mut request: Request) -> Response {
    if request.uri().query() != Some("reference") {
        *request.uri_mut() = Uri::from_static("/api-viewer/index.html");
        let mut response = pages::serve(http, request).await;
        if response.status() != StatusCode::NOT_FOUND {
            response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(VIEWER_POLICY));
            return response;
        }
    }
    text("text/html; charset=utf-8", PAGE).await
}

async fn text(kind: &'static str, text: &'static str) -> Response {
    ([(header::CONTENT_TYPE, HeaderValue::from_static(kind)), (header::CACHE_CONTROL, HeaderValue::from_static("no-cache"))], text)
        .into_response()
}
