//! Tests of the command line: exit codes and error messages. Tests that need a node are in the workspace's `tests/bench`.

use std::fs::{File, Permissions};
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use flate2::read::GzDecoder;
use loadtest::measure::{ActionKind, Latencies, Tally};
use loadtest::report::{FORMAT, HeadlineMetric, RunReport, Slice, Sliced, Verdict};
use serde_json::Value;

fn bench(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_hubbub-bench")).args(arguments).output().unwrap()
}

fn code_and_stderr(arguments: &[&str]) -> (Option<i32>, String) {
    let output = bench(arguments);
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn path_str(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Writes a report in which posts took about `post_us`.
fn write_report(path: &Path, post_us: u64) {
    let mut tally = Tally::default();
    let slices = (0..10).map(|slice| {
        let mut latencies = Latencies::default();
        for n in 0..200 {
            let us = post_us + n + slice;
            tally.record_done(ActionKind::Post, us, us);
            latencies.record(us);
        }
        let sliced = Sliced { count: latencies.count(), hdr: latencies.hdr() };
        Slice { from_s: slice as f64, to_s: slice as f64 + 1.0, actions: [("post".to_owned(), sliced)].into() }
    });
    let slices = slices.collect();
    let report = RunReport {
        format: FORMAT,
        mode: "run".into(),
        verdict: Verdict::Green,
        actions: tally.actions(10.0),
        slices,
        metrics: vec![HeadlineMetric { name: "x".into(), value: 1.0, unit: "s".into(), less_is_better: true, detail: String::new() }],
        ..RunReport::default()
    };
    std::fs::write(path, serde_json::to_vec(&report).unwrap()).unwrap();
}

#[test]
fn unknown_scenario_error_lists_the_built_in_ones() {
    let (code, stderr) = code_and_stderr(&["run", "nowhere"]);
    assert_eq!(code, Some(1));
    assert!(stderr.contains("nowhere is neither a file nor a built-in scenario; available: quick, storm"), "{stderr}");
}

#[test]
fn help_lists_the_benchmarks_apart_from_the_commands_for_operators() {
    let help = String::from_utf8(bench(&["--help"]).stdout).unwrap();
    let (operators, benchmarks) = help.split_once("Benchmarks of Hubbub itself").unwrap();
    assert!(operators.contains("\n  capacity ") && !operators.contains("\n  peers ") && benchmarks.contains("\n  peers "), "{help}");
    assert!(bench(&["peers", "--help"]).status.success());
}

#[test]
fn compare_fails_without_a_result() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("run.json");
    let compare = |metrics: Vec<HeadlineMetric>, verdict: Verdict| {
        std::fs::write(&file, serde_json::to_vec(&RunReport { format: FORMAT, verdict, metrics, ..RunReport::default() }).unwrap())
            .unwrap();
        let (code, stderr) = code_and_stderr(&["compare", path_str(&file), path_str(&file), "--max-regression", "10"]);
        assert_eq!(code, Some(1));
        stderr
    };
    assert!(compare(Vec::new(), Verdict::Green).contains("no result in common"));
    assert!(compare(vec![HeadlineMetric::default()], Verdict::Green).contains("no conclusive result"));
    assert!(compare(vec![HeadlineMetric::default()], Verdict::Red).contains("a run that failed"));
    let stopped = RunReport { stopped_s: Some(1.0), metrics: vec![HeadlineMetric::default()], format: FORMAT, ..RunReport::default() };
    std::fs::write(&file, serde_json::to_vec(&RunReport { verdict: Verdict::Green, ..stopped }).unwrap()).unwrap();
    let (code, stderr) = code_and_stderr(&["compare", path_str(&file), path_str(&file), "--max-regression", "10"]);
    assert!(code == Some(1) && stderr.contains("a run that was interrupted"), "{stderr}");
}

#[test]
fn scenario_errors_name_the_file_line_and_key() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("mine.toml");
    let good = include_str!("../scenarios/jitter.toml");
    std::fs::write(&file, good.replace("users = 500", "users = 0")).unwrap();
    let (code, stderr) = code_and_stderr(&["run", path_str(&file)]);
    assert_eq!(code, Some(1));
    assert!(stderr.contains("mine.toml, line 6, `population.users`: a run needs at least one user"), "{stderr}");
    std::fs::write(&file, good.replace("think", "thing")).unwrap();
    let (code, stderr) = code_and_stderr(&["run", path_str(&file)]);
    assert!(code == Some(1) && stderr.contains("unknown field `thing`"), "{stderr}");
}

#[test]
fn unreachable_node_error_suggests_a_fix() {
    let (code, stderr) = code_and_stderr(&["quick", "--node", "127.0.0.1:1"]);
    assert_eq!(code, Some(1));
    assert!(stderr.contains("cannot connect to 127.0.0.1:1; check that a server listens there"), "{stderr}");
}

