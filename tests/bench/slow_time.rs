//! Runs `hubbub-bench` with `--slow-time`, and `scale-out`.
#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use loadtest::report::RunReport;

const SCENARIO: &str = r#"
name = "steady"
population = { users = 10 }
rooms = [{ count = 2, members = 5 }]
persona.chatter = { per_minute = 120, think = "constant", actions = { post = 1 } }
phase = [{ name = "talk", duration = "2s" }]
fault = [{ do = "kill", at = "500ms" }]
"#;

/// Returns the output and the report.
fn bench(arguments: &str) -> (String, Option<RunReport>) {
    let (server, folder) = (Path::new(env!("CARGO_BIN_EXE_hubbub")), tempfile::tempdir().unwrap());
    std::fs::write(folder.path().join("steady.toml"), SCENARIO).unwrap();
    let mut bench = Command::new(server.with_file_name("hubbub-bench"));
    bench.args(arguments.split(' ')).args(["--json", "run.json"]);
    let output = bench.env("HUBBUB_BIN", server).current_dir(folder.path()).output().expect("`cargo test --workspace` builds hubbub-bench");
    let report = std::fs::read(folder.path().join("run.json")).ok().map(|json| serde_json::from_slice(&json).unwrap());
    (String::from_utf8([output.stdout, output.stderr].concat()).unwrap(), report)
}

#[test]
fn workers_and_a_restarted_node_keep_their_rates_in_slow_time() {
    let started = Instant::now();
    let (text, report) = bench("run steady.toml --start --workers 2 --slow-time 4");
    let real_s = started.elapsed().as_secs_f64();
    let report = report.unwrap_or_else(|| panic!("{text}"));
    assert_eq!((report.exit_code, report.faults.len()), (0, 1), "{text}");
    // Ten users post twice in each of two virtual seconds, to five members.
    assert_eq!((report.integrity.acked, report.integrity.delivered), (40, 200), "{text}");
    // A busy machine only adds real time.
    assert!(real_s >= report.elapsed_s + 3.0 * report.duration_s(), "{real_s} s: {text}");
    assert!(report.metrics.iter().any(|metric| metric.name == "slow time" && metric.value == 4.0), "{text}");
    assert!(text.contains(&format!("act as {} virtual cores", report.machine.processors)), "{text}");
}

#[test]
fn scale_out_verifies_every_cluster_or_names_the_missing_permission() {
    let (text, report) = bench("scale-out --clusters 1,2:200 --users-per-node 100 --warm-up 1s --duration 2s --slow-time 2");
    if text.contains("--node-cpu requires Linux and permission to create cgroups") {
        assert!(report.is_none(), "{text}");
        return;
    }
    // A busy machine may miss the latency threshold, but a violation leaves no report.
    assert!([0, 99].contains(&report.unwrap_or_else(|| panic!("{text}")).exit_code), "{text}");
    for row in [["1", "1", "100"], ["1", "2", "200"]] {
        assert!(text.lines().any(|line| line.split_whitespace().take(3).eq(row)), "{text}");
    }
    assert!(text.contains("with a factor of 2") && !text.contains("cannot remove"), "{text}");
}
