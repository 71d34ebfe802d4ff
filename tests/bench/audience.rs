//! Standing viewers at a small scale: in a scenario, and in the audience benchmark with each kind of audience.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use loadtest::audience::{self, FullReport, Options};
use loadtest::process::{self, Process};
use loadtest::report::RunReport;
use serde_json::Value;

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

/// The run itself fails unless every viewer has every message and the exact total.
async fn like_and_post(nodes: usize, seconds: u64) -> FullReport {
    let mut options = Options::new(env!("CARGO_BIN_EXE_hubbub").into(), 120, 10.0, Duration::from_secs(seconds));
    options.likes = true;
    options.posters = 120;
    options.nodes = nodes;
    options.kill_owner = nodes > 1;
    let report = audience::run_in_full(&options).await.unwrap();
    let participation = report.participation.as_ref().unwrap();
    assert_eq!((participation.likes, report.audience.hubbub.deliveries), (120, 120 * 10 * seconds), "{report}");
    assert!(participation.accepted_posts > 0 && participation.refused_posts > 0 && participation.private_messages > 0, "{report}");
    report
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn viewers_who_like_and_post_get_exact_totals() {
    let report = like_and_post(1, 1).await;
    assert_eq!(report.audience.hubbub.resumed, 0, "{report}");
}

/// Half of the likes and of the host's messages are due after the kill. The node stays dead, so the survivors serve them all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn likes_and_messages_are_served_while_the_owner_is_dead() {
    let report = like_and_post(3, 2).await;
    assert!(report.audience.hubbub.resumed >= 30, "the killed node's viewers must move: {report}");
}

/// Runs the harness against a node that it did not start, over TLS and with an API key. Returns its output and its report.
async fn on_running_node(arguments: &[&str], scenario: &str) -> (String, Value) {
    let server = Path::new(env!("CARGO_BIN_EXE_hubbub"));
    let folder = tempfile::tempdir().unwrap();
    crate::support::certificate::write_certificate(folder.path());
    let mut keys = process::unbounded_keys();
    for (key, file) in [("tls_cert", "chain.pem"), ("tls_key", "key.pem")] {
        keys.push(("listen", key, format!("{:?}", folder.path().join(file).display().to_string())));
    }
    let node = Process::start(server, &folder.path().join("node"), &keys, None).await.unwrap();
    let key = node.command(&["apikey", "create", "load", "--scopes", "users,tokens,rooms,messages,privacy"]).output().unwrap();
    let key_file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&key_file, key.stdout).unwrap();
    std::fs::write(folder.path().join("event.toml"), scenario).unwrap();

    let mut bench = Command::new(server.with_file_name("hubbub-bench"));
    bench.args(arguments).args(["--node", &format!("https://{}", node.target().node), "--insecure-any-certificate", "--json", "run.json"]);
    let output = bench.arg("--api-key-file").arg(key_file.path()).current_dir(folder.path()).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{text}");
    (text, serde_json::from_slice(&std::fs::read(folder.path().join("run.json")).unwrap()).unwrap())
}

#[tokio::test]
async fn a_scenario_verifies_viewers_who_arrive_resume_and_leave() {
    let scenario = r#"
        name = "event"
        population.users = 2
        rooms = [{ count = 2, members = 2, viewers = 15 }, { count = 1, members = 2 }]
        persona.host = { per_minute = 600, actions = { post = 4, edit = 1, react = 1 } }
        phase = [
            { name = "doors", duration = "1s", viewers = 10, viewers_to = 30 },
            { name = "show", duration = "5s" },
            { name = "end", duration = "1s", viewers = 20 },
        ]
        fault = [{ do = "disconnect", at = "3s", share = 0.5, duration = "1s" }]
        threshold = [{ of = "viewer_deliver.intended.p99_ms", at_most = 60000 }, { of = "viewer_deliver.per_second", at_least = 1 }]
    "#;
    // The third worker has viewers but no users.
    let (text, report) = on_running_node(&["run", "event.toml", "--workers", "3"], scenario).await;
    let report: RunReport = serde_json::from_value(report).unwrap();
    assert_eq!((report.generator.workers, report.integrity.receivers), (3, 32), "{text}");
    assert_eq!(report.thresholds.iter().map(|threshold| threshold.met).collect::<Vec<_>>(), [Some(true); 2], "{text}");
    let done = |name: &str| report.action(name).map_or(0, |action| action.done);
    assert!(done("viewer_resume") > 0 && done("viewer_replay") > 0, "{text}");
    assert!(report.scenario.toml.contains("viewers = 15") && text.contains("removed 3 accounts"), "{text}");
}

#[tokio::test]
async fn the_audience_benchmark_uses_a_running_node_and_cleans_up() {
    let arguments = ["audience", "--viewers", "30", "--rate", "10", "--seconds", "1", "--warm-up", "0", "--settle", "0", "--likes"];
    let (text, report) = on_running_node(&arguments, "").await;
    assert!(report["hubbub"]["deliveries"] == 300 && report["participation"]["likes"] == 30, "{text}");
    assert!(report["hubbub"]["cpu_us_per_delivery"].is_null(), "{text}");
    // The viewers, the publisher, the private chat's users and the account that probes the limits.
    assert!(text.contains("removed 34 accounts"), "{text}");
}