#[test]
fn node_faults_require_a_node_started_by_the_harness() {
    let listening = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (code, stderr) = code_and_stderr(&["run", "chaos", "--node", &listening.local_addr().unwrap().to_string()]);
    assert!(code == Some(1) && stderr.contains("the fault `kill` requires a node started by the harness"), "{stderr}");
}

#[test]
fn compare_exits_with_99_for_a_regression_above_the_limit() {
    let folder = tempfile::tempdir().unwrap();
    let (first, second) = (folder.path().join("a.json"), folder.path().join("b.json"));
    write_report(&first, 10_000);
    write_report(&second, 20_000);
    let compare = |from: &Path, to: &Path, max_percent: &str| {
        bench(&["compare", path_str(from), path_str(to), "--max-regression", max_percent]).status.code()
    };
    assert_eq!(compare(&first, &second, "10"), Some(99));
    assert_eq!(compare(&first, &second, "300"), Some(0));
    assert_eq!(compare(&second, &first, "10"), Some(0));
    let stdout = String::from_utf8(bench(&["compare", path_str(&first), path_str(&second)]).stdout).unwrap();
    assert!(stdout.contains("post p50 ms") && stdout.contains("WORSE"), "{stdout}");
    let (code, stderr) = code_and_stderr(&["compare", path_str(&first)]);
    assert!(code == Some(1) && stderr.contains("A1 A2 --with B1 B2"), "{stderr}");
    let page = folder.path().join("page.html");
    let sides = ["compare", path_str(&first), path_str(&first), "--html", path_str(&page), "--with", path_str(&second), path_str(&second)];
    assert_eq!(bench(&sides).status.code(), Some(0));
    assert!(std::fs::read_to_string(&page).unwrap().contains("results are worse"));
    for (max_percent, banner) in [("10", "<header class=\"red\">"), ("300", "<header>")] {
        bench(&["compare", path_str(&first), path_str(&second), "--max-regression", max_percent, "--html", path_str(&page)]);
        assert!(std::fs::read_to_string(&page).unwrap().contains(banner), "{max_percent}");
    }
}

#[test]
fn report_regenerates_html_from_json() {
    let folder = tempfile::tempdir().unwrap();
    let (file, page) = (folder.path().join("run.json"), folder.path().join("run.html"));
    write_report(&file, 10_000);
    assert_eq!(bench(&["report", path_str(&file)]).status.code(), Some(0));
    assert!(std::fs::read_to_string(page).unwrap().contains("GREEN: nothing was lost"));
    std::fs::write(&file, "{}").unwrap();
    let (code, stderr) = code_and_stderr(&["report", path_str(&file)]);
    assert!(code == Some(1) && stderr.contains("run.json is not a run report"), "{stderr}");
}

#[test]
fn report_draws_a_chart_only_from_estimated_limits() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("run.json");
    let chart = folder.path().join("chart.svg");
    let draw = || code_and_stderr(&["report", path_str(&file), "--svg", path_str(&chart)]);
    write_report(&file, 10_000);
    let (code, stderr) = draw();
    assert!(code == Some(1) && stderr.contains("run.json: a chart needs") && !chart.exists(), "{stderr}");

    let estimate = |nodes| HeadlineMetric {
        name: format!("estimated limit, {nodes} nodes"),
        value: 9.0,
        unit: "users".into(),
        ..HeadlineMetric::default()
    };
    let report = RunReport { format: FORMAT, metrics: vec![estimate(2), estimate(4)], ..RunReport::default() };
    std::fs::write(&file, serde_json::to_vec(&report).unwrap()).unwrap();
    assert_eq!(draw(), (Some(0), String::new()));
    assert!(std::fs::read_to_string(&chart).unwrap().starts_with("<svg xmlns="));
}

#[test]
fn report_and_compare_read_the_report_of_each_release() {
    let releases = std::fs::read_dir("../tests/release").unwrap();
    let recordings: Vec<_> = releases.filter_map(|entry| File::open(entry.unwrap().path().join("load-report.json.gz")).ok()).collect();
    assert!(!recordings.is_empty());
    for recording in recordings {
        let folder = tempfile::tempdir().unwrap();
        let (released, current) = (folder.path().join("released.json"), folder.path().join("current.json"));
        let text = std::io::read_to_string(GzDecoder::new(recording)).unwrap();
        std::fs::write(&released, &text).unwrap();
        let recorded: Value = serde_json::from_str(&text).unwrap();

        let output = bench(&["report", path_str(&released)]);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let screen = String::from_utf8(output.stdout).unwrap();
        let monitored_node = recorded["diagnosis"]["nodes"][0]["address"].as_str().unwrap();
        for expected in [&format!("acknowledged {}", recorded["integrity"]["acked"]), monitored_node, "GREEN"] {
            assert!(screen.contains(expected), "{expected} is missing from: {screen}");
        }

        write_report(&current, 10_000_000);
        assert_eq!(bench(&["compare", path_str(&released), path_str(&current), "--max-regression", "100"]).status.code(), Some(99));
    }
}

