//! The REST API and the web client's files, with one module per resource.
//!
//! Every request passes through `middleware`, and every error is a `Problem`. Handlers delegate decisions about rooms and users to `auth`
//! and the actors.

mod access;
mod ack;
mod admin;
mod assistant;
mod audience;
mod auth;
mod batch;
mod body;
mod calls;
mod channel_preview;
mod channels;
mod cookie;
mod cors;
mod devices;
mod directory;
mod docs;
mod documents;
mod e2ee;
mod files;
mod handler;
mod history;
mod identity;
mod inbox;
mod integration;
mod invite_accept;
mod invite_links;
mod invites;
mod json;
mod later;
mod limits;
mod member_search;
mod members;
mod messages;
mod middleware;
mod moderation;
mod notify;
mod ownership;
mod pages;
mod peer;
mod people_search;
mod previews;
mod privacy;
mod problem;
mod reactions;
mod reading;
mod request;
mod rights;
mod rooms;
mod search;
mod sections;
mod server;
mod service;
mod sharing;
mod tenants;
mod transfer;
mod users;
mod viewers;
mod work;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use actors::{Node, Submission, View};
use axum::Router;
use axum::http::{HeaderMap, HeaderValue, header};
use features::webhooks::Gate;
use hubbub_auth::{Auth, Identity};
use hubbub_edge::Origins;
use hubbub_edge::TrustedProxies;
use hubbub_telemetry::traces::root;
use hubbub_telemetry::traces::traceparent::response;
use metrics::{Gauge, gauge};
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::rest::DirectoryScope;
use schema::{ErrorCode, RoomId, UserId};
use store::code_of;
use tokio::sync::Semaphore;

pub use integration::ServerApi;
pub use peer::Peer;
pub use problem::Problem;
pub use service::Services;
pub use work::{Demand, Turn, WorkLimits};

use ack::Ack;
use handler::BoxedHandler;
use request::Key;

/// Admits one ordered request of a user, or returns the retry delay in milliseconds.
pub type Admit = Box<dyn Fn(UserId) -> Result<(), u32> + Send + Sync>;

pub struct Config {
    /// Allowed origins besides the node's own.
    pub origins: Vec<String>,
    /// The origins of the other nodes. The web client may connect to them, and their pages may use this API.
    pub nodes: Vec<String>,
    pub trusted_proxies: TrustedProxies,
    /// The built web client.
    pub web_dir: Option<PathBuf>,
    /// The lifetime of the refresh cookie.
    pub refresh_days: u32,
    /// Maximum requests in flight. Further requests get `busy`.
    pub requests_max: usize,
    /// Ordered requests per user and minute, as `admit` enforces them. Reported in the `RateLimit-Policy` header.
    pub events_per_minute: u32,
}

#[derive(Clone)]
pub struct Http(Arc<Inner>);

struct Inner {
    auth: Auth,
    node: Node,
    admit: Admit,
    rates: limits::Rates,
    work: OnceLock<WorkLimits>,
    config: Config,
    directory: DirectoryScope,
    origins: Origins,
    /// The default `Content-Security-Policy` of responses.
    policy: OnceLock<HeaderValue>,
    permits: Semaphore,
    /// The fraction of `permits` in use.
    used: Gauge,
    pages: pages::Pages,
    services: OnceLock<service::Enabled>,
}

impl Http {
    pub fn new(auth: Auth, node: Node, admit: Admit, config: Config) -> Self {
        Self::with_directory(auth, node, admit, config, DirectoryScope::All)
    }

    /// Like `new`, with a limit on which users a search can find.
    pub fn with_directory(auth: Auth, node: Node, admit: Admit, config: Config, directory: DirectoryScope) -> Self {
        let permits = Semaphore::new(config.requests_max.max(1));
        let used = gauge!("hubbub_queue_used_ratio", "queue" => "http");
        let pages = pages::Pages::new(config.web_dir.clone());
        // An invalid origin would disable the whole list, but the configuration check rules that out.
        let origins = Origins::new(config.origins.iter().chain(&config.nodes).cloned()).unwrap_or_default();
        let policy = OnceLock::new();
        let rates = limits::Rates::new(config.events_per_minute);
        Self(Arc::new(Inner {
            auth,
            node,
            admit,
            rates,
            work: OnceLock::new(),
            config,
            directory,
            origins,
            policy,
            permits,
            used,
            pages,
            services: OnceLock::new(),
        }))
    }

    /// Shares the users' limits with the node's socket reads. It has no effect after the first request.
    pub fn with_work_limits(self, work: WorkLimits) -> Self {
        let _ = self.0.work.set(work);
        self
    }

