//! The admin port's web page, which shows node status and message traces, and the endpoints behind it.

use std::sync::{Arc, OnceLock};

use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use hubbub_telemetry::traces::journey;

use super::Observer;
use crate::command::parse_trace_query;

/// Set once the node is serving.
pub type ObserverCell = Arc<OnceLock<Observer>>;

const PAGE: &str = include_str!("console.html");
/// The page's script is inline. The page loads nothing external and cannot be framed.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; connect-src 'self'; frame-ancestors 'none'; \
base-uri 'none'; form-action 'none'";

pub fn router(observer: ObserverCell) -> Router {
    Router::new()
        .route("/", get(page))
        .route("/top", get(top))
        .route("/traces", get(traces))
        .route("/traces/{*message}", get(trace))
        .with_state(observer)
}

async fn page() -> Response {
    let mut page = axum::response::Html(PAGE).into_response();
    page.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    page
}

fn require_observer(cell: &ObserverCell) -> Result<&Observer, (StatusCode, &'static str)> {
    cell.get().ok_or((StatusCode::SERVICE_UNAVAILABLE, "the node is not ready yet; see /readyz\n"))
}

async fn top(State(cell): State<ObserverCell>) -> Response {
    match require_observer(&cell) {
        Ok(observer) => Json(observer.board().await).into_response(),
        Err(not_ready) => not_ready.into_response(),
    }
}

async fn traces(State(cell): State<ObserverCell>) -> Response {
    match require_observer(&cell) {
        Ok(observer) => {
            let traces = observer.node().traces().await;
            Json(traces.iter().map(|it| (journey::message_ref(it), journey::as_line(it))).collect::<Vec<_>>()).into_response()
        }
        Err(not_ready) => not_ready.into_response(),
    }
}

async fn trace(State(cell): State<ObserverCell>, Path(message): Path<String>) -> Response {
    let observer = match require_observer(&cell) {
        Ok(observer) => observer,
        Err(not_ready) => return not_ready.into_response(),
    };
    let message = match parse_trace_query(&message) {
        Ok(message) => message,
        Err(reason) => return (StatusCode::BAD_REQUEST, format!("{reason}\n")).into_response(),
    };
    match observer.node().trace(message).await {
        Some(found) => journey::as_text(&found).into_response(),
        None => (StatusCode::NOT_FOUND, format!("{}\n", journey::NOT_TRACED)).into_response(),
    }
}
