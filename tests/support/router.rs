//! The REST API's router over real actors and a simulated store.

use std::sync::Arc;

use actors::Node;
use axum::Router;
use hubbub_auth::Auth;
use hubbub_http::{Config, Http};
use schema::rest::DirectoryScope;
use store::SimStore;

pub struct TestRouter {
    pub auth: Auth,
    pub node: Node,
    pub router: Router,
}

impl TestRouter {
    pub async fn start(auth: hubbub_auth::Config, http: Config, directory: DirectoryScope) -> Self {
        loadtest::process::raise_open_files();
        let store = Arc::new(SimStore::default());
        let auth = super::auth::open(store.clone(), auth).await;
        let config = actors::Config { slots: 4, ..actors::Config::default() };
        let node = Node::start(config, store.clone(), store, Vec::new()).await.unwrap();
        let router = Http::with_directory(auth.clone(), node.clone(), Box::new(|_| Ok(())), http, directory).router();
        Self { auth, node, router }
    }
}

pub fn http_config() -> Config {
    Config {
        origins: vec!["https://pages.example".into()],
        nodes: Vec::new(),
        trusted_proxies: hubbub_edge::TrustedProxies::default(),
        web_dir: None,
        refresh_days: 30,
        requests_max: 1000,
        events_per_minute: 120,
    }
}
