//! The realistic benchmark at a small scale: every feature must do its work when it is on, and none when it is off.

use std::time::Duration;

use loadtest::realistic::{self, Evidence, Feature, Options};
use loadtest::scenario::Span;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_realistic_benchmark_proves_that_each_feature_worked() {
    let second = Span::from_us(1_000_000);
    let options = Options {
        server: env!("CARGO_BIN_EXE_hubbub").into(),
        server_core: None,
        cost_users: 200,
        cost_duration: second,
        alone: Vec::new(),
        steps: 0,
        step_duration: second,
        time_limit: Duration::ZERO,
        drain: Duration::ZERO,
    };
    let report = realistic::run(&options, None).await.unwrap();
    let [none, all] = &report.costs[..] else { panic!("expected two trials: {report:#?}") };

    assert_eq!((none.features.len(), none.evidence), (0, Evidence::default()));
    assert_eq!(all.features, Feature::ALL);
    assert!(all.posts > 0 && all.deliveries > all.posts, "{all:#?}");
    assert_eq!((none.posts, none.deliveries), (all.posts, all.deliveries));
    let Evidence { indexed, search_hit, probe_blocked, pushes, webhooks } = all.evidence;
    assert_eq!((indexed, webhooks), (all.posts, all.posts));
    assert!(search_hit && probe_blocked && pushes > 0, "{all:#?}");

    assert!(report.to_string().contains(&format!("{webhooks} webhook events")));
    let json = serde_json::to_value(&report).unwrap();
    assert_eq!(json["costs"][1]["evidence"]["pushes"], pushes);
    assert!(json["users_per_core"].is_null());
}
