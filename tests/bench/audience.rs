//! The audience benchmark at a small scale, with anonymous viewers and with members.

use std::time::Duration;

use loadtest::audience::{self, Options};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_audience_benchmark_accounts_for_every_delivery() {
    for members in [false, true] {
        let mut options = Options::new(env!("CARGO_BIN_EXE_hubbub").into(), 40, 100.0, Duration::from_millis(200));
        (options.members, options.warm_up) = (members, Duration::from_millis(50));
        let report = audience::run(&options).await.unwrap();
        let run = &report.hubbub;
        assert_eq!((run.messages, run.deliveries, run.resumed, run.skipped), (20, 800, 0, 0), "{report}");
        // A message's text alone has 128 bytes.
        assert!((128.0..1024.0).contains(&run.bytes_per_viewer_and_message), "{report}");
    }
}