#[test]
fn check_exits_with_1_for_a_violation() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("bad.jsonl");
    std::fs::write(&file, "[1,{\"plan\":{\"fault\":\"kill\",\"times\":1}}]\n").unwrap();
    assert_eq!(bench(&["check", path_str(&file)]).status.code(), Some(1));
}

#[test]
fn record_rejects_a_log_without_supported_requests_or_readable_times() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("access.log");
    std::fs::write(&file, "nonsense\n").unwrap();
    let (code, stderr) = code_and_stderr(&["record", path_str(&file)]);
    assert!(code == Some(1) && stderr.contains("none of the 1 lines is a supported request"), "{stderr}");
    std::fs::write(&file, b"10.0.0.1 - - [yesterday] \"POST /v1/rooms/1/messages HTTP/1.1\" 200 1 \"-\" \"\xff\"\n").unwrap();
    let (code, stderr) = code_and_stderr(&["record", path_str(&file)]);
    assert!(code == Some(1) && stderr.contains("line 1 has the unreadable time") && stderr.contains("ISO 8601"), "{stderr}");
}

#[test]
fn unwritable_report_path_fails_before_the_run() {
    let folder = tempfile::tempdir().unwrap();
    // No node is listening, so these errors show that the report path is checked first.
    let run = |file: &Path| code_and_stderr(&["quick", "--node", "127.0.0.1:1", "--json", path_str(file)]).1;
    assert!(run(&folder.path().join("nowhere/run.json")).contains("run.json: No such file"));
    assert!(run(&folder.path().join("run.html")).contains("run.html cannot be both the JSON and the HTML report"));
    assert!(run(&folder.path().join("run.json")).contains("cannot connect"));
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0, "the writability check left files behind");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "the benchmarks require Linux")]
fn terminated_benchmark_exits_with_1() {
    let folder = tempfile::tempdir().unwrap();
    let server = folder.path().join("never-ready");
    std::fs::write(&server, "#!/bin/sh\nexec sleep 60\n").unwrap();
    std::fs::set_permissions(&server, Permissions::from_mode(0o755)).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hubbub-bench"));
    let mut child = command.args(["elasticity", "--server", path_str(&server)]).stderr(Stdio::piped()).spawn().unwrap();
    // The harness handles signals before it prints anything.
    child.stderr.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    loadtest::process::signal(child.id(), rustix::process::Signal::TERM).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.code() == Some(1) && output.stderr.ends_with(b"terminated\n"), "{output:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "the benchmarks require Linux")]
fn terminated_blocking_benchmark_kills_its_server() {
    let folder = tempfile::tempdir().unwrap();
    let server = folder.path().join("never-ready");
    // The server terminates the harness, and holds a copy of the harness's stdout, which is read to its end.
    std::fs::write(&server, "#!/bin/sh\nexec >/proc/$PPID/fd/1\nkill $PPID\nsleep 60 >/dev/null\necho survived\n").unwrap();
    std::fs::set_permissions(&server, Permissions::from_mode(0o755)).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hubbub-bench"));
    let output = command.args(["components", "--only", "posts", "--server", path_str(&server)]).env("TMPDIR", folder.path()).output();
    let output = output.unwrap();
    assert!(output.status.code() == Some(1) && !output.stdout.ends_with(b"survived\n"), "{output:?}");
}

#[test]
fn server_that_is_not_hubbub_is_detected() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let _ = std::io::Write::write_all(&mut stream.unwrap(), b"SSH-2.0-other\r\n");
        }
    });
    let (code, stderr) = code_and_stderr(&["quick", "--node", &address]);
    assert!(code == Some(1) && stderr.contains("did not respond like a Hubbub node"), "{stderr}");
}

#[test]
fn wrong_path_in_the_node_url_is_named() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/chat", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let body = r#"{"type":"about:blank","title":"","status":404,"code":"not_found","number":1,"detail":"","temporary":false}"#;
        let response = format!("HTTP/1.1 404 Not Found\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        for mut stream in listener.incoming().flatten() {
            let _ =
                std::io::Read::read(&mut stream, &mut [0; 4096]).and_then(|_| std::io::Write::write_all(&mut stream, response.as_bytes()));
        }
    });
    let (code, stderr) = code_and_stderr(&["quick", "--node", &url]);
    assert!(code == Some(1) && stderr.contains("check the path in --node"), "{stderr}");
}

#[test]
fn empty_history_directory_and_invalid_persona_name_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    assert!(code_and_stderr(&["check", path_str(folder.path())]).1.contains("is not a history written by --history"));
    assert!(code_and_stderr(&["record", "--name", "we ird", "none.log"]).1.contains("letters, digits"));
}
