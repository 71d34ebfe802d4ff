//! No log line contains a secret. Every `Process` and `Log` of `loadtest` is scanned when it ends, in any test. This test enables all
//! logging of a node and its libraries.

use hyper::Method;
use loadtest::canary::CANARY;
use loadtest::client::{Api, Client, PageRequest};
use loadtest::history::{Clock, Recorder};
use loadtest::process::free_address;
use loadtest::users::{self, PASSWORD};
use schema::client::RoomCommand;
use schema::wire::Format;

use super::{get, start_node};
use crate::support::collector::MockCollector;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_and_credentials_are_never_logged_at_any_level() {
    let (folder, collector) = (tempfile::tempdir().unwrap(), MockCollector::start());
    let quoted = |text: &str| format!("\"{text}\"");
    let keys = vec![
        ("log", "repeats_max", "0".to_owned()),
        ("log", "sentry_dsn", quoted(&collector.dsn().replace("//", &format!("//{CANARY}-")))),
        ("redis", "url", quoted(&format!("redis://{}", free_address().unwrap()))),
        ("redis", "password", quoted(CANARY)),
    ];
    let mut node = start_node(folder.path(), "trace,ractor=trace,openraft=trace", keys).await;
    let users = users::sign_up(node.target(), None, "person", 2, &|_| {}).await.unwrap();
    for (user, format) in users.iter().zip([Format::Json, Format::MessagePack]) {
        let mut settings = user.settings(node.target());
        settings.format = format;
        let client = Client::start(settings, Clock::start(), Recorder::disabled());
        let room = client.create_group(CANARY, Vec::new()).await.unwrap();
        let seq = client.post(room, format!("a secret, {CANARY}")).await.unwrap().unwrap();
        client.request(room, RoomCommand::Edit { target: seq, text: format!("another, {CANARY}") }).await.unwrap();
        let page = PageRequest { room, before: None, after: None, limit: Some(50) };
        assert!(!client.page(page).await.unwrap().events.is_empty());
        client.end().await.unwrap();
    }
    let api = users[0].fresh_api(node.target()).await.unwrap();
    let body = format!("{{\"old\":\"{PASSWORD}\",\"new\":\"{CANARY} {CANARY}\"}}");
    let _ = api.call::<serde_json::Value>(Method::PUT, "/v1/auth/password", Some(body.into())).await;
    let anonymous = Api::anonymous(node.target());
    assert!(anonymous.log_in(&users[0].name, PASSWORD, users[0].device).await.is_err(), "the password was changed");
    let refreshed = anonymous.refresh(&users[1].tokens.refresh.clone().unwrap_or_default()).await;
    assert!(refreshed.is_ok(), "{refreshed:?}");
    assert!(get(node.target().node, &format!("/v1/me?access_token={CANARY}"), "").starts_with("HTTP/1.1 401"));
    // The log is complete once the node has exited.
    node.terminate().await.unwrap();
    let log = std::fs::read_to_string(folder.path().join("log")).unwrap();
    assert!(log.contains("\"target\":\"openraft::core"), "{}", node.log_tail());
}
