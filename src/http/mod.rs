//! The REST API and what else a browser asks of a node: one file a resource, one way in (`guard`) and one way out of
//! trouble (`problem`). Decides nothing about rooms or people: it asks `auth` and the actors.

mod admin;
mod assistant;
mod auth;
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
mod done;
mod e2ee;
mod files;
mod guard;
mod history;
mod identity;
mod integration;
mod invite_accept;
mod invite_links;
mod invites;
mod json;
mod limits;
mod members;
mod messages;
mod moderation;
mod notify;
mod ownership;
mod pages;
mod peer;
mod people;
mod previews;
mod privacy;
mod problem;
mod reactions;
mod reading;
mod request;
mod rooms;
mod search;
mod server;
mod service;
mod transfer;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use actors::error::code_of;
use actors::{Command, Node, Reply, View};
use axum::Router;
use axum::http::{Extensions, HeaderMap, HeaderValue, header};
use ipnet::IpNet;
use metrics::{Gauge, gauge};
use schema::authz::Action;
use schema::client::{Act, Order};
use schema::rest::DirectoryScope;
use schema::{ErrorCode, RoomId, UserId};
use tokio::sync::{Semaphore, oneshot};

use crate::auth::{Auth, Identity};
use crate::before_send::Gate;
use crate::edge::Origins;
use crate::telemetry::traces::root;
use crate::telemetry::traces::traceparent::response;

pub(crate) use integration::ServerApi;
pub use peer::Peer;
pub use problem::Problem;

use done::Done;
use request::Key;

/// Whether a user may have one more ordered request done now; else in how many milliseconds.
pub type Admit = Box<dyn Fn(UserId) -> Result<(), u32> + Send + Sync>;

pub struct Config {
    /// Origins besides the node's own whose pages may use the API.
    pub origins: Vec<String>,
    /// Where pages of ours may go besides their own node, as origins; their pages may use the API too.
    pub nodes: Vec<String>,
    pub trusted_proxies: Vec<IpNet>,
    /// The built web client.
    pub web_dir: Option<PathBuf>,
    /// How long the refresh cookie is kept.
    pub refresh_days: u32,
    /// Requests under way at once; over it: `busy`.
    pub requests_max: usize,
    /// Ordered requests per user and minute, as `admit` counts them: said in the `RateLimit-Policy` header.
    pub events_per_minute: u32,
}

#[derive(Clone)]
pub struct Http(Arc<Inner>);

struct Inner {
    auth: Auth,
    node: Node,
    admit: Admit,
    rates: limits::Rates,
    config: Config,
    directory: DirectoryScope,
    origins: Origins,
    /// Of every answer: what pages may load, and whom they may talk to.
    policy: OnceLock<HeaderValue>,
    places: Semaphore,
    /// How many of them are taken, 0 to 1.
    used: Gauge,
    pages: pages::Pages,
    /// The services of the features, by type.
    services: OnceLock<Extensions>,
}

impl Http {
    pub fn new(auth: Auth, node: Node, admit: Admit, config: Config) -> Self {
        Self::with_directory(auth, node, admit, config, DirectoryScope::All)
    }

    /// Like `new`, with a limit on which users a search can find.
    pub fn with_directory(auth: Auth, node: Node, admit: Admit, config: Config, directory: DirectoryScope) -> Self {
        let places = Semaphore::new(config.requests_max.max(1));
        let used = gauge!("hubbub_queue_used_ratio", "queue" => "http");
        let pages = pages::Pages::new(config.web_dir.clone());
        // One that is no origin lets nobody in; the configuration was checked and has none.
        let origins = Origins::new(config.origins.iter().chain(&config.nodes).cloned()).unwrap_or_default();
        let (policy, rates) = (OnceLock::new(), limits::Rates::new(config.events_per_minute));
        Self(Arc::new(Inner {
            auth,
            node,
            admit,
            rates,
            config,
            directory,
            origins,
            policy,
            places,
            used,
            pages,
            services: OnceLock::new(),
        }))
    }

