//! The HTTP fallback's routes. They bypass the router, whose deadline and latency metrics do not suit requests that wait.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody, to_bytes};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use hubbub_telemetry::logs::RequestId;
use hyper::body::Incoming;
use hyper::header::{
    ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS, CACHE_CONTROL, CONNECTION, CONTENT_TYPE, HOST, HeaderValue, ORIGIN, VARY,
    X_CONTENT_TYPE_OPTIONS,
};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use schema::ErrorCode;
use schema::peer::{FallbackRequest, FallbackResponse};
use schema::wire::Format;
use tokio::sync::OwnedSemaphorePermit;

use super::Listener;
use super::admission::{Admission, NODE_FULL, Refusal};
use super::http_connection::HttpConnection;
use crate::addresses::AddressPermit;
use crate::fallback::events::open_event;
use crate::fallback::{Fallback, Opened, Stream};
use crate::handshake::{bearer, parameter, read_query};
use crate::refuse::problem;
use crate::workers::NewConnection;

const STREAM_PATH: &str = "/v1/stream";
const BODY_BYTES_MAX: usize = 256 * 1024;
/// For a `hello` that resumes many rooms. With its envelope it fits in one frame between nodes.
const LARGE_BODY_BYTES_MAX: usize = 1_000_000;

const NO_STREAM: Refusal = (ErrorCode::NotFound, Some("the stream has ended, or its ID or secret is wrong; open a new one"));
const BUSY: Refusal = (ErrorCode::Busy, Some("the node cannot take this request yet; repeat it"));

/// Closes the stream when its streaming response ends or is aborted.
struct CloseOnDrop {
    stream: Arc<Stream>,
    _waiting: OwnedSemaphorePermit,
}

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.stream.close();
    }
}

impl Listener {
    /// Returns the fallback if it serves this request. The router answers preflights, and says 404 while the fallback is off.
    pub(super) fn fallback_for(&self, request: &Request<Incoming>) -> Option<&Arc<Fallback>> {
        let rest = request.uri().path().strip_prefix(STREAM_PATH)?;
        let is_match = (rest.is_empty() || rest.starts_with('/')) && request.method() != Method::OPTIONS;
        self.fallback.get().filter(|_| is_match)
    }

