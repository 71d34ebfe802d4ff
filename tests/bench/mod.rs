//! Runs the load harness against a real node. A run must pass on a correct node, and must fail and name the message when a guarantee is
//! violated. A proxy injects the bugs, so the server contains no code for them.

mod audience;
mod capacity;
mod failover;
mod overload;
mod proxy;
mod realistic;
mod slow_time;

use std::path::Path;

use loadtest::client::Trust;
use loadtest::process::{self, Process};
use loadtest::report::{RunReport, Verdict, ViolationKind};
use loadtest::run::{self, MonitoredNode, Options, RemoteWorkers, RunEvent, WorkerKind, WorkerOptions};
use loadtest::scenario::Scenario;
use proxy::{InjectedBug, Proxy};
use rustix::process::Signal;

const SCENARIO: &str = r#"
name = "small"
[population]
users = 12
[[rooms]]
count = 3
members = 6
[persona.chatter]
per_minute = 240
actions = { post = 6, edit = 1, react = 1, read = 1, page = 1 }
[[phase]]
name = "talk"
duration = "2s"
"#;

fn scenario(more: &str) -> Scenario {
    Scenario::read(&format!("{SCENARIO}{more}")).unwrap()
}

async fn start(folder: &Path) -> Process {
    Process::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), folder, &process::unbounded_keys(), None).await.unwrap()
}

fn thread_workers(workers: u32) -> WorkerOptions {
    WorkerOptions { workers, kind: WorkerKind::Thread, remote: None }
}

