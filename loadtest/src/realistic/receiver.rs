//! A local HTTP server that stands in for a webhook endpoint and a Web Push service, and counts their requests.

use std::collections::HashSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use anyhow::Result;
use bytes::Bytes;
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

const UNCOUNTED_PATH: &str = "/push/uncounted/";

#[derive(Default)]
struct Received {
    /// Delivery is at least once, so repeated ids count once.
    webhook_ids: HashSet<String>,
    pushes: u64,
}

pub struct Receiver {
    address: SocketAddr,
    received: Arc<Mutex<Received>>,
    /// Dropping it stops the server.
    _task: JoinSet<()>,
}

impl Receiver {
    pub async fn start() -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let received = Arc::default();
        let mut task = JoinSet::new();
        task.spawn(serve(listener, Arc::clone(&received)));
        Ok(Self { address, received, _task: task })
    }

    pub(crate) fn webhook_url(&self) -> String {
        format!("http://{}/webhook", self.address)
    }

    pub(crate) fn push_url(&self, user: &str) -> String {
        format!("http://{}/push/{user}", self.address)
    }

    /// Pushes to this address are accepted, but not counted.
    pub(crate) fn uncounted_push_url(&self, user: &str) -> String {
        format!("http://{}{UNCOUNTED_PATH}{user}", self.address)
    }

    /// Distinct events that arrived with a signature.
    pub fn webhooks(&self) -> u64 {
        self.received.lock().webhook_ids.len() as u64
    }

    /// Requests that arrived with an encrypted body and a VAPID token.
    pub fn pushes(&self) -> u64 {
        self.received.lock().pushes
    }
}

async fn serve(listener: TcpListener, received: Arc<Mutex<Received>>) {
    let mut connections = JoinSet::new();
    while let Ok((stream, _)) = listener.accept().await {
        let received = Arc::clone(&received);
        let service = service_fn(move |request| respond(request, Arc::clone(&received)));
        connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

async fn respond(request: Request<Incoming>, received: Arc<Mutex<Received>>) -> hyper::Result<Response<Empty<Bytes>>> {
    let (head, body) = request.into_parts();
    let has_body = !body.collect().await?.to_bytes().is_empty();
    let header = |name: &str| head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_webhook = head.uri.path() == "/webhook" && header("webhook-signature").starts_with("v1,");
    let is_push =
        head.uri.path().starts_with("/push/") && header("content-encoding") == "aes128gcm" && header("authorization").starts_with("vapid ");
    let mut response = Response::new(Empty::new());
    *response.status_mut() = if has_body && is_webhook {
        received.lock().webhook_ids.insert(header("webhook-id").to_owned());
        StatusCode::OK
    } else if has_body && is_push {
        received.lock().pushes += u64::from(!head.uri.path().starts_with(UNCOUNTED_PATH));
        StatusCode::CREATED
    } else {
        StatusCode::BAD_REQUEST
    };
    Ok(response)
}