    pub(super) async fn handle_fallback(
        &self,
        fallback: &Arc<Fallback>,
        request: Request<Incoming>,
        connection: &Arc<HttpConnection>,
    ) -> Response<Body> {
        let (parts, body) = request.into_parts();
        let id = RequestId::of(&parts.headers);
        let host = parts.headers.get(HOST).and_then(|host| host.to_str().ok());
        let is_allowed = self.origins.allow(parts.headers.get_all(ORIGIN).iter().map(HeaderValue::as_bytes), host);
        let result = match parts.uri.path()[STREAM_PATH.len()..].strip_prefix('/') {
            _ if !is_allowed => {
                self.metrics.refused_origin.increment(1);
                Err((ErrorCode::Forbidden, Some("origin is not allowed; add it to `edge.origins`")))
            }
            None => self.open_stream(fallback, &parts, connection, &id),
            Some(stream) => self.use_stream(fallback, stream, &parts, body).await,
        };
        let mut response = result.unwrap_or_else(|(code, detail)| {
            tracing::debug!(request = %id, status = code.http_status(), "fallback request rejected");
            problem(code, detail, &id)
        });
        let headers = response.headers_mut();
        id.add_to_response(headers);
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("private, no-store, no-transform"));
        headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(VARY, HeaderValue::from_static("Origin"));
        if let Some(origin) = parts.headers.get(ORIGIN).filter(|_| is_allowed) {
            headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("retry-after, x-request-id"));
        }
        response
    }

    fn open_stream(
        &self,
        fallback: &Arc<Fallback>,
        request: &Parts,
        connection: &Arc<HttpConnection>,
        request_id: &RequestId,
    ) -> Result<Response<Body>, Refusal> {
        let query = request.uri.query();
        let Some((level, recent)) = read_query(query).filter(|_| request.method == Method::GET) else {
            self.metrics.refused_request.increment(1);
            return Err((ErrorCode::BadRequest, Some("open a stream with GET and a numeric `level`, as in /v1/stream?level=6")));
        };
        let is_polled = parameter(query, "poll=") == Some("1");
        let Admission { address, permits, counted } = self.admit_client(connection.direct_peer(), &request.headers)?;
        let reserved = fallback.reserve().zip(fallback.reserve_waiting_response());
        let opened = reserved.map(|(permit, waiting)| (fallback.open(permit, is_polled), waiting));
        let Some((Ok(Opened { id, secret, stream, socket, task }), waiting)) = opened else {
            self.metrics.refused_full.increment(1);
            return Err(NODE_FULL);
        };
        drop(counted);
        let request = request_id.clone();
        self.workers.assign(NewConnection {
            socket,
            tls: None,
            format: Format::Json,
            level,
            recent,
            address,
            buffered: Bytes::new(),
            request,
        });
        permits.into_iter().for_each(AddressPermit::forget);
        let open = open_event(&id, &secret);
        if is_polled {
            return Ok(events_response(Body::from(open)));
        }
        // The address now has a WebSocket's permit for this connection.
        connection.release_http_permit();
        let connection = Arc::downgrade(connection);
        let linger = Duration::from_millis(self.workers.limits().linger_ms.into());
        // hyper would wait forever for a client that has stopped reading.
        tokio::spawn(async move {
            drop(task.await);
            tokio::time::sleep(linger).await;
            if let Some(connection) = connection.upgrade() {
                connection.aborted.notify_one();
            }
        });
        let chunks = stream::unfold(CloseOnDrop { stream, _waiting: waiting }, |guard| async move {
            let chunk = guard.stream.next_chunk().await?;
            Some((chunk, guard))
        });
        let mut response = events_response(Body::from_stream(stream::iter([open]).chain(chunks).map(Ok::<_, Infallible>)));
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        // Turns off nginx's response buffering.
        response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
        Ok(response)
    }

    async fn use_stream(&self, fallback: &Fallback, id: &str, request: &Parts, body: Incoming) -> Result<Response<Body>, Refusal> {
        let node = bearer(&request.headers).and_then(|secret| fallback.authenticate(id, secret)).ok_or(NO_STREAM)?;
        let seq = request.headers.get("hubbub-seq").and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
        let seq = seq.ok_or((ErrorCode::BadRequest, Some("number this request in the header `Hubbub-Seq`, starting from 0")));
        let response = match request.method {
            Method::POST => {
                let seq = seq?;
                let is_large = body.size_hint().lower() > BODY_BYTES_MAX as u64;
                let _permit = is_large.then(|| fallback.large_bodies.try_acquire()).transpose().map_err(|_| BUSY)?;
                let lines = self.read_lines(body, if is_large { LARGE_BODY_BYTES_MAX } else { BODY_BYTES_MAX }).await?;
                fallback.request(node, id, FallbackRequest::Send { seq, lines }).await
            }
            // For a browser tab that must not hold one of the browser's few connections.
            Method::GET if parameter(request.uri.query(), "wait=") == Some("0") => {
                fallback.request(node, id, FallbackRequest::Poll { seq: seq? }).await
            }
            Method::GET => {
                let seq = seq?;
                let _waiting = fallback.reserve_waiting_response().ok_or(BUSY)?;
                let waited = tokio::select! {
                    waited = fallback.request(node, id, FallbackRequest::Wait { seq }) => waited,
                    // A stopping node waits for its requests, and the drain does not end the polls of other nodes' streams.
                    () = self.until_closed() => Some(FallbackResponse::Done {}),
                };
                match waited {
                    Some(FallbackResponse::Done {}) => fallback.request(node, id, FallbackRequest::Poll { seq }).await,
                    refused => refused,
                }
            }
            Method::DELETE => fallback.request(node, id, FallbackRequest::Close {}).await,
            _ => return Err((ErrorCode::BadRequest, Some("use POST to send, GET to poll or DELETE to close"))),
        };
        to_http(response)
    }

    async fn read_lines(&self, body: Incoming, bytes_max: usize) -> Result<Bytes, Refusal> {
        let timeout = Duration::from_millis(self.workers.limits().message_ms.into());
        match tokio::time::timeout(timeout, to_bytes(Body::new(body), bytes_max)).await {
            Ok(Ok(lines)) if lines.ends_with(b"\n") => Ok(lines),
            Ok(Ok(_)) => Err((ErrorCode::BadRequest, Some("end each frame with a newline"))),
            Ok(Err(_)) => Err((ErrorCode::TooLong, Some("the body is too large or incomplete; send fewer frames at once"))),
            Err(_) => Err((ErrorCode::BadRequest, Some("the body did not arrive in time; send fewer frames at once"))),
        }
    }
}

fn to_http(response: Option<FallbackResponse>) -> Result<Response<Body>, Refusal> {
    match response {
        Some(FallbackResponse::Done {}) => {
            let mut response = Response::new(Body::empty());
            *response.status_mut() = StatusCode::NO_CONTENT;
            Ok(response)
        }
        Some(FallbackResponse::Piece { text }) => Ok(events_response(Body::from(text))),
        Some(FallbackResponse::Busy {}) => Err(BUSY),
        Some(FallbackResponse::OutOfSequence {}) => {
            Err((ErrorCode::IdConflict, Some("`Hubbub-Seq` is out of sequence, or the stream was opened without `poll=1`; open a new one")))
        }
        Some(FallbackResponse::Gone {}) => Err(NO_STREAM),
        None => Err((ErrorCode::Unavailable, Some("the node that holds the stream did not answer; repeat the request or open a new one"))),
    }
}

fn events_response(body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    response
}