async fn run(scenario: &Scenario, options: &Options) -> RunReport {
    run::run(scenario, options, &|_| {}).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn run_passes_through_cut_kill_and_pause_faults() {
    let folder = tempfile::tempdir().unwrap();
    let process = start(&folder.path().join("node")).await;
    let address = process.target().node;
    let faults = "[[fault]]\ndo = \"disconnect\"\nat = \"300ms\"\nduration = \"200ms\"\n[[fault]]\ndo = \"kill\"\nat = \"900ms\"\n\
                  [[fault]]\ndo = \"pause\"\nat = \"1500ms\"\nduration = \"100ms\"\n";
    let mut scenario = scenario(faults);
    scenario.codec = loadtest::scenario::Codec::Mixed;
    let mut options = Options::new("run", address);
    options.nodes = vec![MonitoredNode::started(process).await];
    options.history = Some(folder.path().join("history"));
    let report = run(&scenario, &options).await;
    assert_eq!(report.verdict, Verdict::Green, "{:#?}", report.integrity);
    let integrity = &report.integrity;
    assert!(
        integrity.submitted > 50
            && integrity.acked == integrity.submitted
            && integrity.delivered == integrity.due
            && integrity.due >= integrity.acked * 6,
        "{integrity:#?}"
    );
    assert_eq!(
        (integrity.rooms_audited, report.faults.len(), report.faults.iter().filter(|fault| fault.until_s.is_some()).count()),
        (3, 3, 2)
    );
    assert!(integrity.checker.as_ref().is_some_and(|output| output.contains("every rule holds")), "{:?}", integrity.checker);
    let read: RunReport = serde_json::from_str(&serde_json::to_string(&report).unwrap()).unwrap();
    assert_eq!((&read.integrity, read.actions.len(), read.timeline.len()), (integrity, report.actions.len(), report.timeline.len()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn several_workers_report_the_same_counts_as_one() {
    let folder = tempfile::tempdir().unwrap();
    let process = start(folder.path()).await;
    let mut options = Options::new("run", process.target().node);
    let one = run(&scenario(""), &options).await;
    options.workers = thread_workers(3);
    options.history = Some(folder.path().join("history"));
    let three = run(&scenario(""), &options).await;
    assert_eq!((one.verdict, three.verdict), (Verdict::Green, Verdict::Green), "{:#?}", three.integrity);
    let counts = |it: &RunReport| (it.integrity.submitted, it.integrity.due, it.integrity.delivered, it.integrity.receivers);
    assert_eq!(counts(&one), counts(&three));
    assert_eq!(three.generator.workers, 3);
    // The histories of all workers are checked together, including deliveries across workers.
    assert!(three.integrity.checker.as_ref().is_some_and(|output| output.contains("every rule holds")), "{:?}", three.integrity.checker);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tls_run_passes_and_untrusted_certificates_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let (trusted, other) = (folder.path().join("own"), folder.path().join("other"));
    for folder in [&trusted, &other] {
        std::fs::create_dir(folder).unwrap();
        crate::support::certificate::write_certificate(folder);
    }
    let mut keys = process::unbounded_keys();
    for (key, file) in [("tls_cert", "chain.pem"), ("tls_key", "key.pem")] {
        keys.push(("listen", key, format!("{:?}", trusted.join(file).display().to_string())));
    }
    let process = Process::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), &folder.path().join("node"), &keys, None).await.unwrap();
    let mut options = Options::new("run", process.target().node);
    let mut scenario = scenario("[[fault]]\ndo = \"disconnect\"\nat = \"500ms\"\nduration = \"200ms\"\n");
    scenario.tls = true;
    let error = run::run(&scenario, &options, &|_| {}).await.unwrap_err().to_string();
    assert_eq!(error, "the scenario requires TLS; use an https:// node URL");
    for trust in [Trust::of("localhost", Some(&trusted.join("chain.pem"))).unwrap(), Trust::insecure("localhost")] {
        options.trust = Some(trust);
        let report = run(&scenario, &options).await;
        assert_eq!(report.verdict, Verdict::Green, "{:#?}", report.integrity);
        assert!(report.integrity.acked > 50 && report.integrity.delivered == report.integrity.due, "{:#?}", report.integrity);
    }
    for untrusted in [
        Trust::of("localhost", Some(&other.join("chain.pem"))).unwrap(),
        Trust::of("else.where", Some(&trusted.join("chain.pem"))).unwrap(),
    ] {
        options.trust = Some(untrusted);
        let error = format!("{:#}", run::run(&scenario, &options, &|_| {}).await.unwrap_err());
        assert!(error.contains("TLS verification of the node failed"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_and_rooms_are_divided_among_independent_nodes() {
    let folder = tempfile::tempdir().unwrap();
    let (first, second) = (start(&folder.path().join("1")).await, start(&folder.path().join("2")).await);
    let mut options = Options::new("run", first.target().node);
    options.addresses.push(second.target().node);
    (options.nodes, options.workers) = (vec![MonitoredNode::started(first).await, MonitoredNode::started(second).await], thread_workers(2));
    let report = run(&scenario(""), &options).await;
    let integrity = &report.integrity;
    assert_eq!(
        (report.verdict, integrity.rooms, integrity.receivers, integrity.rooms_audited),
        (Verdict::Green, 3, 12, 3),
        "{integrity:#?}"
    );
    assert!(integrity.acked > 50 && integrity.delivered == integrity.due && integrity.due >= integrity.acked * 6, "{integrity:#?}");
    assert!(report.server.nodes.len() == 2 && report.server.nodes.iter().all(|node| node.memory_bytes_before > 0));
    let too_large = SCENARIO.replace("members = 6", "members = 7");
    let error = run::run(&Scenario::read(&too_large).unwrap(), &options, &|_| {}).await.unwrap_err().to_string();
    assert_eq!(error, "cannot choose 7 members from 6 accounts on each of 2 nodes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_worker_fails_the_run_with_a_clear_error() {
    let folder = tempfile::tempdir().unwrap();
    let process = start(folder.path()).await;
    let mut options = Options::new("run", process.target().node);
    options.workers = WorkerOptions { remote: Some(RemoteWorkers { listen: ([127, 0, 0, 1], 0).into(), count: 1 }), ..thread_workers(1) };
    // The remote worker runs in its own runtime and is dropped with it.
    let remote_worker = std::sync::Mutex::new(None);
    let on_event = |event| match event {
        RunEvent::Instruction(instruction) => {
            let words: Vec<_> = instruction.split_whitespace().collect();
            let after = |flag| words[words.iter().position(|word| *word == flag).unwrap() + 1].trim_end_matches('`').to_owned();
            let (coordinator, key) = (after("--coordinator").parse().unwrap(), after("--key"));
            let (kill, killed) = tokio::sync::oneshot::channel::<()>();
            std::thread::spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
                runtime.block_on(async {
                    tokio::select! {
                        _ = killed => {}
                        joined = run::join(coordinator, &key) => joined.unwrap(),
                    }
                });
            });
            *remote_worker.lock().unwrap() = Some(kill);
        }
        RunEvent::Second(_) => drop(remote_worker.lock().unwrap().take()),
        _ => {}
    };
    let error = run::run(&scenario(""), &options, &on_event).await.unwrap_err().to_string();
    assert!(error.starts_with("worker 1 lost its connection to the coordinator during the run"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_injected_bug_fails_the_run_and_names_the_message() {
    let folder = tempfile::tempdir().unwrap();
    let process = start(folder.path()).await;
    let node = process.target().node;
    let cases = [
        (InjectedBug::AckWithoutPersisting, ViolationKind::Lost),
        (InjectedBug::CommitTwice, ViolationKind::Duplicated),
        (InjectedBug::DeliverTwice, ViolationKind::Duplicated),
        (InjectedBug::SwapDeliveries, ViolationKind::Reordered),
        (InjectedBug::SwapCommits, ViolationKind::Reordered),
        (InjectedBug::DropDelivery, ViolationKind::Lost),
        (InjectedBug::LeakEvent, ViolationKind::Unauthorised),
        (InjectedBug::LeakHistory, ViolationKind::Unauthorised),
    ];
    // Two workers cover the case in which sender and recipients belong to different workers.
    let runs = cases.iter().flat_map(|it| [1, 2].map(|workers| (*it, workers))).map(|((bug, kind), workers)| async move {
        let proxy = Proxy::start(node, bug).await;
        let options = Options { workers: thread_workers(workers), ..Options::new("run", proxy.address) };
        let report = run(&scenario(""), &options).await;
        let expected = proxy.expected_violation().unwrap_or_else(|| panic!("{bug:?} was never injected"));
        assert_eq!((report.verdict, report.exit_code), (Verdict::Red, 1), "{bug:?}");
        let violations = &report.integrity.violations;
        assert!(
            violations.iter().any(|it| it.kind == kind && it.description.contains(&expected)),
            "{bug:?} with {expected}: {violations:#?}"
        );
    });
    futures_util::future::join_all(runs).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn run_whose_node_hangs_and_dies_keeps_its_counts_and_judges_no_threshold() {
    let folder = tempfile::tempdir().unwrap();
    let process = start(folder.path()).await;
    let pid = process.pid();
    let mut options = Options { workers: thread_workers(2), ..Options::new("run", process.target().node) };
    options.nodes = vec![MonitoredNode::started(process).await];
    let threshold = "[[threshold]]\nof = \"post.intended.p95_ms\"\nat_most = 3600000\n";
    let scenario = Scenario::read(&format!("{}{threshold}", SCENARIO.replace("\"2s\"", "\"1h\""))).unwrap();
    // The node hangs once it has acknowledged a post, and dies once a backlog has built up.
    let signals = std::sync::Mutex::new(vec![Signal::KILL, Signal::STOP]);
    let on_event = |event: RunEvent| {
        let RunEvent::Second(second) = event else { return };
        let mut signals = signals.lock().unwrap();
        let is_due = if signals.len() == 2 { second.0.actions.contains_key("post") } else { second.0.unanswered >= 40 };
        if let Some(signal) = signals.pop_if(|_| is_due) {
            process::signal(pid, signal).unwrap();
        }
    };
    let report = run::run(&scenario, &options, &on_event).await.unwrap();
    let integrity = &report.integrity;
    assert!(integrity.unfinished.as_ref().is_some_and(|reason| reason.contains("the node exited")), "{integrity:#?}");
    assert!(integrity.acked > 0 && integrity.unknown >= 20 && integrity.delivered > 0, "{integrity:#?}");
    assert_eq!(integrity.submitted, integrity.acked + integrity.refused + integrity.unknown);
    assert_eq!((report.exit_code, report.thresholds[0].met), (1, None));
    let post = report.action("post").unwrap();
    assert!(post.done < post.count, "{post:?}");
    assert_eq!(post.from_intended.as_ref().unwrap().count, post.count, "every post has a latency");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupted_run_is_audited_and_reported() {
    let folder = tempfile::tempdir().unwrap();
    let process = start(&folder.path().join("node")).await;
    let mut options = Options::new("run", process.target().node);
    options.history = Some(folder.path().join("history"));
    let fault = "[[fault]]\ndo = \"disconnect\"\nat = \"59m\"\n";
    let scenario = Scenario::read(&format!("{}{fault}", SCENARIO.replace("\"2s\"", "\"1h\""))).unwrap();
    let stop = options.stop.clone();
    let stop_at_first_second = |event: run::RunEvent| {
        if let run::RunEvent::Second(_) = event {
            stop.request();
        }
    };
    let report = run::run(&scenario, &options, &stop_at_first_second).await.unwrap();
    assert_eq!((report.verdict, report.faults.len()), (Verdict::Green, 0), "{:#?}", report.integrity);
    let stopped_s = report.stopped_s.expect("the report has the stop time");
    assert!((1.0..3_000.0).contains(&stopped_s), "{stopped_s}");
    let integrity = &report.integrity;
    assert!(integrity.acked > 5 && integrity.delivered == integrity.due && integrity.rooms_audited == 3, "{integrity:#?}");
    let phases_s: f64 = report.phases.iter().map(|phase| phase.to_s - phase.from_s).sum();
    assert!((phases_s - stopped_s).abs() < 1.0 && !report.slices.is_empty(), "{phases_s} of {stopped_s}");
}
