//! The admin port: probes, metrics, version and log level. It is plain, unauthenticated HTTP, so it must use a private address.

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, put};
use hubbub_telemetry::health::{Health, Report};
use hubbub_telemetry::logs;
use metrics_exporter_prometheus::PrometheusHandle;
use serde::{Deserialize, Serialize};

use crate::observe::{self, ObserverCell};

use hubbub_telemetry::{VERSION, metrics};

#[derive(Clone)]
pub struct Port {
    pub health: Health,
    pub metrics: PrometheusHandle,
    /// `None` in a store process.
    pub observer: Option<ObserverCell>,
}

/// Body of `GET` and `PUT /log`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LogLevel {
    pub level: String,
}

pub fn router(port: Port) -> Router {
    let console = port.observer.clone().map_or_else(Router::new, observe::router);
    Router::new()
        .route("/livez", get(|State(port): State<Port>| async move { probe(port.health.live()) }))
        .route("/readyz", get(|State(port): State<Port>| async move { probe(port.health.ready()) }))
        .route("/startupz", get(|State(port): State<Port>| async move { probe(port.health.started()) }))
        .route("/metrics", get(metrics))
        .route("/version", get(version))
        .route("/log", put(set_level).get(level))
        .with_state(port)
        .merge(console)
}

fn probe(report: Report) -> Response {
    let status = if report.ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    (status, [(header::CACHE_CONTROL, "no-store")], axum::Json(report)).into_response()
}

async fn metrics(State(port): State<Port>) -> impl IntoResponse {
    port.health.measure();
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], metrics::page(&port.metrics))
}

async fn version() -> impl IntoResponse {
    axum::Json(serde_json::json!({ "name": "hubbub", "version": VERSION, "level": schema::limits::LEVEL }))
}

async fn level() -> impl IntoResponse {
    axum::Json(LogLevel { level: logs::level().unwrap_or_default() })
}

async fn set_level(body: axum::Json<LogLevel>) -> Response {
    match logs::set_level(&body.level) {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, format!("{error}\n")).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt;
    use tower::ServiceExt;

    fn port() -> Port {
        Port { health: Health::default(), metrics: metrics::install().unwrap(), observer: None }
    }

    async fn get_path(port: &Port, path: &str) -> (StatusCode, String) {
        let request = axum::http::Request::get(path).body(axum::body::Body::empty()).unwrap();
        let response = router(port.clone()).oneshot(request).await.unwrap();
        let status = response.status();
        let body = response.into_body().collect().await.unwrap().to_bytes();
        (status, String::from_utf8(body.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn probes_reflect_node_health() {
        let port = port();
        assert_eq!(get_path(&port, "/startupz").await.0, StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(get_path(&port, "/livez").await.0, StatusCode::OK);
        port.health.serving();
        assert_eq!(get_path(&port, "/readyz").await, (StatusCode::OK, "{\"ok\":true,\"phase\":\"serving\"}".into()));
        port.health.draining();
        assert_eq!(get_path(&port, "/readyz").await.0, StatusCode::SERVICE_UNAVAILABLE);
    }

    #[tokio::test]
    async fn cpu_time_is_not_rounded_to_seconds() {
        let before = hubbub_telemetry::cpu::process_time().as_secs_f64();
        let (_, page) = get_path(&port(), "/metrics").await;
        let value = page.lines().find_map(|line| line.strip_prefix("process_cpu_seconds_total ")).unwrap();
        assert!((before..=hubbub_telemetry::cpu::process_time().as_secs_f64()).contains(&value.parse::<f64>().unwrap()), "{value}");
    }

    #[tokio::test]
    async fn passing_check_does_not_hide_a_failing_one_of_the_same_name() {
        let port = port();
        port.health.ready_while("shared", || Err("removed".into()));
        port.health.note_while("shared", || Ok(()));
        let (_, page) = get_path(&port, "/metrics").await;
        assert!(page.contains("hubbub_health_failing{check=\"shared\"} 1"), "{page}");
    }

    #[tokio::test]
    async fn histograms_are_rendered_with_buckets() {
        let port = port();
        ::metrics::histogram!("hubbub_test_wait_seconds").record(0.002);
        let (status, page) = get_path(&port, "/metrics").await;
        assert_eq!(status, StatusCode::OK);
        assert!(page.contains("hubbub_test_wait_seconds_bucket{le=\"0.0025\"} 1"), "{page}");
    }
}