    /// Everything but the WebSocket. Requests carry a `Peer` extension.
    pub fn router(&self) -> Router {
        macro_rules! mount {
            ($($method:ident $path:literal => $handler:path, $description:expr;)*) => {
                Router::<Http>::new()$(.route($path, axum::routing::$method($handler)))*
            };
        }
        let api = docs::routes()
            .merge(schema::with_routes!(mount))
            .merge(schema::with_moderation_routes!(mount))
            .merge(schema::with_identity_routes!(mount))
            .merge(schema::with_integration_routes!(mount))
            .merge(schema::with_files_routes!(mount))
            .merge(schema::with_previews_routes!(mount))
            .merge(schema::with_search_routes!(mount))
            .merge(schema::with_assistant_routes!(mount))
            .merge(schema::with_documents_routes!(mount))
            .merge(schema::with_notify_routes!(mount))
            .merge(schema::with_calls_routes!(mount))
            .merge(schema::with_privacy_routes!(mount))
            .merge(schema::with_e2ee_routes!(mount))
            .merge(schema::with_transfer_routes!(mount));
        let guarded = axum::middleware::from_fn_with_state(self.clone(), guard::guard);
        let audited = axum::middleware::from_fn_with_state(self.clone(), moderation::audit::record);
        let limited = axum::middleware::from_fn_with_state(self.clone(), limits::enforce);
        api.layer(audited).layer(limited).fallback(pages::serve).layer(guarded).with_state(self.clone())
    }

    /// The same rule as for sockets: no page at all, our own, or a configured one, exactly.
    fn allows(&self, headers: &HeaderMap) -> bool {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        self.0.origins.allow(headers.get_all(header::ORIGIN).iter().map(HeaderValue::as_bytes), host)
    }

    /// Counts a request against the user's event budget. The router does this for routes of the class `Event`.
    fn admit(&self, user: UserId) -> Result<(), Problem> {
        (self.0.admit)(user).map_err(|ms| Problem::from(ErrorCode::RateLimited).after_ms(ms))
    }

    async fn permit(&self, user: UserId, room: RoomId, action: Action) -> Result<(), Problem> {
        Ok(self.0.node.permit(user, room, action).await?)
    }

    /// Reads a room without a permission check.
    async fn view(&self, room: RoomId) -> Result<View, ErrorCode> {
        self.0.node.reader().view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)
    }

    fn require_upgrade(&self) -> Result<(), Problem> {
        if self.0.auth.is_upgraded() {
            return Ok(());
        }
        Err(Problem::new(ErrorCode::Unavailable, "this feature becomes available once every node of the cluster is upgraded"))
    }

    /// Has an ordered request done by its room. Errors: the room's, `unavailable`.
    async fn land(&self, who: Identity, room: RoomId, key: Key, after: Option<u64>, act: Act) -> Result<Done, Problem> {
        self.submit(who.user, room, key, after, act).await
    }

    /// Like `land`, on behalf of any user.
    async fn submit(&self, user: UserId, room: RoomId, key: Key, after: Option<u64>, act: Act) -> Result<Done, Problem> {
        let order = Order { id: 0, room, cmid: key.cmid(user, room, after), after: after.unwrap_or(0), prev: None };
        if let Some(parent) = key.parent {
            self.0.node.belongs(user, &order, parent);
        }
        let (answer, answered) = oneshot::channel();
        let command = Command { user, order, act, reply: Reply::Once(answer) };
        match self.0.services.get().and_then(Extensions::get::<Arc<Gate>>) {
            Some(gate) => gate.commands([command]),
            None => self.0.node.command(command),
        }
        match answered.await {
            Ok(Ok(landed)) => Ok(Done { trace: key.parent.map(|parent| response(parent, root(landed.cmid))), landed }),
            Ok(Err(refusal)) => Err(refusal.into()),
            Err(_) => Err(ErrorCode::Unavailable.into()),
        }
    }
}
