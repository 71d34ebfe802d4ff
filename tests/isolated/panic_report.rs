//! A panic reaches the error reporting service. The logger and its panic hook are process-wide.

use hubbub_telemetry::logs::Log;
use hubbub_telemetry::logs::{self, LogContext};
use schema::ConnectionId;

use crate::support::collector::{MockCollector, origin_frame};
use crate::support::server::TestServer;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn panic_is_reported_with_its_location_and_connection() {
    if crate::ran_in_subprocess() {
        return;
    }
    let collector = MockCollector::start();
    logs::start(&Log { sentry_dsn: collector.dsn(), ..Log::default() }).unwrap();
    let server = TestServer::new().await;
    let context = LogContext::Connection(ConnectionId { worker: 3, generation: 2, index: 17 });
    let work = context.scope(async { panic!("panic injected by the test") });
    assert!(tokio::spawn(work).await.unwrap_err().is_panic());
    let event = collector.event();
    let exception = &event["exception"]["values"][0];
    assert_eq!((&exception["type"], &exception["value"]), (&"panic".into(), &"panic injected by the test".into()), "{event}");
    assert_eq!((&event["tags"]["connection"], &event["tags"]["node"]), (&"3.17.2".into(), &"1".into()));
    assert!(event["extra"]["place"].as_str().unwrap().contains("panic_report.rs"), "{event}");
    assert_eq!(origin_frame(&event)["filename"], "panic_report.rs", "{event}");

    tracing::error!(worker = 3, reason = "the disk failed", user = "ada", "error injected by the test");
    let event = collector.event();
    assert_eq!(event["exception"]["values"][0]["value"], "the disk failed", "{event}");
    assert_eq!(event["extra"], serde_json::json!({ "reason": "the disk failed", "worker": "3" }));
    server.node.stop().await.unwrap();
}
