//! Shows that the test fails for routes that lack a check. A second router serves them, with an unlimited key for their reads.

use axum::Router;
use axum::http::StatusCode;
use axum::routing::{get, post};
use loadtest::samples::{Body, Request};
use schema::routes::{ROUTES, Route};

use super::Suite;

/// A new route with the access of an existing one.
fn plant(like: &str, method: &'static str, path: &'static str) -> Route {
    let mut route = *ROUTES.iter().find(|route| route.name == like).unwrap();
    route.name = "planted";
    route.method = method;
    route.path = path;
    route.query = &[];
    route.request = None;
    route
}

#[tokio::test]
async fn a_planted_route_without_a_check_fails_the_test() {
    let mut suite = Suite::start().await;
    let world = suite.world.clone();
    let unchecked_read = move || async move {
        let request = Request { method: "GET".to_owned(), path: "/v1/server/rooms/{room}/messages".to_owned(), body: Body::Empty };
        world.send("operator", &request).await.unwrap().text
    };
    let router = Router::new()
        .route("/v1/me/digest", get(unchecked_read))
        .route("/v1/rooms/{room}/polls", post(|| async { StatusCode::NO_CONTENT }))
        .route("/v1/rooms/{room}/broken", get(|| async { StatusCode::NOT_FOUND }));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    suite.world.target.node = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });

    let leaks = suite.try_callers(&plant("me", "get", "/v1/me/digest")).await.join("\n");
    for caller in ["outsider", "rival", "guest", "removed", "banned"] {
        assert!(leaks.contains(&format!(": {caller} sees zz")), "{caller} is missing from:\n{leaks}");
    }
    assert!(!leaks.contains(": member "), "{leaks}");

    // A declaration that is too weak does not hide the missing check either.
    for (like, refuses_timed_out) in [("post", true), ("me", false)] {
        let writes = suite.try_callers(&plant(like, "post", "/v1/rooms/{room}/polls")).await.join("\n");
        assert!(writes.contains(": removed is not refused"), "{writes}");
        assert_eq!(writes.contains(": timed_out is not refused"), refuses_timed_out, "{writes}");
    }

    let broken = plant("messages", "get", "/v1/rooms/{room}/broken");
    assert!(suite.try_callers(&broken).await.is_empty());
    assert!(suite.control(&broken).await.is_err_and(|failure| failure.contains("no entitled caller succeeds")));
}
