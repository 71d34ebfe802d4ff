//! Serves `/metrics` for Prometheus during a run (`--metrics ADDRESS`). It exposes nothing else.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::CONTENT_TYPE;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use jiff::Timestamp;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use super::exposition::Exposition;
use crate::run::RunEvent;

/// Further connections wait until one closes.
const CONNECTIONS_MAX: usize = 16;
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Endpoint {
    exposition: Arc<Mutex<Exposition>>,
    task: JoinHandle<()>,
}

impl Endpoint {
    pub async fn open(address: SocketAddr, scenario: &str) -> Result<Self> {
        let listener =
            TcpListener::bind(address).await.with_context(|| format!("cannot serve metrics at {address}: choose another --metrics"))?;
        let exposition = Arc::new(Mutex::new(Exposition::new(scenario, Timestamp::now())));
        let task = tokio::spawn(serve(listener, Arc::clone(&exposition)));
        Ok(Self { exposition, task })
    }

    pub fn on_event(&self, event: &RunEvent) {
        if let Ok(mut exposition) = self.exposition.lock() {
            exposition.on_event(event, Timestamp::now());
        }
    }
}

impl Drop for Endpoint {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn serve(listener: TcpListener, exposition: Arc<Mutex<Exposition>>) {
    let permits = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    while let Ok(permit) = Arc::clone(&permits).acquire_owned().await {
        let Ok((stream, _)) = listener.accept().await else { continue };
        let exposition = Arc::clone(&exposition);
        tokio::spawn(async move {
            let service = service_fn(|request| std::future::ready(Ok::<_, Infallible>(respond(&request, &exposition))));
            let mut http = hyper::server::conn::http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
            // A client that disconnects early is not an error.
            http.serve_connection(TokioIo::new(stream), service).await.ok();
            drop(permit);
        });
    }
}

fn respond(request: &Request<Incoming>, exposition: &Mutex<Exposition>) -> Response<Full<Bytes>> {
    if request.uri().path() != "/metrics" {
        let mut response = Response::new(Full::from("metrics are served at /metrics\n"));
        *response.status_mut() = StatusCode::NOT_FOUND;
        return response;
    }
    let text = exposition.lock().map(|exposition| exposition.to_string()).unwrap_or_default();
    let mut response = Response::new(Full::from(text));
    let content_type = hyper::header::HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    response
}
