//! Runs `hubbub-bench user-memory --failover` through all its stages on a small cluster.

use std::path::Path;
use std::process::Command;

use loadtest::report::RunReport;

#[test]
fn every_stage_is_verified_and_the_killed_nodes_clients_return() {
    let server = Path::new(env!("CARGO_BIN_EXE_hubbub"));
    let folder = tempfile::tempdir().unwrap();
    let mut bench = Command::new(server.with_file_name("hubbub-bench"));
    bench.args("user-memory --failover --users 120 --rooms 2 --load 20 --skip-idle --hold 3s --duration 3s --json run.json".split(' '));
    bench.args(["--reconnect-every", "6s"]);
    let output = bench.env("HUBBUB_BIN", server).current_dir(folder.path()).output().expect("`cargo test --workspace` builds hubbub-bench");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let json = std::fs::read(folder.path().join("run.json")).unwrap_or_else(|error| panic!("{error}: {text}"));
    let report: RunReport = serde_json::from_slice(&json).unwrap();
    assert_eq!(report.integrity.unfinished, None, "{text}");
    assert!(report.integrity.due > 0 && report.integrity.delivered == report.integrity.due, "{text}");
    assert!(report.integrity.rooms > 0 && !text.contains(" in 0 rooms"), "{text}");
    let value = |name: &str| report.metrics.iter().find(|metric| metric.name == name).unwrap_or_else(|| panic!("no {name}: {text}")).value;
    for stage in ["", " (kill)", " (join)"] {
        assert_eq!(value(&format!("verified{stage}")), 120.0, "{text}");
        assert_eq!(value(&format!("integrity{stage}")), 0.0, "{text}");
    }
    assert!(value("set-up") > 0.0 && value("clients back") > 0.0, "{text}");
    assert!(value("reconnects") > 0.0 && value("CPU per delivery") > 0.0, "{text}");
    assert!(value("new node") <= 120.0, "{text}");
    assert_eq!(value("new node's share"), value("new node") * 100.0 / 40.0, "{text}");
    assert!(value("memory per user") > 0.0 && value("nodes busy").round() <= 100.0, "{text}");
}
