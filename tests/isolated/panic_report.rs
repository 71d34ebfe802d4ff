//! A panic reaches the error reporting service. The logger and its panic hook are process-wide.

use hubbub::config::{Config, Log};
use hubbub::logs::{self, Served};
use hubbub::wiring;
use schema::ConnectionId;

use crate::catcher::{Catcher, met_in};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_panic_in_a_node_is_reported_with_its_place_and_whom_it_served() {
    if crate::ran_in_subprocess() {
        return;
    }
    let (folder, catcher) = (tempfile::tempdir().unwrap(), Catcher::start());
    logs::start(&Log { sentry_dsn: catcher.dsn(), ..Log::default() }).unwrap();
    let mut config = Config::default();
    config.node.data_dir = folder.path().join("data");
    config.listen.http.set_port(0);
    config.listen.admin.set_port(0);
    let node = wiring::start(&config).await.unwrap();
    let served = Served::Connection(ConnectionId { lot: 3, generation: 2, index: 17 });
    let work = served.by(async { panic!("as a test ordered") });
    assert!(tokio::spawn(work).await.unwrap_err().is_panic());
    let event = catcher.event();
    let exception = &event["exception"]["values"][0];
    assert_eq!((&exception["type"], &exception["value"]), (&"panic".into(), &"as a test ordered".into()), "{event}");
    assert_eq!((&event["tags"]["connection"], &event["tags"]["node"]), (&"3.17.2".into(), &"1".into()));
    assert!(event["extra"]["place"].as_str().unwrap().contains("panic_report.rs"), "{event}");
    assert_eq!(met_in(&event)["filename"], "panic_report.rs", "{event}");
    node.stop().await.unwrap();
}
