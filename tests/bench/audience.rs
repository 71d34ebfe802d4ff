//! Standing viewers at a small scale: in a scenario, and in the audience benchmark with each kind of audience.

use std::path::Path;
use std::process::{Command, Output};
use std::time::Duration;

use loadtest::audience::{self, Options, Report};
use loadtest::process::{self, Process};
use loadtest::report::{RunReport, Verdict};
use serde_json::Value;

use super::proxy::{InjectedBug, Proxy};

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
async fn like_and_post(nodes: usize, seconds: u64) -> Report {
    let mut options = Options::new(env!("CARGO_BIN_EXE_hubbub").into(), 120, 10.0, Duration::from_secs(seconds));
    options.likes = true;
    options.posters = 120;
    options.nodes = nodes;
    options.kill_owner = nodes > 1;
    let report = audience::run(&options).await.unwrap();
    let participation = report.participation.as_ref().unwrap();
    assert_eq!((participation.likes, report.hubbub.deliveries), (120, 120 * 10 * seconds), "{report}");
    assert!(participation.accepted_posts > 0 && participation.refused_posts > 0 && participation.private_messages > 0, "{report}");
    report
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn viewers_who_like_and_post_get_exact_totals() {
    let report = like_and_post(1, 1).await;
    assert_eq!(report.hubbub.resumed, 0, "{report}");
}

/// Half of the likes and of the host's messages are due after the kill. The node stays dead, so the survivors serve them all.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn likes_and_messages_are_served_while_the_owner_is_dead() {
    let report = like_and_post(3, 2).await;
    assert!(report.hubbub.resumed >= 30, "the killed node's viewers must move: {report}");
}

fn bench() -> Command {
    Command::new(Path::new(env!("CARGO_BIN_EXE_hubbub")).with_file_name("hubbub-bench"))
}

/// Runs a command of the harness in `folder`. Returns whether it succeeded, its output and its report.
async fn run_in(folder: &Path, mut command: Command) -> (bool, String, Value) {
    command.args(["--json", "run.json"]).current_dir(folder);
    let Output { status, stdout, stderr } = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    let text = String::from_utf8([stdout, stderr].concat()).unwrap();
    let report = std::fs::read(folder.join("run.json")).expect(&text);
    (status.success(), text, serde_json::from_slice(&report).unwrap())
}

/// Starts a node, and writes `event.toml`. Also returns the file with an API key.
async fn start_node(folder: &Path, keys: &[process::Key<'_>], scenario: &str) -> (Process, tempfile::NamedTempFile) {
    let node = Process::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), &folder.join("node"), keys, None).await.unwrap();
    let key = node.command(&["apikey", "create", "load", "--scopes", "users,tokens,rooms,messages,privacy"]).output().unwrap();
    let key_file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&key_file, key.stdout).unwrap();
    std::fs::write(folder.join("event.toml"), scenario).unwrap();
    (node, key_file)
}

/// Runs the harness against a node that it did not start, over TLS and with an API key. Returns its output and its report.
async fn on_running_node(arguments: &[&str], scenario: &str) -> (String, Value) {
    let folder = tempfile::tempdir().unwrap();
    crate::support::certificate::write_certificate(folder.path());
    let mut keys = process::unbounded_keys();
    for (key, file) in [("tls_cert", "chain.pem"), ("tls_key", "key.pem")] {
        keys.push(("listen", key, format!("{:?}", folder.path().join(file).display().to_string())));
    }
    let (node, key_file) = start_node(folder.path(), &keys, scenario).await;
    let mut bench = bench();
    bench.args(arguments).args(["--node", &format!("https://{}", node.target().node), "--insecure-any-certificate"]);
    bench.arg("--api-key-file").arg(key_file.path());
    let (has_passed, text, report) = run_in(folder.path(), bench).await;
    assert!(has_passed, "{text}");
    (text, report)
}

