//! The middleware around every route. It assigns a request id, checks the origin and limits the requests in flight, per user and per node.
//! It then adds security headers, renders errors as problem documents, logs the request and records its latency.

use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use axum::extract::{MatchedPath, Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use futures_util::FutureExt;
use hubbub_telemetry::logs::{LogContext, RequestId};
use metrics::{Histogram, histogram};
use parking_lot::RwLock;
use schema::ErrorCode;

use super::body::SharedBody;
use super::{Http, Peer, Problem, Turn, cors, limits};

/// Only an unhealthy node takes this long. Its clients then retry.
const DEADLINE: Duration = Duration::from_secs(30);

/// Allows only this installation's scripts, styles and connections, and no framing. Script URLs must come from the client's single Trusted
/// Types policy (`web/app/src/model/trusted.ts`); no policy creates markup. End-to-end encryption needs WebAssembly.
const POLICY: &str = "default-src 'self'; connect-src 'self'{nodes}; img-src 'self' data: blob:{nodes}; \
    media-src 'self' blob:{nodes}; script-src 'self' 'wasm-unsafe-eval'; \
    style-src 'self' 'unsafe-inline'; worker-src 'self' blob:; object-src 'none'; base-uri 'self'; form-action 'self'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types hubbub";

/// Returns the policy with `nodes` allowed for requests and WebSockets.
pub fn policy(nodes: &[String]) -> HeaderValue {
    let sources: String = nodes.iter().map(|node| format!(" {node} {}", node.replacen("http", "ws", 1))).collect();
    let own = || HeaderValue::from_str(&POLICY.replace("{nodes}", ""));
    HeaderValue::from_str(&POLICY.replace("{nodes}", &sources)).or_else(|_| own()).expect("the policy is a header")
}

/// The other nodes and the media server.
fn other_origins(http: &Http) -> Vec<String> {
    let calls = http.enabled::<std::sync::Arc<features::calls::Calls>>();
    http.0.config.nodes.iter().cloned().chain(calls.map(|calls| calls.media_origins()).unwrap_or_default()).collect()
}

pub async fn handle(State(http): State<Http>, request: Request, next: Next) -> Response {
    let id = RequestId::of(request.headers());
    let route = match request.extensions().get::<MatchedPath>() {
        Some(path) => path.as_str().to_owned(),
        None if is_api(&request) => "none".to_owned(),
        None => "page".to_owned(),
    };
    let log_context = LogContext::Request { id: id.clone(), method: request.method().clone(), route: route.clone() };
    log_context.scope(respond(http, request, next, id, route)).await
}

fn is_api(request: &Request) -> bool {
    request.uri().path().starts_with("/v1/")
}

async fn respond(http: Http, request: Request, next: Next, id: RequestId, route: String) -> Response {
    let start = Instant::now();
    let is_api = is_api(&request);
    let (parts, body) = request.into_parts();
    let peer = Peer::of(&parts, &http);
    let method = parts.method.clone();
    let allowed_origin = check_origin(&http, &parts.headers);
    let body = SharedBody::new(body, parts.headers.contains_key(header::EXPECT));
    let response = match &allowed_origin {
        Err(()) => Problem::new(ErrorCode::Forbidden, "origin not allowed; add it to `edge.origins`").into_response(),
        Ok(Some(_)) if cors::is_preflight(&parts) => cors::preflight(&parts.headers),
        Ok(_) => run(&http, Request::from_parts(parts, body.handle()), next).await,
    };
    body.drain().await;
    let mut response = render_errors(response, is_api, &id);
    let status = response.status();
    add_headers(response.headers_mut(), peer, is_api, &id);
    response
        .headers_mut()
        .entry(header::CONTENT_SECURITY_POLICY)
        .or_insert_with(|| http.0.policy.get_or_init(|| policy(&other_origins(&http))).clone());
    if let Ok(Some(origin)) = &allowed_origin {
        cors::allow(response.headers_mut(), origin);
    }
    // Also without an `Origin`: a browser would otherwise answer a script's request from the copy that it cached for an <img>.
    if is_api || matches!(allowed_origin, Ok(Some(_))) {
        response.headers_mut().append(header::VARY, HeaderValue::from_static("Origin"));
    }
    super::files::add_headers(&route, response.headers_mut());
    if is_api {
        let policy = HeaderValue::from_str(&format!("\"user\";q={};w=60", http.0.config.events_per_minute));
        response.headers_mut().extend(policy.map(|policy| (HeaderName::from_static("ratelimit-policy"), policy)));
    }
    record_latency(&method, route, status, start.elapsed());
    if status.is_server_error() {
        tracing::warn!(status = status.as_u16(), "request failed");
    } else {
        tracing::debug!(status = status.as_u16(), micros = start.elapsed().as_micros() as u64, "request completed");
    }
    response
}

async fn run(http: &Http, request: Request, next: Next) -> Response {
    // A queued request holds none of the node's permits.
    let demand = limits::demand_of(http, &request);
    let turn = match demand {
        Some((user, demand)) => http.work().admit(user, demand).await,
        None => Ok(Turn::unmetered()),
    };
    let turn = match turn {
        Ok(turn) => turn,
        Err(delay_ms) => return Problem::from(ErrorCode::RateLimited).after_ms(delay_ms).into_response(),
    };
    let Ok(_permit) = http.0.permits.try_acquire() else {
        return Problem::new(ErrorCode::Busy, "too many requests in flight; retry later").into_response();
    };
    http.0.used.set(1.0 - http.0.permits.available_permits() as f64 / http.0.config.requests_max.max(1) as f64);
    let deadline = super::files::deadline(&request).unwrap_or(DEADLINE);
    let handler = pin!(next.run(request));
    let work = AssertUnwindSafe(turn.run(handler)).catch_unwind();
    match tokio::time::timeout(deadline, work).await {
        Ok(Ok(response)) => response,
        Ok(Err(_)) => {
            tracing::error!("request handler panicked");
            Problem::from(ErrorCode::Internal).into_response()
        }
        Err(_) => Problem::from(ErrorCode::Unavailable).into_response(),
    }
}

/// Returns the request's `Origin`, or `Err` if it is not allowed. For bearer tokens, which browsers never attach automatically, this is
/// defence in depth. The refresh cookie and local sign-up have a stricter check, which ignores wildcards.
fn check_origin(http: &Http, headers: &HeaderMap) -> Result<Option<HeaderValue>, ()> {
    if http.allows_origin(headers) { Ok(headers.get(header::ORIGIN).cloned()) } else { Err(()) }
}

/// Renders handler errors and the router's own errors as problem documents.
fn render_errors(mut response: Response, is_api: bool, id: &RequestId) -> Response {
    let status = response.status();
    if let Some(problem) = response.extensions_mut().remove::<Problem>() {
        let mut rendered = problem.write(status, id);
        for name in [header::CONTENT_TYPE, header::CONTENT_LENGTH] {
            response.headers_mut().remove(name);
        }
        rendered.headers_mut().extend(std::mem::take(response.headers_mut()));
        return rendered;
    }
    let is_bare = is_api && status.is_client_error() && !response.headers().contains_key(header::CONTENT_TYPE);
    match status {
        StatusCode::METHOD_NOT_ALLOWED if is_bare => {
            let allow = response.headers_mut().remove(header::ALLOW);
            let problem = Problem::new(ErrorCode::BadRequest, "method not allowed for this path");
            let mut response = problem.write(status, id);
            response.headers_mut().extend(allow.map(|allow| (header::ALLOW, allow)));
            response
        }
        _ if is_bare => Problem::from(ErrorCode::BadRequest).write(status, id),
        _ => response,
    }
}

fn add_headers(headers: &mut HeaderMap, peer: Peer, is_api: bool, id: &RequestId) {
    let mut set = |name: HeaderName, value: &'static str| {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    };
    set(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
    set(header::X_FRAME_OPTIONS, "DENY");
    set(header::REFERRER_POLICY, "no-referrer");
    set(HeaderName::from_static("cross-origin-opener-policy"), "same-origin");
    set(HeaderName::from_static("cross-origin-resource-policy"), "same-origin");
    set(HeaderName::from_static("permissions-policy"), "geolocation=(), payment=(), usb=()");
    if peer.tls {
        set(header::STRICT_TRANSPORT_SECURITY, "max-age=31536000");
    }
    if is_api {
        // Some CDNs store every response that is not `private`.
        set(header::CACHE_CONTROL, "private, no-store");
    }
    id.add_to_response(headers);
}

/// Records the latency by route, method and status class. The handles are cached to avoid look-ups by name; the routes bound their number.
fn record_latency(method: &Method, route: String, status: StatusCode, elapsed: Duration) {
    type Handles = HashMap<(&'static str, String), [Histogram; 3]>;
    static SECONDS: LazyLock<RwLock<Handles>> = LazyLock::new(RwLock::default);
    let class = match status.as_u16() {
        ..400 => 0,
        400..500 => 1,
        _ => 2,
    };
    // Unknown methods share one label, because a client can invent them.
    let method = ["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"].into_iter().find(|known| method == known).unwrap_or("other");
    let key = (method, route);
    if let Some(histograms) = SECONDS.read().get(&key) {
        return histograms[class].record(elapsed);
    }
    let histogram_for = |outcome| {
        histogram!(
            description: "HTTP request latency. The outcome `failed` means a server error.",
            "hubbub_http_request_seconds", "method" => method, "route" => key.1.clone(), "outcome" => outcome
        )
    };
    let histograms = ["ok", "refused", "failed"].map(histogram_for);
    histograms[class].record(elapsed);
    SECONDS.write().insert(key, histograms);
}
