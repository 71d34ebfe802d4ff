//! A node's errors reach the error reporting service.

use std::path::Path;

use loadtest::process;
use rustix::process::Signal;

use super::start_node;
use crate::support::certificate::write_certificate;
use crate::support::collector::{MockCollector, origin_frame};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn error_is_reported_with_release_node_and_stack() {
    let (folder, collector) = (tempfile::tempdir().unwrap(), MockCollector::start());
    write_certificate(folder.path());
    let file = |name: &str| folder.path().join(name);
    let text = |path: &Path| format!("{:?}", path.display().to_string());
    let keys = vec![
        ("log", "sentry_dsn", format!("\"{}\"", collector.dsn())),
        ("listen", "tls_cert", text(&file("chain.pem"))),
        ("listen", "tls_key", text(&file("key.pem"))),
    ];
    let node = start_node(&file("node"), "info", keys).await;
    std::fs::write(file("chain.pem"), "no certificate").unwrap();
    process::signal(node.pid(), Signal::HUP).unwrap();
    let event = collector.event();
    let exception = &event["exception"]["values"][0];
    assert_eq!(exception["type"], "failed to reload the TLS certificate; keeping the current one", "{event}");
    assert!(exception["value"].as_str().unwrap().contains("chain.pem"), "{event}");
    assert_eq!((&event["release"], &event["tags"]["node"]), (&concat!("hubbub@", env!("CARGO_PKG_VERSION")).into(), &"1".into()));
    assert!(origin_frame(&event)["function"].as_str().unwrap().contains("reload_certificate"), "{event}");
}