/// Runs a small event through a proxy with this bug. Returns whether it passed, its report and the violation that it must name.
async fn event_with(bug: InjectedBug) -> (bool, RunReport, Option<String>) {
    let scenario = r#"
        name = "event"
        population.users = 2
        rooms = [{ count = 1, members = 2, viewers = 4 }]
        persona.host = { per_minute = 300, think = "constant", actions.post = 1 }
        phase = [{ name = "show", duration = "3s" }]
    "#;
    let folder = tempfile::tempdir().unwrap();
    let mut keys = process::quiet_keys();
    keys.push(("limits", "heartbeat_ms", "2000".to_owned()));
    let (node, key_file) = start_node(folder.path(), &keys, scenario).await;
    let proxy = Proxy::start(node.target().node, bug).await;
    let mut bench = bench();
    bench.args(["run", "event.toml", "--node", &proxy.address.to_string(), "--api-key-file"]).arg(key_file.path());
    let (has_passed, _, report) = run_in(folder.path(), bench).await;
    (has_passed, serde_json::from_value(report).unwrap(), proxy.expected_violation())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_viewer_that_loses_or_repeats_an_event_fails_the_run() {
    let runs = [InjectedBug::DropViewerFrame, InjectedBug::RepeatViewerFrame].map(|bug| async move {
        let (has_passed, report, expected) = event_with(bug).await;
        let expected = expected.unwrap_or_else(|| panic!("{bug:?} was never injected"));
        assert_eq!((has_passed, report.verdict), (false, Verdict::Red), "{bug:?}");
        let violations = &report.integrity.violations;
        assert!(
            violations.iter().any(|it| it.description.contains("viewer") && it.description.contains(&expected)),
            "{bug:?}: {violations:#?}"
        );
    });
    futures_util::future::join_all(runs).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_and_viewers_leave_a_silent_connection_and_lose_nothing() {
    let (has_passed, report, _) = event_with(InjectedBug::GoSilent).await;
    assert!(has_passed, "{:#?}", report.integrity);
    let done = |name: &str| report.action(name).map_or(0, |action| action.done);
    assert!(done("resume") > 0 && done("viewer_resume") > 0, "{:#?}", report.actions);
    assert_eq!(report.generator.connections, 6);
}

/// The viewers do not fit into one process, so each worker is a process of its own.
#[tokio::test]
async fn an_audience_above_the_open_file_limit_runs_in_worker_processes() {
    let folder = tempfile::tempdir().unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", r#"ulimit -n 1000 && exec "$0" "$@""#]).arg(bench().get_program());
    shell.args(["audience", "--server", env!("CARGO_BIN_EXE_hubbub"), "--nodes", "3", "--viewers", "1050", "--no-pin"]);
    shell.args(["--rate", "2", "--seconds", "1", "--warm-up", "0", "--settle", "0"]);
    let (has_passed, text, report) = run_in(folder.path(), shell).await;
    assert!(has_passed && report["hubbub"]["deliveries"] == 2100, "{text}");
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
    assert!(report.action("viewer_resume").is_some_and(|action| action.done > 0), "{text}");
    assert!(report.scenario.toml.contains("viewers = 15") && text.contains("removed 3 accounts"), "{text}");
}

#[tokio::test]
async fn viewers_who_resume_get_the_messages_that_they_missed() {
    let scenario = r#"
        name = "event"
        population.users = 2
        rooms = [{ count = 1, members = 2, viewers = 4 }]
        persona.host = { per_minute = 600, actions = { post = 1 } }
        phase = [{ name = "show", duration = "6s" }]
        fault = [{ do = "disconnect", at = "1s", share = 0.5, duration = "3s" }]
    "#;
    // Each worker rounds its share up, so only a worker with both users leaves one online to post.
    let (text, report) = on_running_node(&["run", "event.toml", "--workers", "1"], scenario).await;
    let report: RunReport = serde_json::from_value(report).unwrap();
    let done = |name: &str| report.action(name).map_or(0, |action| action.done);
    assert_eq!((done("resume"), done("viewer_resume")), (1, 2), "{text}");
    assert!(done("viewer_replay") > 0, "{text}");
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
