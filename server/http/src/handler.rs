//! Binds each handler to its route's declaration, so that no request reaches it unchecked, however the router is mounted.
//!
//! All handlers also get one type, so that axum's routing code compiles once instead of once per route.

use std::sync::Arc;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use futures_util::future::BoxFuture;
use schema::routes::{ROUTES, Route};

use crate::{Http, access};

#[derive(Clone)]
pub struct BoxedHandler {
    route: &'static Route,
    handler: Arc<dyn Fn(Request, Http) -> BoxFuture<'static, Response> + Send + Sync>,
}

impl BoxedHandler {
    pub fn new<T>(method: &str, path: &str, handler: impl Handler<T, Http, Future = BoxFuture<'static, Response>>) -> Self {
        Self { route: declaration(method, path), handler: Arc::new(move |request, http| handler.clone().call(request, http)) }
    }
}

fn declaration(method: &str, path: &str) -> &'static Route {
    let route = ROUTES.iter().find(|route| route.method == method && route.path == path);
    route.unwrap_or_else(|| panic!("{method} {path} is mounted, but its table is missing from `schema::routes::ROUTES`"))
}

impl Handler<(), Http> for BoxedHandler {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, http: Http) -> Self::Future {
        Box::pin(async move {
            match access::enforce(&http, self.route, request).await {
                Ok(request) => (self.handler)(request, http).await,
                Err(problem) => problem.into_response(),
            }
        })
    }
}
