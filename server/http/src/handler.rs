//! Gives all handlers one type, so that axum's routing code compiles once instead of once per route.

use std::sync::Arc;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use futures_util::future::BoxFuture;

use crate::Http;

#[derive(Clone)]
pub struct BoxedHandler(Arc<dyn Fn(Request, Http) -> BoxFuture<'static, Response> + Send + Sync>);

impl BoxedHandler {
    /// axum already boxes the future of a handler function, so a request costs no further allocation.
    pub fn new<T>(handler: impl Handler<T, Http, Future = BoxFuture<'static, Response>>) -> Self {
        Self(Arc::new(move |request, http| handler.clone().call(request, http)))
    }
}

impl Handler<(), Http> for BoxedHandler {
    type Future = BoxFuture<'static, Response>;

    fn call(self, request: Request, http: Http) -> Self::Future {
        (self.0)(request, http)
    }
}