    /// Routes everything except the WebSocket. Requests must carry a `Peer` extension.
    pub fn router(&self) -> Router {
        macro_rules! mount {
            ($($method:ident $path:literal => $handler:path, $description:expr;)*) => {
                Router::<Http>::new()$(.route($path, axum::routing::$method(BoxedHandler::new(stringify!($method), $path, $handler))))*
            };
        }
        let api = docs::routes()
            .merge(schema::with_routes!(mount))
            .merge(schema::with_moderation_routes!(mount))
            .merge(schema::with_identity_routes!(mount))
            .merge(schema::with_integration_routes!(mount))
            .merge(schema::with_files_routes!(mount))
            .merge(schema::with_previews_routes!(mount))
            .merge(schema::with_sharing_routes!(mount))
            .merge(schema::with_search_routes!(mount))
            .merge(schema::with_assistant_routes!(mount))
            .merge(schema::with_documents_routes!(mount))
            .merge(schema::with_notify_routes!(mount))
            .merge(schema::with_later_routes!(mount))
            .merge(schema::with_calls_routes!(mount))
            .merge(schema::with_privacy_routes!(mount))
            .merge(schema::with_e2ee_routes!(mount))
            .merge(schema::with_transfer_routes!(mount))
            .merge(schema::with_inbox_routes!(mount))
            .merge(schema::with_audience_routes!(mount));
        let guarded = axum::middleware::from_fn_with_state(self.clone(), middleware::handle);
        let audited = axum::middleware::from_fn_with_state(self.clone(), moderation::audit::record);
        let limited = axum::middleware::from_fn_with_state(self.clone(), limits::enforce);
        let acting = axum::middleware::from_fn_with_state(self.clone(), integration::acting::authenticate);
        let api = api.layer(audited).layer(limited.clone()).layer(acting.clone());
        let routed: Router = api.fallback(pages::serve).layer(guarded.clone()).with_state(self.clone());
        // The batch route calls the others, so it is mounted outside them.
        let batch = schema::with_batch_routes!(mount).layer(axum::Extension(routed.clone()));
        let batch: Router = batch.layer(limited).layer(acting).layer(guarded).with_state(self.clone());
        // A router's own layers run after routing, too late to change the method or the path.
        batch.fallback_service(routed).layer(axum::middleware::map_request(files::tus::normalize))
    }

    /// Applies the same rule as the WebSocket handshake: `Origin` must be absent, the node's own, or one that the configuration covers.
    fn allows_origin(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        self.0.origins.allow(headers.get_all(header::ORIGIN).iter().map(HeaderValue::as_bytes), host)
    }

    /// Like `allows_origin`, but false for a page that only a wildcard allows.
    fn allows_origin_exactly(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        self.0.origins.allow_exactly(headers.get_all(header::ORIGIN).iter().map(HeaderValue::as_bytes), host)
    }

    /// Counts a request against the user's event budget. The router does this for routes of the class `Event`.
    fn admit(&self, user: UserId) -> Result<(), Problem> {
        (self.0.admit)(user).map_err(|ms| Problem::from(ErrorCode::RateLimited).after_ms(ms))
    }

    fn work(&self) -> &WorkLimits {
        self.0.work.get_or_init(|| WorkLimits::new(self.0.config.events_per_minute))
    }

    async fn permit(&self, user: UserId, room: RoomId, action: Action) -> Result<(), Problem> {
        Ok(self.0.node.permit(user, room, action).await?)
    }

    /// Reads a room without a permission check.
    async fn view(&self, room: RoomId) -> Result<View, ErrorCode> {
        self.0.node.reader().view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)
    }

    /// Submits a room command as the caller and waits until it commits. Errors: the room's refusal, `unavailable`.
    async fn commit(&self, who: Identity, room: RoomId, key: Key, after: Option<u64>, command: RoomCommand) -> Result<Ack, Problem> {
        self.submit(who.user, room, key, after, command).await
    }

    /// Like `commit`, on behalf of any user.
    async fn submit(&self, user: UserId, room: RoomId, key: Key, after: Option<u64>, command: RoomCommand) -> Result<Ack, Problem> {
        let header = key.header(&self.0.node, user, room, after, &command).await;
        if let Some(parent) = key.parent {
            self.0.node.set_trace_parent(user, &header, parent);
        }
        let (submission, result) = Submission::new(user, header, command);
        match self.enabled::<Arc<Gate>>().filter(|gate| gate.is_active()) {
            Some(gate) => gate.submit([submission]),
            None => self.0.node.submit([submission]),
        }
        let committed = result.await?;
        Ok(Ack { trace: key.parent.map(|parent| response(parent, root(committed.cmid))), committed })
    }
}
