//! Measures the start-up time of a one-node cluster, first without and then with existing files. Prints milliseconds and asserts nothing.

use std::sync::Arc;
use std::time::Instant;

use cluster::Member;
use cluster::link::{LinkHandler, ReceivedMessage, ReceivedRequest, SenderInfo};
use cluster::member::Config;

struct NoopHandler;

impl LinkHandler for NoopHandler {
    fn on_connected(&self, _from: SenderInfo) {}
    fn on_message(&self, _message: ReceivedMessage) {}
    fn on_request(&self, _request: ReceivedRequest) {}
    fn on_disconnected(&self, _from: SenderInfo) {}
}

fn main() {
    let dir = tempfile::tempdir().expect("failed to create a temporary directory");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("failed to build the runtime");
    for name in ["first start", "second start", "third start"] {
        let config = Config {
            release: String::new(),
            folder: dir.path().join("cluster"),
            listen: None,
            advertise: String::new(),
            zone: String::new(),
            weight: 100,
            slots: 256,
            highest_grant: 0,
            join: None,
            seeds: Vec::new(),
            certificate_lifetime: cluster::member::NODE_CERTIFICATE_LIFETIME,
        };
        runtime.block_on(async {
            let started = Instant::now();
            let member = Member::start(config, Arc::new(NoopHandler)).await.expect("the node should start");
            let elapsed = started.elapsed();
            println!("{name}: {:.1} ms to {} slots", elapsed.as_secs_f64() * 1e3, member.ring().slots());
            member.stop().await;
        });
    }
}
