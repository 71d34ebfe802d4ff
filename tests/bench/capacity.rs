//! Runs the harness's command line: the manual's scenario as a CI gate, and both capacity searches.

use std::path::Path;
use std::process::Command;

use loadtest::report::RunReport;

const MANUAL: &str = include_str!("../../docs/operate/load-scenarios.md");

/// Ten users, whose one phase lasts a second. `connect.per_second` therefore equals the number of users, whatever the machine's speed.
const TEN_USERS: &str = r#"
name = "ten"
population = { users = 10 }
rooms = [{ count = 2, members = 5 }, { count = 1, members = 10 }]
persona.chatter = { per_minute = 240, actions = { post = 4, react = 1, page = 1 } }
phase = [{ name = "talk", duration = "1s" }]
[[threshold]]
"#;

/// Returns the exit code, the output and the report.
fn bench(command: &str, scenario: &str, more: &[&str]) -> (i32, String, Option<RunReport>) {
    let (server, folder) = (Path::new(env!("CARGO_BIN_EXE_hubbub")), tempfile::tempdir().unwrap());
    std::fs::write(folder.path().join("traffic.toml"), scenario).unwrap();
    let mut bench = Command::new(server.with_file_name("hubbub-bench"));
    bench.args([command, "traffic.toml", "--start", "--json", "run.json"]).args(more);
    let output = bench.env("HUBBUB_BIN", server).current_dir(folder.path()).output().expect("`cargo test --workspace` builds hubbub-bench");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let report = std::fs::read(folder.path().join("run.json")).ok().map(|json| serde_json::from_slice(&json).unwrap());
    (output.status.code().unwrap(), text, report)
}

#[test]
fn the_scenario_in_the_manual_gates_on_its_thresholds() {
    let scenario = MANUAL.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    assert_eq!(scenario, include_str!("../../loadtest/scenarios/example.toml"));
    let run = |ms: &str| bench("run", &scenario.replace("at_most = 250", &format!("at_most = {ms}")), &["--duration", "2s"]);
    let (code, text, report) = run("60000");
    assert_eq!(code, 0, "{text}");
    assert_eq!(report.unwrap().thresholds.iter().map(|threshold| threshold.met).collect::<Vec<_>>(), [Some(true); 3]);
    let (code, text, _) = run("0.001");
    assert!([98, 99].contains(&code) && text.contains("\nTHRESHOLD MISSED") && !text.contains("GREEN"), "{code}: {text}");
}

#[test]
fn users_join_leave_and_return_with_the_phases_and_miss_nothing() {
    let phases = r#"phase = [
        { name = "up", duration = "2s", users = 2, users_to = 9 },
        { name = "peak", duration = "2s" },
        { name = "low", duration = "3s", users = 3 },
        { name = "back", duration = "3s", users = 6 },
    ]"#;
    let scenario = TEN_USERS.replace(r#"phase = [{ name = "talk", duration = "1s" }]"#, phases).replace("[[threshold]]", "");
    let (code, text, report) = bench("run", &scenario, &["--workers", "2", "--history", "history"]);
    assert_eq!(code, 0, "{text}");
    let report = report.unwrap();
    // The tenth user never joins, and three others return only for the verification.
    assert_eq!(report.integrity.receivers, 9, "{text}");
    assert!(report.integrity.due > 0 && report.integrity.delivered == report.integrity.due, "{text}");
    let done = |name: &str| report.action(name).map_or(0, |action| action.done);
    assert!(done("connect") == 9 && done("resume") == 3 && done("replay") > 0, "{text}");
}

#[test]
fn the_search_finds_the_user_limit_on_reused_accounts_and_rooms() {
    let scenario = format!("{TEN_USERS}of = \"connect.per_second\"\nat_most = 35");
    let (code, text, report) = bench("capacity", &scenario, &["--find-users", "--from", "20"]);
    assert!(code == 0 && text.contains("User limit: 30. At 40 users, connect.per_second was 40.00 (threshold 35)"), "{text}");
    assert_eq!(text.matches(", 40 users: failed").count(), 2, "{text}");
    let report = report.unwrap();
    assert_eq!((report.metrics[0].value, report.integrity.receivers, report.integrity.rooms), (30.0, 30, 9));
}

#[test]
fn a_cluster_with_limited_nodes_reports_its_cpu_use_or_the_missing_permission() {
    let scenario = format!("{TEN_USERS}of = \"connect.per_second\"\nat_most = 35");
    let more = ["--find-users", "--from", "10", "--steps", "1", "--cluster", "--nodes", "2", "--node-cpu", "0.5"];
    let (code, text, report) = bench("capacity", &scenario, &more);
    if text.contains("--node-cpu requires Linux and permission to create cgroups") {
        assert!(code == 1 && report.is_none(), "{text}");
        return;
    }
    assert!(code == 0 && text.contains("CPU in cores: node limit 0.500, nodes ") && !text.contains("cannot remove"), "{text}");
    let report = report.unwrap();
    let names: Vec<_> = report.metrics.iter().map(|metric| metric.name.as_str()).collect();
    assert_eq!(names, ["user limit", "node CPU limit", "nodes CPU", "busiest node CPU", "store CPU", "machine CPU", "generator CPU"]);
    assert!(report.server.config.iter().any(|key| key == "edge.io_workers=1"), "{text}");
}

#[test]
fn a_search_in_which_no_step_passes_exits_with_99() {
    let scenario = format!("{TEN_USERS}of = \"post.intended.p99_ms\"\nat_most = 0.001");
    for more in [&["--steps", "1"][..], &["--steps", "1", "--find-users", "--from", "10"]] {
        let (code, text, report) = bench("capacity", &scenario, more);
        assert_eq!((code, report.map(|report| report.exit_code)), (99, Some(99)), "{text}");
    }
}
