//! A node's errors reach the error reporting service.

use std::path::Path;

use loadtest::process;
use rustix::process::Signal;

use super::catcher::{Catcher, met_in};
use super::node;
use crate::certificate::write_certificate;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_error_of_a_node_is_reported_with_its_release_the_node_and_the_way_there() {
    let (folder, catcher) = (tempfile::tempdir().unwrap(), Catcher::start());
    write_certificate(folder.path());
    let file = |name: &str| folder.path().join(name);
    let text = |path: &Path| format!("{:?}", path.display().to_string());
    let keys = vec![
        ("log", "sentry_dsn", format!("\"{}\"", catcher.dsn())),
        ("listen", "tls_cert", text(&file("chain.pem"))),
        ("listen", "tls_key", text(&file("key.pem"))),
    ];
    let node = node(&file("node"), "info", keys).await;
    std::fs::write(file("chain.pem"), "no certificate").unwrap();
    process::signal(node.pid(), Signal::HUP).unwrap();
    let event = catcher.event();
    let exception = &event["exception"]["values"][0];
    assert_eq!(exception["type"], "failed to reload the TLS certificate; keeping the current one", "{event}");
    assert!(exception["value"].as_str().unwrap().contains("chain.pem"), "{event}");
    assert_eq!((&event["release"], &event["tags"]["node"]), (&concat!("hubbub@", env!("CARGO_PKG_VERSION")).into(), &"1".into()));
    assert!(met_in(&event)["function"].as_str().unwrap().contains("look_at_certificate"), "{event}");
}
