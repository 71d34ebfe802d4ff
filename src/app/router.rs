//! Builds the router for the REST API and the web client, which the listener serves.

use std::net::SocketAddr;
use std::sync::Arc;

use actors::Node;
use axum::Router;
use axum::extract::{ConnectInfo, Request};
use axum::http::{StatusCode, header};
use axum::routing::get;
use features::engagement::ActiveUserTracker;
use features::tenants::Directory;
use hubbub_auth::Auth;
use hubbub_config::Config;
use hubbub_edge::{IoWorkers, Secure, TrustedProxies};
use hubbub_http::{Http, Peer, Services, WorkLimits};
use hubbub_telemetry::health::{Health, Report};
use schema::rest::DirectoryScope;

pub fn trusted_proxies(config: &Config) -> TrustedProxies {
    TrustedProxies { networks: config.edge.trusted_proxies.clone(), address_header: config.edge.client_address_header.clone() }
}

pub fn router(
    config: &Config,
    auth: &Auth,
    node: &Node,
    active: &ActiveUserTracker,
    workers: &Arc<IoWorkers>,
    services: Services,
    work: WorkLimits,
) -> Router {
    let active = active.clone();
    let counted = workers.clone();
    let admit = Box::new(move |user| counted.users().admit(user, None, counted.now_ms()).inspect(|()| active.record([user])));
    let settings = hubbub_http::Config {
        origins: config.edge.origins.clone(),
        nodes: config.edge.nodes.clone(),
        trusted_proxies: trusted_proxies(config),
        web_dir: Some(config.node.web_dir.clone()).filter(|dir| !dir.as_os_str().is_empty()),
        refresh_days: config.auth.refresh_days,
        requests_max: config.limits.http_connections_max,
        events_per_minute: config.limits.user_events_per_minute,
    };
    // The listener provides the socket address, and the API expects a `Peer`.
    let peer = |mut request: Request| async move {
        let address = request.extensions().get::<ConnectInfo<SocketAddr>>().map(|ConnectInfo(address)| address.ip());
        let tls = request.extensions().get::<Secure>().is_some_and(|secure| secure.0);
        if let Some(address) = address {
            request.extensions_mut().insert(Peer { address, tls });
        }
        request
    };
    let directory = match config.auth.directory {
        Directory::Auto | Directory::All => DirectoryScope::All,
        Directory::Workspace => DirectoryScope::Workspace,
    };
    Http::with_directory(auth.clone(), node.clone(), admit, settings, directory)
        .with_features(services)
        .with_work_limits(work)
        .router()
        .layer(axum::middleware::map_request(peer))
}

/// The admin port's probes for load balancers. The client port is public, so they give no detail.
pub fn probes(health: &Health) -> Router {
    let probe = |check: fn(&Health) -> Report| {
        let health = health.clone();
        get(move || {
            let status = if check(&health).ok { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
            std::future::ready((status, [(header::CACHE_CONTROL, "no-store")]))
        })
    };
    Router::new()
        .route("/startupz", probe(Health::started))
        .route("/livez", probe(Health::live))
        .route("/readyz", probe(Health::ready))
        // Many load balancers default to this path, where the web client would answer 200 in any state.
        .route("/healthz", probe(Health::ready))
}
